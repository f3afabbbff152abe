/**
 * Completes the recovery of a quorum for a machine. It applies the log, which needs the application's handlers, so
 * `recoverQuorum` only leaves a file in the data directory, and the next `open` does the work.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeSettings } from '@synod/node';
import { exists, syncDirectory } from '@synod/node/internal';
import { recoveryFile } from '../backup.js';
import type { Machine } from '../machine/machine.js';
import { ReplicatedMachine } from '../machine/replicated-machine.js';
import { openReplayFile, ReplayGuard, setupOf } from './replay-guard.js';

/** Recovers the directory if the file is there. As at any start, edited handlers must not change what was acknowledged. */
export async function completeRecovery(
  directory: string,
  definition: Machine<unknown, unknown>,
  { skipCommands }: NodeSettings,
  isDevelopment: boolean,
): Promise<void> {
  const file = join(String(directory), recoveryFile);
  if (!(await exists(file))) return;
  const { recoverQuorum } = await import('@synod/node/backup');
  const replay = new ReplayGuard(setupOf(definition), openReplayFile(directory), isDevelopment);
  const machine: ReplicatedMachine = new ReplicatedMachine(definition, {
    timerFailed: () => {},
    applied: (index) => {
      const error = replay.applied(index, machine);
      if (error !== undefined) throw error;
    },
  });
  await recoverQuorum({ directory, machine, skipCommands }).finally(() => replay.close(false));
  await rm(file);
  // If a power failure brought the file back, the recovery would remove the members that join from now on.
  await syncDirectory(directory);
}
