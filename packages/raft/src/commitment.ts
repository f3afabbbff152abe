/**
 * Commits entries and passes them to the runtime (Raft §5.3, §5.4.2). A leader counts replicas only to commit entries
 * from its own term. No node applies an entry that is not durable on its own disk.
 *
 * When another leader overwrites a command that this node proposed, a copy on another node may still be committed.
 * `state.replaced` holds these "replaced" proposals while this node waits for their outcome.
 */
import { type Entry, InvariantViolation, type LogIndex } from '@synod/core';
import { isApplying, refuseSuperseded, resolveReplaced } from '@synod/engine-parts';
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
  // Wait while earlier entries are being applied, or while a damaged state machine waits for a snapshot to replace it.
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
 * Refuses the replaced proposals whose term is lower than `committed.term`. They can no longer be committed: their
 * indexes come after `committed`, and terms never decrease along the log.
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
 * Reports an unknown outcome for a membership change whose entry was truncated. Unlike a command, the change can
 * succeed even if a different entry is committed at its index: another leader may complete the change by appending a
 * new entry.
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
 * Makes room at `index` in `state.replaced`, which holds only one proposal per index. If an older proposal is still
 * waiting there, its outcome is reported as unknown, because another node may still commit it.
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
