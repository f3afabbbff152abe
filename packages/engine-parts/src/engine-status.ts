import type { EngineStatus, ForeignPeer, NodeId, PeerProgress } from '@synod/core';
import { copyMembership } from '@synod/core/toolkit';
import { diskStalls, type EngineLog, type EngineState, isApplying } from './engine-state.js';
import { leaseStatus } from './lease.js';

/** Returns the fields of the status that follow from the shared state, the log and a leader's replication state. */
export function sharedStatus(
  state: EngineState,
  log: EngineLog,
  progress: Iterable<readonly [NodeId, Required<Omit<PeerProgress, 'id'>>]>,
): Omit<EngineStatus, 'kind' | 'term' | 'pendingReads' | 'explanation'> {
  const peers: PeerProgress[] = [];
  for (const [id, { matchIndex, nextIndex, state, inFlight, inFlightBytes, silentTicks }] of progress)
    peers.push({ id, matchIndex, nextIndex, state, inFlight, inFlightBytes, silentTicks });
  const foreignPeers = recentForeignPeers(state);
  const { membership, sharesBytes } = state;
  const applied = state.memberships.at(state.appliedIndex) ?? state.membership;
  return {
    id: state.id,
    role: state.role,
    leader: state.leader,
    commitIndex: state.commitIndex,
    appliedIndex: state.appliedIndex,
    durableIndex: log.durableIndex,
    firstIndex: log.firstIndex,
    lastIndex: log.lastIndex,
    snapshot: { index: state.snapshot?.index ?? 0, term: state.snapshot?.term ?? 0 },
    membership: sharesBytes ? membership : copyMembership(membership),
    appliedMembership: sharesBytes ? applied : copyMembership(applied),
    membershipIndex: state.memberships.latest.index,
    ...(state.transfer === undefined ? {} : { transferTo: state.transfer.to }),
    ...leaseStatus(state),
    peers,
    ...(foreignPeers.length === 0 ? {} : { foreignPeers }),
  };
}

/** Returns the nodes of other groups that were heard within ten election timeouts. A node that still runs is among them. */
function recentForeignPeers({ foreignPeers, ticks, settings }: EngineState): ForeignPeer[] {
  return [...foreignPeers]
    .filter(([, { tick }]) => ticks - tick <= 10 * settings.electionTicks)
    .map(([id, { reason }]) => ({ id, reason }));
}

/** Returns a suffix for the status `explanation` that names the ignored nodes, or an empty string. */
export function explainForeignPeers(state: EngineState): string {
  return recentForeignPeers(state)
    .map(({ id, reason }) => `; ignores ${id}, because ${reason}`)
    .join('');
}

/**
 * Returns a suffix for the status `explanation` if the engine is blocked waiting for a `saved` or `applied` input.
 * Otherwise returns an empty string. A pending save is reported only after `saveTicksMax` ticks.
 */
export function explainMissingInput(state: EngineState): string {
  const { outbox, emittedIndex, stalledSave, stalledTicks } = state;
  if (diskStalls(state) && stalledSave > outbox.durableSave)
    return `; has waited ${stalledTicks} ticks for the receipt of save ${stalledSave}`;
  const isAwaited = state.commitIndex > emittedIndex || outbox.reads !== undefined;
  if (isApplying(state) && isAwaited) return `; waits until index ${emittedIndex} is reported as applied`;
  return '';
}

/** Reports that the leader's replication state of a peer has changed. */
export function reportProgress(
  { outbox }: EngineState,
  peer: NodeId,
  { state, nextIndex }: Pick<PeerProgress, 'state' | 'nextIndex'>,
  reason: string,
): void {
  outbox.report({ type: 'progressChanged', peer, state, nextIndex, reason });
}
