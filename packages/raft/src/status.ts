/** Status of the engine for operators, and its fingerprint for recordings and trace hashes. */

import {
  type EngineStatus,
  type Fingerprint,
  FingerprintBuilder,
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
export function fingerprintOf(state: RaftState): Fingerprint {
  const digest = new FingerprintBuilder();
  digest.text(state.id);
  for (const limit of Object.values(state.settings)) digest.plain(limit);
  digest.number(state.startNumber).boolean(state.startNumberDurable).text(state.dataLoss);
  digest.number(state.memberships.known.length);
  for (const { index, membership } of state.memberships.known)
    addMembership(digest.number(index), membership);
  digest.text(state.role).number(state.term);
  digest.text(state.votedFor).text(state.leader);
  state.log.addTo(digest);
  digest.number(state.commitIndex).number(state.emittedIndex).number(state.appliedIndex);
  digest.boolean(state.snapshot !== undefined);
  if (state.snapshot !== undefined) {
    digest.number(state.snapshot.index).number(state.snapshot.term);
    addMembership(digest, state.snapshot.membership);
  }
  if (state.notMemberAt > 0) digest.number(state.notMemberAt);
  digest
    .boolean(state.snapshotWanted)
    .boolean(state.hardStateChanged)
    .number(state.savedCommit)
    .number(state.uncommittedBytes);
  digest.number(state.electionElapsed).number(state.heartbeatElapsed).number(state.electionTimeout);
  digest.number(state.ticksSinceLeader).number(state.stalledTicks);
  digest.boolean(state.stalledSave === state.log.oldestSave);
  for (const word of state.random.state()) digest.number(word);
  addLeadership(digest, state);
  digest.number(state.votes.size);
  for (const [id, granted] of byId(state.votes)) digest.text(id).boolean(granted);
  digest.number(state.progress.size);
  const followers = state.progress.all.map((progress) => [progress.id, progress] as const);
  for (const [id, progress] of byId(followers)) progress.addTo(digest.text(id));
  state.reads.addTo(digest);
  digest.number(state.dropped.size);
  for (const [index, { term, proposal }] of state.dropped) digest.number(index).number(term).number(proposal);
  state.outbox.addTo(digest);
  return digest.digest();
}

function addLeadership(digest: FingerprintBuilder, state: RaftState): void {
  const { lease, transfer, changeProposal, sessions, ticks } = state;
  digest.number(sessions).boolean(lease !== undefined);
  lease?.addTo(digest, ticks);
  digest.boolean(changeProposal !== undefined).number(changeProposal ?? 0);
  digest.boolean(transfer !== undefined);
  if (transfer === undefined) return;
  digest.text(transfer.to).boolean(transfer.targetAsked).number(transfer.ticks);
}

/** Sorts values by their node ids, because the order in which answers arrived does not matter. */
function byId<Value>(values: Iterable<readonly [NodeId, Value]>): readonly (readonly [NodeId, Value])[] {
  return [...values].sort(([left], [right]) => (left < right ? -1 : 1));
}

function addMembership(digest: FingerprintBuilder, { members, outgoingVoters }: Membership): void {
  digest.number(members.length).number(outgoingVoters.length);
  for (const { id, ordinal, role } of members) digest.text(id).number(ordinal).text(role);
  for (const id of outgoingVoters) digest.text(id);
}
