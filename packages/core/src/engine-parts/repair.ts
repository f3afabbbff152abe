/**
 * Repairs a log that may lack acknowledged votes and entries (Alagappan et al., "Protocol-Aware Recovery for
 * Consensus-Based Storage", FAST 2018). The storage still knows the node's highest term T.
 *
 * 1. The engine starts in a term above T. It has never voted there, and no leader there has counted its lost entries.
 * 2. It follows a leader, but neither votes nor campaigns. So the leader was elected by nodes that have lost nothing, or
 *    by this node before the damage, and has every committed entry.
 * 3. That leader's read barrier covers all entries that were committed in earlier terms, or still can be. Once the node
 *    has applied the log up to a barrier, it has all of them on disk, and votes again.
 */
import type { EngineEvent } from '../engine/events.js';
import type { LogIndex } from '../ids.js';

/** A repair in progress. */
export interface Repair {
  /** The damage that was found. */
  readonly reason: string;
  /** The first read barrier that a leader has confirmed; `undefined` until then. */
  through: LogIndex | undefined;
}

/** Ends the repair, if there is one and the log has been applied up to its barrier. */
export function endRepairIfComplete(state: {
  repair: Repair | undefined;
  readonly appliedIndex: LogIndex;
  readonly outbox: { report(event: EngineEvent): void };
}): void {
  const through = state.repair?.through;
  if (through === undefined || state.appliedIndex < through) return;
  state.repair = undefined;
  state.outbox.report({ type: 'logRepaired', through });
}

/** Says why a node does not vote during a repair. */
export function explainRepair({ reason }: Repair): string {
  return `does not vote until the other voters have elected a leader that repairs its log (${reason})`;
}
