/**
 * Repairs a log that may lack acknowledged votes and entries (Alagappan et al., "Protocol-Aware Recovery for
 * Consensus-Based Storage", FAST 2018). The storage still knows the node's highest term T.
 *
 * 1. The engine starts in a term above T. The node has never voted in such a term, and no leader of such a term has
 *    counted the node's lost entries towards a quorum. (A Multi-Paxos leader may know of them from a heartbeat answer.
 *    If that leader's heartbeat names a lost entry, the node raises its term again.)
 * 2. The node follows a leader, but neither votes nor campaigns. So every vote for that leader came from a node whose
 *    log was intact when it voted, and the leader has every committed entry.
 * 3. The node asks the leader for a read barrier (Raft's read index). The barrier covers all entries of earlier terms
 *    that are committed or that an earlier leader can still commit. Once the node has applied the log up to the
 *    barrier, and has saved its state of that moment, it votes again.
 */
import type { EngineMessage, LogIndex } from '@synod/core';
import type { Outbox } from './outbox.js';

/** A repair in progress. */
export interface Repair {
  /** The damage that was found. */
  readonly reason: string;
  /** Index up to which the node must catch up: the first read barrier that it receives. `undefined` until then. */
  through: LogIndex | undefined;
  /** Sequence number of the save that completes the repair. `undefined` until the barrier is applied. */
  save: number | undefined;
}

/**
 * Ends the repair, if there is one and the log has been applied up to its barrier and saved. Call it in `takeEffects`,
 * before the next save is taken.
 *
 * Applying is not enough, because the log on disk may not yet record that a value is decided, or that a snapshot has
 * replaced its entries. Later saves are not awaited, because a busy node always has one in progress.
 *
 * @param hasUnsaved - Whether there are changes that are not part of a save yet.
 */
export function endRepairIfComplete(
  state: {
    repair: Repair | undefined;
    readonly appliedIndex: LogIndex;
    readonly outbox: Outbox<EngineMessage>;
  },
  hasUnsaved: boolean,
): void {
  const { repair, outbox } = state;
  if (repair?.through === undefined || state.appliedIndex < repair.through) return;
  repair.save ??= outbox.lastSave + (hasUnsaved ? 1 : 0);
  if (outbox.durableSave < repair.save) return;
  state.repair = undefined;
  outbox.report({ type: 'logRepaired', through: repair.through });
}

/** Says why a node does not vote during a repair. */
export function explainRepair({ reason }: Repair): string {
  return `does not vote until the other voters have elected a leader that repairs its log (${reason})`;
}
