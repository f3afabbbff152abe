/**
 * The real write-ahead log in fault injection runs. Segments and chunks are small, so that rare situations occur often.
 */
import type { NodeId } from '@synod/core';
import type { OpenStorage } from '@synod/simulator';
import { openWal, type WalEvent } from '@synod/storage-wal/portable';
import { paxosSubject } from './paxos-subject.js';
import { type RaftSubject, raftSubject } from './raft-subject.js';
import type { EngineName, SimulationSubject } from './simulation-subject.js';

/** Opens a storage like `openWal`, with or without a planted bug. */
export type OpenWal = typeof openWal;

/** The storage of the nodes: a fast model, or the real write-ahead log. */
export type StorageName = 'model' | 'wal';

/**
 * Returns the system under test for fault injection runs.
 *
 * @param engine - The engine.
 * @param storage - The storage of the nodes.
 */
export function subjectOn(engine: EngineName, storage: StorageName): SimulationSubject {
  const subject: SimulationSubject = engine === 'paxos' ? paxosSubject() : raftSubject();
  return storage === 'wal' ? { ...subject, storage: onWal(openWal) } : subject;
}

/**
 * Returns Raft with the register state machine and the real write-ahead log on simulated disks.
 *
 * @param open - Opens the logs.
 */
export function walSubject(open: OpenWal = openWal): RaftSubject {
  return { ...raftSubject(), storage: onWal(open) };
}

function onWal(open: OpenWal): OpenStorage {
  return ({ node, fileSystem, settings, reach }) =>
    open({
      fileSystem,
      incarnation: incarnationOf(node),
      segmentBytesMax: [4_096, 8_192, 65_536][settings.integer(0, 3)] ?? 4_096,
      batchBytesMax: [1_024, 4_194_304][settings.integer(0, 2)] ?? 1_024,
      segmentsBeforeMove: settings.integer(1, 5),
      preallocateBytes: [0, 1_000, 8_192][settings.integer(0, 3)] ?? 0,
      reserveBytes: [0, 2_000, 10_000][settings.integer(0, 3)] ?? 0,
      // On simulated disks, a write can be torn at any byte.
      sectorBytes: 1,
      snapshotChunkBytes: [512, 4_096][settings.integer(0, 2)] ?? 512,
      onEvent: ({ type }) => {
        const situation = situations[type];
        if (situation !== undefined) reach(situation);
      },
    });
}

const situations: Partial<Record<WalEvent['type'], string>> = {
  segmentCreated: 'log segment created',
  segmentRemoved: 'old segment removed',
  entriesMoved: 'live entries moved',
  tornTailCut: 'torn tail truncated',
  full: 'disk full',
  spaceAvailable: 'disk space available again',
};

/**
 * Situations that a large batch with the real write-ahead log must reach, in addition to the situations that every
 * batch must reach.
 */
export const walSituations: readonly string[] = [
  ...Object.values(situations),
  'write torn by a crash',
  'damaged storage refused',
  'snapshot not stored',
  'proposal refused: disk full',
];

/** Returns the incarnation id of a node's storage. It is random in production, but derived from the node id here. */
function incarnationOf(node: NodeId): string {
  return [...node]
    .map((letter) => letter.charCodeAt(0).toString(16).padStart(2, '0'))
    .join('')
    .padStart(32, '0');
}
