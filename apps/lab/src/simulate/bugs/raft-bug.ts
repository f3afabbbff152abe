/** Creates planted bugs from changes of the production source code, or from a modified state machine. */
import { createRaftEngine } from '@synod/raft';
import type { RegisterMachine } from '@synod/simulator';
import { type RaftSubject, raftSubject } from '../raft-subject.js';
import { loadChanged, loadChangedRaft, type PlantedRaftBug, type SourceChange } from './planted-bug.js';

/**
 * Returns a bug in the engine.
 *
 * @param name - Name of the bug.
 * @param about - What the bug does, and where it occurred or is described.
 * @param changes - Changes in the source of Raft or of packages that it imports.
 */
export function inRaft(name: string, about: string, ...changes: readonly SourceChange[]): PlantedRaftBug {
  return { name, about, load: async () => raftSubject(await loadChangedRaft(changes)) };
}

/**
 * Returns a bug in the state machine.
 *
 * @param name - Name of the bug.
 * @param about - What the bug does, and where it occurred or is described.
 * @param make - Creates the state machine with the bug.
 */
export function inMachine(name: string, about: string, make: () => RegisterMachine): PlantedRaftBug {
  return { name, about, load: async () => withMachine(make) };
}

/**
 * Returns a bug in the sessions of the state machine.
 *
 * @param name - Name of the bug.
 * @param about - What the bug does, and where it occurred or is described.
 * @param change - Change in the source of the register state machine.
 */
export function inSessions(name: string, about: string, change: Omit<SourceChange, 'file'>): PlantedRaftBug {
  const load = async () => {
    const changes = [{ file: 'simulator/register-workload.ts', ...change }];
    const loaded = await loadChanged<{ RegisterMachine: typeof RegisterMachine }>(
      '@synod/simulator',
      'register-workload.ts',
      changes,
    );
    return withMachine(() => new loaded.RegisterMachine());
  };
  return { name, about, load };
}

function withMachine(make: () => RegisterMachine): RaftSubject {
  const subject = raftSubject(createRaftEngine);
  return { ...subject, workload: { ...subject.workload, createMachine: make } };
}
