/**
 * Commits entries and passes them to the runtime (Raft §5.3, §5.4.2). A leader counts replicas only to commit entries
 * from its own term. No node applies an entry that is not durable on its own disk.
 */
import { type Entry, InvariantViolation, type LogIndex } from '@synod/core';
import { isApplying, refuseSuperseded, resolveReplaced } from '@synod/core/engine-parts';
import { entryBytes } from './log.js';
import { type RaftState, report, stopCampaigningIfRemoved } from './state.js';

/**
 * Advances the leader's commit index to the highest index that is durable on a quorum, if that entry is of the leader's
 * own term (figure 8).
 */
export function commitByCounting(state: RaftState): void {
  const replicated = state.quorum.reachedByMajority((id) =>
    id === state.id ? state.log.durableIndex : (state.progress.get(id)?.matchIndex ?? 0),
  );
  if (replicated > state.commitIndex && state.log.termAt(replicated) === state.term) {
    commitThrough(state, replicated);
  }
}

/** Commits all entries up to an index. */
export function commitThrough(state: RaftState, index: LogIndex): void {
  if (index <= state.commitIndex) return;
  if (index > state.log.lastIndex) {
    throw new InvariantViolation(
      `commit index ${index} must be at most the last index of the log, ${state.log.lastIndex}`,
    );
  }
  report(state, { type: 'commitAdvanced', from: state.commitIndex, to: index });
  if (state.role === 'leader') {
    for (let at = state.commitIndex + 1; at <= index; at++)
      state.uncommittedBytes -= entryBytes(state.log.entryAt(at));
    if (state.uncommittedBytes < 0) state.uncommittedBytes = 0;
  }
  const before = state.commitIndex;
  state.commitIndex = index;
  const { latest } = state.memberships;
  if (latest.index > before && latest.index <= index) stopCampaigningIfRemoved(state);
}

/** Passes entries that are committed and durable on this node to the runtime to be applied. */
export function emitCommitted(state: RaftState): void {
  // A damaged state machine applies no more entries; a snapshot will replace it.
  if (state.snapshotWanted || isApplying(state)) return;
  const through = Math.min(state.commitIndex, state.log.durableIndex);
  if (through <= state.emittedIndex) return;
  const entries = state.log.between(state.emittedIndex + 1, through);
  state.outbox.addCommitted(
    state.replaced.size === 0 ? entries : entries.map((entry) => resolveReplaced(state, entry, 'term')),
  );
  state.emittedIndex = through;
  const last = state.replaced.size === 0 ? undefined : entries.at(-1);
  if (last !== undefined) refuseReplacedBefore(state, last);
}

/**
 * Refuses the replaced proposals of terms before that of a committed entry. Terms never decrease along the log, so
 * these proposals cannot be committed at their later indexes.
 */
function refuseReplacedBefore(state: RaftState, committed: Entry): void {
  for (const [index, { term, proposal }] of state.replaced) {
    if (term >= committed.term) continue;
    state.replaced.delete(index);
    const reason = `another leader's entry of term ${committed.term} was committed at index ${committed.index}, before this one`;
    refuseSuperseded(state, proposal, reason);
  }
}

/** Remembers which of the truncated entries were proposed by this node. */
export function rememberDropped(state: RaftState, entries: readonly Entry[]): void {
  for (const { index, term, kind, proposal } of entries) {
    if (proposal === undefined || index <= state.emittedIndex) continue;
    if (kind === 'membership') refuseDroppedChange(state, proposal, index);
    else {
      refuseDroppedEarlier(state, index);
      state.replaced.set(index, { term, proposal });
    }
  }
}

/**
 * Reports an unknown outcome for a membership change whose entry was truncated. The entry that is later committed at
 * its index does not reveal the outcome, because another leader may complete the change by appending a new entry.
 */
function refuseDroppedChange(state: RaftState, proposal: number, index: LogIndex): void {
  state.outbox.refuse({
    subject: { type: 'proposal', proposal },
    code: 'OUTCOME_UNKNOWN',
    effect: 'unknown',
    reason: `another leader replaced the membership change at index ${index}, but may complete it with its own entry`,
  });
}

/**
 * Reports an unknown outcome for a proposal of an earlier leadership that was truncated at the same index, because only
 * one proposal is remembered for each index. Another node may still commit it.
 */
function refuseDroppedEarlier(state: RaftState, index: LogIndex): void {
  const earlier = state.replaced.get(index);
  if (earlier === undefined) return;
  state.outbox.refuse({
    subject: { type: 'proposal', proposal: earlier.proposal },
    code: 'OUTCOME_UNKNOWN',
    effect: 'unknown',
    reason: `the entry at index ${index} was replaced twice before this node learned which entry was committed there`,
  });
}
