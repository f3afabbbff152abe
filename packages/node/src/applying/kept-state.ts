/**
 * Rebuilds a state that outlives the process, such as a database file. A node does not know up to which command that
 * state has got. So every start replaces it: with the snapshot, or else by clearing it and applying the whole log.
 *
 * The kept state may be the last copy of its data, so two rules protect it:
 *
 * 1. The start is refused if the state is not empty, and the storage may be unable to rebuild it. The engines pass on
 *    only entries that are durable on this node, so a crash alone never causes a refusal.
 * 2. The state is not changed until the node has a leader. By then the start has succeeded, and the peers have not
 *    found the storage to be outdated.
 */
import { CheckedStateMachine } from '@synod/checked-machine';
import {
  compareBytes,
  InvalidArgumentError,
  type KeptState,
  type NodeStorage,
  type RecoveredState,
} from '@synod/core';
import { clear, isEmpty, type NodeMachine } from '../contracts/node-machine.js';
import type { AppliedState } from '../shared-parts/applied-state.js';
import type { EngineDriver } from '../shared-parts/engine-driver.js';
import { storedMark, storeMark } from '../storage-faults/marks.js';

interface Dependencies {
  readonly driver: EngineDriver;
  readonly applied: AppliedState;
}

/** How a kept state is rebuilt. */
export interface RebuildPlan {
  readonly keptState: KeptState;
  /** Whether the storage has commands, but no snapshot whose restore would replace the state. */
  readonly mustClear: boolean;
}

/** Mark of a storage with which a machine with kept state has started in the current epoch. */
const startedMark = 'synod-kept-state';

/** Number of bytes of a snapshot that are checked at a time. */
const checkBytes = 1024 * 1024;

/** Holds back the entries and snapshots of a node with kept state, until that state may be replaced. */
export class Rebuild {
  readonly #deps: Dependencies;
  /** `undefined` if there is no kept state, or the rebuild has begun. */
  #plan: RebuildPlan | undefined;

  constructor(deps: Dependencies, plan: RebuildPlan | undefined) {
    this.#deps = deps;
    this.#plan = plan;
    deps.applied.isLeftOver = plan !== undefined;
  }

  /** Begins the rebuild if it is due. Returns whether the state machine may be changed. */
  allowsChanges(): boolean {
    if (this.#plan === undefined) return true;
    if (this.#deps.driver.leader === undefined) return false;
    const { keptState, mustClear } = this.#plan;
    if (mustClear) clear(keptState);
    this.#plan = undefined;
    this.#deps.applied.isLeftOver = false;
    return true;
  }
}

/** Returns how the state of a machine is rebuilt from the `stored` data; `undefined` if it is only in memory. */
export function planRebuild(
  { keptState }: NodeMachine<unknown>,
  stored: RecoveredState,
): RebuildPlan | undefined {
  if (keptState === null) return undefined;
  return { keptState, mustClear: stored.snapshot === undefined && hasCommand(stored) };
}

/**
 * Checks that the storage can rebuild the kept state of a machine. Changes nothing.
 *
 * @throws InvalidArgumentError if it may be unable to, and a SynodError `STORAGE_CORRUPT` if its snapshot is damaged.
 */
export async function checkKeptState(
  machine: NodeMachine<unknown>,
  storage: NodeStorage,
  stored: RecoveredState,
): Promise<void> {
  if (machine.keptState === null || isEmpty(machine.keptState)) return;
  if (stored.damage !== undefined)
    throw refusal(
      'the log of this node was damaged, and may lack some of its commands',
      'Move its files away and start again. Keep them until the other nodes have repaired this one',
    );
  if (stored.snapshot === undefined && !hasCommand(stored))
    throw refusal(
      'the data directory has neither a command nor a snapshot from which it could be rebuilt',
      'If this node has run before, use its directory. To found a cluster with this state, import it with ' +
        'createCluster of @synod/node/backup. Otherwise move its files away and start again',
    );
  const isClaimed = storedMark(storage, startedMark) !== undefined;
  // Only a start with a declared kept state checks that the log begins with an empty machine.
  if (stored.snapshot === undefined && !isClaimed)
    throw refusal(
      'the data directory was last used without "keptState", so its commands may not have written all of that state',
      'If they have, move its files away and start again. Otherwise import it with createCluster of @synod/node/backup',
    );
  await checkSnapshot(storage);
  // A restore, an import and a recovery leave a snapshot without entries. It can be older than the machine's file.
  if (!isClaimed && stored.entries.length === 0 && !(await equalsSnapshot(machine, storage)))
    throw refusal(
      'it differs from the snapshot in the data directory, which would replace its data',
      'If this is the right directory, move its files away and start again',
    );
}

/** Records that the kept state belongs to this storage from now on. Call it before the state is changed. */
export async function claimKeptState(
  { keptState }: NodeMachine<unknown>,
  storage: NodeStorage,
): Promise<void> {
  if (keptState !== null && storedMark(storage, startedMark) === undefined)
    await storeMark(storage, startedMark, 'yes');
}

function hasCommand({ entries }: RecoveredState): boolean {
  return entries.some(({ kind }) => kind === 'command');
}

/** Reads the whole snapshot. A restore would find damage only after the machine has begun to replace its state. */
async function checkSnapshot(storage: NodeStorage): Promise<void> {
  const reader = await storage.openSnapshot();
  if (reader === undefined) return;
  try {
    for (let offset = 0; offset < reader.bytesTotal; offset += checkBytes)
      await reader.read(offset, checkBytes);
  } finally {
    await reader.close();
  }
}

/** Returns whether a snapshot of the machine has the same bytes as the stored one. */
async function equalsSnapshot(machine: NodeMachine<unknown>, storage: NodeStorage): Promise<boolean> {
  const reader = await storage.openSnapshot();
  if (reader === undefined) return false;
  try {
    let offset = 0;
    for (const piece of new CheckedStateMachine(machine).snapshot(reader.meta)) {
      if (offset + piece.length > reader.bytesTotal) return false;
      if (piece.length > 0 && compareBytes(piece, await reader.read(offset, piece.length)) !== 0)
        return false;
      offset += piece.length;
    }
    return offset === reader.bytesTotal;
  } finally {
    await reader.close();
  }
}

function refusal(reason: string, advice: string): InvalidArgumentError {
  return new InvalidArgumentError(
    `the state machine is not empty, but ${reason}. The machine was not changed. ${advice}`,
  );
}
