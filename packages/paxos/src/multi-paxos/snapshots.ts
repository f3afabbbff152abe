/**
 * Snapshots that replace discarded slots: offered to nodes that request such slots, and installed by nodes that need
 * them.
 */
import type { NodeId, SnapshotMeta } from '@synod/core';
import { compactLog, refuseReplacedThrough, reportProgress } from '@synod/engine-parts';
import { rememberReplaced } from './decisions.js';
import { applySnapshotMembership } from './membership.js';
import type { InstallSnapshot } from './messages.js';
import { becomeFollower, recordBallot, report } from './roles.js';
import type { PaxosState } from './state.js';

/**
 * Offers the latest snapshot to a peer that needs discarded slots.
 *
 * @returns Whether a snapshot is being sent, because of this or an earlier offer.
 */
export function offerSnapshot(state: PaxosState, to: NodeId): boolean {
  const meta = state.snapshot;
  if (meta === undefined) return false;
  if (state.offered.has(to)) return true;
  state.offered.set(to, meta.index);
  report(state, { type: 'snapshotOffered', peer: to, index: meta.index });
  state.outbox.addSnapshotWork({
    type: 'send',
    to,
    meta,
    message: { from: state.id, to, type: 'installSnapshot', ballot: state.promised, meta },
  });
  return true;
}

/** Handles the result of sending a snapshot. A leader resumes replication when the peer's next message arrives. */
export function receiveSnapshotSent(state: PaxosState, peer: NodeId, delivered: boolean): void {
  state.offered.delete(peer);
  const progress = state.progress.get(peer);
  if (progress === undefined || progress.state !== 'snapshot') return;
  if (!delivered) progress.catchUpIndex = undefined;
  progress.probe();
  reportProgress(
    state,
    peer,
    progress,
    delivered ? 'the snapshot was delivered' : 'the snapshot was not delivered',
  );
}

/**
 * Replaces the slots that a received snapshot covers, unless this node already knows their decisions. The snapshot is
 * already durable here.
 */
export function receiveInstallSnapshot(state: PaxosState, message: InstallSnapshot): void {
  const { meta } = message;
  state.answerDue = true;
  if (meta.index <= state.commitIndex) return;
  const { index, term } = meta;
  recordBallot(state, term);
  if (state.role === 'leader' || (state.role === 'candidate' && term > state.proposer.ballot))
    becomeFollower(state, undefined, `other nodes have decided all slots up to ${index}`);
  for (const entry of state.slots.coverThrough({ index, term })) rememberReplaced(state, entry);
  refuseReplacedThrough(state, index);
  report(state, { type: 'snapshotInstalled', at: { index, term }, from: message.from });
  report(state, { type: 'commitAdvanced', from: state.commitIndex, to: index });
  state.snapshot = meta;
  state.hardStateChanged = true;
  state.commitIndex = index;
  state.emittedIndex = index;
  for (const slot of state.proposer.adopted.keys()) if (slot <= index) state.proposer.adopted.delete(slot);
  state.outbox.addSnapshotWork({ type: 'install', meta });
  applySnapshotMembership(
    state,
    index,
    meta.membership,
    `${message.from} sent a snapshot through index ${index}`,
  );
}

/** Discards slots that this node's own snapshot covers, except some that are kept for slightly lagging nodes. */
export function snapshotSaved(state: PaxosState, meta: SnapshotMeta, retainsNothing = false): void {
  // Save the hard state, which records up to which slot the log is decided. Otherwise a restarted node might not know
  // that the kept slots hold decided values, and would discard them.
  if (compactLog(state, state.slots, state.progress.values(), meta, retainsNothing))
    state.hardStateChanged = true;
}
