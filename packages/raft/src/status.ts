/** Status of the engine for operators, and its fingerprint for recordings and trace hashes. */

import {
  type EngineStatus,
  type Fingerprint,
  FingerprintBuilder,
  type FingerprintView,
  type Membership,
  majority,
  type NodeId,
  type PeerProgress,
} from '@synod/core';
import { explainPassive, leaseStatus } from '@synod/core/engine-parts';
import type { RaftState } from './state.js';

/** Returns the state as an {@link EngineStatus}. */
export function statusOf(state: RaftState): EngineStatus {
  const peers: PeerProgress[] = [];
  for (const progress of state.progress.all) {
    peers.push({
      id: progress.id,
      matchIndex: progress.matchIndex,
      nextIndex: progress.nextIndex,
      state: progress.state,
      inFlight: progress.inFlight,
      inFlightBytes: progress.inFlightBytes,
      silentTicks: progress.silentTicks,
    });
  }
  return {
    kind: 'raft',
    id: state.id,
    role: state.role,
    term: state.term,
    leader: state.leader,
    commitIndex: state.commitIndex,
    appliedIndex: state.appliedIndex,
    durableIndex: state.log.durableIndex,
    firstIndex: state.log.firstIndex,
    lastIndex: state.log.lastIndex,
    snapshot: { index: state.snapshot?.index ?? 0, term: state.snapshot?.term ?? 0 },
    membership: state.membership,
    appliedMembership: state.memberships.at(state.appliedIndex) ?? state.membership,
    membershipIndex: state.memberships.latest.index,
    isMembershipPending:
      state.memberships.latest.index > state.commitIndex || state.membership.outgoingVoters.length > 0,
    ...(state.transfer === undefined ? {} : { transferTo: state.transfer.to }),
    ...leaseStatus(state),
    peers,
    pendingReads: state.reads.pending,
    explanation: explain(state),
  };
}

function explain(state: RaftState): string {
  if (state.dataLoss !== undefined) return `no longer takes part: ${state.dataLoss}`;
  switch (state.role) {
    case 'leader': {
      if (state.commitIndex === state.log.lastIndex) return 'leads, and all entries are committed';
      const waiting = state.log.lastIndex - state.commitIndex;
      const silent = state.progress.all.filter(
        (progress) => progress.silentTicks > state.settings.heartbeatTicks * 2,
      );
      const silentNames =
        silent.length === 0 ? '' : `; no recent answer from: ${silent.map(({ id }) => id).join(', ')}`;
      return `leads; ${waiting === 1 ? '1 entry' : `${waiting} entries`} from index ${state.commitIndex + 1} on not committed yet${silentNames}`;
    }
    case 'pre-candidate':
    case 'candidate': {
      const votes = [...state.votes.values()].filter((granted) => granted).length;
      const needed = majority(state.quorum.configurations[0]?.length ?? 1);
      const kind = state.role === 'candidate' ? 'votes' : 'pre-votes';
      return `campaigns: has ${votes} of ${needed} ${kind}`;
    }
    case 'follower':
    case 'learner':
      return explainPassive(state);
  }
}

/**
 * Returns a digest of all state that can affect the engine's future behaviour. Derived fields (quorum, peers) are left
 * out. Each class adds its own fields; a new field of the state must be added here.
 */
export function fingerprintOf(state: RaftState, view: FingerprintView): Fingerprint {
  const digest = new FingerprintBuilder();
  const name = view.rename ?? ownName;
  digest.text(name(state.id));
  for (const limit of Object.values(state.settings)) digest.plain(limit);
  digest.number(state.startNumber).boolean(state.startNumberDurable).text(state.dataLoss);
  digest.number(state.memberships.known.length);
  for (const { index, membership } of state.memberships.known)
    addMembership(digest.number(index), membership, view);
  digest.text(state.role).number(state.term);
  digest.text(state.votedFor === undefined ? undefined : name(state.votedFor));
  digest.text(state.leader === undefined ? undefined : name(state.leader));
  state.log.addTo(digest, view);
  digest.number(state.commitIndex).number(state.emittedIndex).number(state.appliedIndex);
  digest.boolean(state.snapshot !== undefined);
  if (state.snapshot !== undefined) {
    digest.number(state.snapshot.index).number(state.snapshot.term);
    addMembership(digest, state.snapshot.membership, view);
  }
  if (state.notMemberAt > 0) digest.number(state.notMemberAt);
  digest
    .boolean(state.snapshotWanted)
    .boolean(state.hardStateChanged)
    .number(state.savedCommit)
    .number(state.uncommittedBytes);
  if (view.untimed !== true) {
    digest.number(state.electionElapsed).number(state.heartbeatElapsed).number(state.electionTimeout);
    digest.number(state.ticksSinceLeader).number(state.stalledTicks);
    digest.boolean(state.stalledSave === state.log.oldestSave);
    for (const word of state.random.state()) digest.number(word);
  }
  addLeadership(digest, state, view);
  digest.number(state.votes.size);
  for (const [id, granted] of named(state.votes, name)) digest.text(id).boolean(granted);
  digest.number(state.progress.size);
  const followers = state.progress.all.map((progress) => [progress.id, progress] as const);
  for (const [id, progress] of named(followers, name)) progress.addTo(digest.text(id), view);
  state.reads.addTo(digest, view);
  digest.number(state.dropped.size);
  for (const [index, { term, proposal }] of state.dropped) digest.number(index).number(term).number(proposal);
  state.outbox.addTo(digest);
  return digest.digest();
}

function addLeadership(digest: FingerprintBuilder, state: RaftState, view: FingerprintView): void {
  const { lease, transfer, changeProposal, sessions, ticks } = state;
  digest.number(sessions).boolean(lease !== undefined);
  lease?.addTo(digest, ticks, view);
  digest.boolean(changeProposal !== undefined).number(changeProposal ?? 0);
  digest.boolean(transfer !== undefined);
  if (transfer === undefined) return;
  digest
    .text(view.rename === undefined ? transfer.to : view.rename(transfer.to))
    .boolean(transfer.targetAsked);
  if (view.untimed !== true) digest.number(transfer.ticks);
}

function ownName(id: NodeId): string {
  return id;
}

/**
 * Renames the node ids and returns the values sorted by the new ids, because the order in which votes arrived
 * does not matter.
 */
function named<Value>(
  values: Iterable<readonly [NodeId, Value]>,
  name: (id: NodeId) => string,
): readonly (readonly [string, Value])[] {
  const renamed = [...values].map(([id, value]) => [name(id), value] as const);
  return renamed.sort(([left], [right]) => (left < right ? -1 : 1));
}

/**
 * Adds a membership to the fingerprint. The members' ordinals are left out when nodes are renamed, because they would
 * reveal the original ids and do not affect Raft's behaviour.
 */
function addMembership(
  digest: FingerprintBuilder,
  { members, outgoingVoters }: Membership,
  { rename }: FingerprintView,
): void {
  digest.number(members.length).number(outgoingVoters.length);
  if (rename === undefined) {
    for (const { id, ordinal, role } of members) digest.text(id).number(ordinal).text(role);
    for (const id of outgoingVoters) digest.text(id);
    return;
  }
  for (const member of members.map(({ id, role }) => `${role} ${rename(id)}`).sort()) digest.text(member);
  for (const id of outgoingVoters.map(rename).sort()) digest.text(id);
}
