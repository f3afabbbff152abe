/** Status of the engine for operators, and its fingerprint for recordings and trace hashes. */

import {
  type EngineStatus,
  type Fingerprint,
  FingerprintBuilder,
  type Membership,
  type NodeId,
  type PeerProgress,
} from '@synod/core';
import { explainPassive, leaseStatus } from '@synod/core/engine-parts';
import { pendingReads } from './reads.js';
import { isMembershipPending } from './reconfiguration.js';
import type { PaxosState } from './state.js';

/** Returns the state as an {@link EngineStatus}. */
export function statusOf(state: PaxosState): EngineStatus {
  const peers: PeerProgress[] = [];
  for (const [id, progress] of state.progress) {
    peers.push({
      id,
      matchIndex: progress.matchIndex,
      nextIndex: progress.nextIndex,
      state: progress.state,
      inFlight: progress.inFlight,
      inFlightBytes: progress.inFlightBytes,
      silentTicks: progress.silentTicks,
    });
  }
  const { slots } = state;
  return {
    kind: 'paxos',
    id: state.id,
    role: state.role,
    term: state.promised,
    leader: state.leader,
    commitIndex: state.commitIndex,
    appliedIndex: state.appliedIndex,
    durableIndex: slots.durableIndex,
    firstIndex: slots.firstIndex,
    lastIndex: slots.lastIndex,
    snapshot: { index: state.snapshot?.index ?? 0, term: state.snapshot?.term ?? 0 },
    membership: state.membership,
    appliedMembership: state.memberships.at(state.appliedIndex) ?? state.membership,
    membershipIndex: state.memberships.latest.index,
    isMembershipPending: isMembershipPending(state),
    ...(state.role === 'leader' ? { awaitsPromises: !state.proposer.established } : {}),
    ...(state.transfer === undefined ? {} : { transferTo: state.transfer.to }),
    ...leaseStatus(state),
    peers,
    pendingReads: pendingReads(state),
    explanation: explain(state),
  };
}

function explain(state: PaxosState): string {
  if (state.dataLoss !== undefined) return `no longer takes part: ${state.dataLoss}`;
  const { proposer, probed, commitIndex } = state;
  switch (state.role) {
    case 'leader': {
      if (!proposer.established) return 'leads; waits for promises of the current members';
      const waiting = proposer.nextSlot - 1 - commitIndex + proposer.queue.length;
      if (waiting === 0) return 'leads, and all values are decided';
      const stop = proposer.stopSign > commitIndex ? '; new values wait for a membership change' : '';
      return `leads; ${waiting === 1 ? '1 value is' : `${waiting} values are`} not decided yet${stop}`;
    }
    case 'pre-candidate': {
      const willing = [...probed.values()].filter((voter) => voter.willing).length;
      return `probing: ${willing} other nodes would promise`;
    }
    case 'candidate': {
      const promised = [...proposer.promisers.values()].filter(({ complete }) => complete).length;
      return `preparing ballot ${proposer.ballot}: ${promised} other nodes have promised`;
    }
    case 'follower':
    case 'learner':
      return explainPassive(state);
  }
}

/** Returns a digest of all state that can affect the engine's future behaviour. Derived fields are left out. */
export function fingerprintOf(state: PaxosState): Fingerprint {
  const digest = new FingerprintBuilder();
  digest.text(state.id);
  for (const limit of Object.values(state.settings)) digest.plain(limit);
  digest.number(state.startNumber).boolean(state.startNumberDurable).text(state.dataLoss);
  digest.number(state.memberships.known.length);
  for (const { index, membership } of state.memberships.known)
    addMembership(digest.number(index), membership);
  digest.text(state.role).number(state.promised).number(state.highestSeen).text(state.leader);
  state.slots.addTo(digest);
  digest.number(state.commitIndex).number(state.emittedIndex).number(state.appliedIndex);
  digest.boolean(state.snapshot !== undefined);
  if (state.snapshot !== undefined) {
    digest.number(state.snapshot.index).number(state.snapshot.term);
    addMembership(digest, state.snapshot.membership);
  }
  digest.boolean(state.hardStateChanged).number(state.savedDecided).number(state.uncommittedBytes);
  digest
    .boolean(state.ledChange)
    .boolean(state.membershipSave === Number.POSITIVE_INFINITY)
    .number(state.slots.savesThrough(state.membershipSave));
  digest.boolean(state.votersKnow).boolean(state.yielded).boolean(state.answerDue).number(state.probe);
  digest.number(state.acknowledgements.ranges.length);
  for (const { from, through } of state.acknowledgements.ranges) digest.number(from).number(through);
  digest.number(state.electionElapsed).number(state.heartbeatElapsed).number(state.electionTimeout);
  digest.number(state.ticksSinceLeader).number(state.stalledTicks);
  digest.number(state.learnPause).number(state.raisePause);
  digest.boolean(state.stalledSave === state.slots.oldestSave);
  for (const word of state.random.state()) digest.number(word);
  addProposer(digest, state);
  addLeadership(digest, state);
  digest.number(state.progress.size);
  for (const [id, progress] of byId(state.progress)) progress.addTo(digest.text(id));
  state.reads.addTo(digest);
  state.quorumReads.addTo(digest);
  digest.number(state.replaced.size);
  for (const [index, { term, proposal }] of state.replaced)
    digest.number(index).number(term).number(proposal);
  digest.number(state.offered.size);
  for (const [id, index] of byId(state.offered)) digest.text(id).number(index);
  state.outbox.addTo(digest);
  return digest.digest();
}

function addProposer(digest: FingerprintBuilder, { proposer, probed, slots }: PaxosState): void {
  digest.number(probed.size);
  for (const [id, { willing, decided, last }] of byId(probed))
    digest.text(id).boolean(willing).number(decided).number(last);
  digest
    .number(proposer.ballot)
    .boolean(proposer.save === Number.POSITIVE_INFINITY)
    .number(slots.savesThrough(proposer.save))
    .boolean(proposer.established)
    .number(proposer.adoptedThrough);
  digest.boolean(proposer.mustRequestPromises).number(proposer.nextSlot).number(proposer.stopSign);
  digest.number(proposer.promisers.size);
  for (const [id, { position, complete, decided }] of byId(proposer.promisers))
    digest.text(id).number(position).boolean(complete).number(decided);
  digest.number(proposer.refusers.size);
  for (const id of [...proposer.refusers].sort()) digest.text(id);
  digest.number(proposer.adopted.size);
  const adopted = [...proposer.adopted.values()].sort((left, right) => left.entry.index - right.entry.index);
  for (const { entry, ballot } of adopted) digest.number(ballot).plain(entry);
  digest.number(proposer.queue.length);
  for (const { kind, proposal, data } of proposer.queue) digest.text(kind).number(proposal).bytes(data);
}

function addLeadership(digest: FingerprintBuilder, state: PaxosState): void {
  const { lease, transfer, ticks } = state;
  digest.boolean(lease !== undefined);
  lease?.addTo(digest, ticks);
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
