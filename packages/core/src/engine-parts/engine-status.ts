/** The parts of an engine's status and fingerprint that do not depend on the protocol. */
import { FingerprintBuilder } from '../encoding/fingerprint.js';
import type { Membership } from '../engine/membership.js';
import type { EngineStatus, PeerProgress } from '../engine/status.js';
import type { NodeId } from '../ids.js';
import type { EngineLog, EngineState } from './engine-state.js';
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
    membership: state.membership,
    appliedMembership: state.memberships.at(state.appliedIndex) ?? state.membership,
    membershipIndex: state.memberships.latest.index,
    ...(state.transfer === undefined ? {} : { transferTo: state.transfer.to }),
    ...leaseStatus(state),
    peers,
  };
}

/** Starts a fingerprint with the shared state. The engine adds its log and its own fields. */
export function sharedFingerprint(state: EngineState, log: EngineLog): FingerprintBuilder {
  const { snapshot, lease, transfer } = state;
  const digest = new FingerprintBuilder().text(state.id);
  for (const limit of Object.values(state.settings)) digest.plain(limit);
  digest.number(state.startNumber).boolean(state.startNumberDurable).text(state.dataLoss);
  if (state.repair !== undefined) digest.text(state.repair.reason).number(state.repair.through ?? -1);
  digest.number(state.memberships.known.length);
  for (const { index, membership } of state.memberships.known)
    addMembership(digest.number(index), membership);
  digest.text(state.role).text(state.leader);
  digest.number(state.commitIndex).number(state.emittedIndex).number(state.appliedIndex);
  digest
    .boolean(snapshot !== undefined)
    .boolean(lease !== undefined)
    .boolean(transfer !== undefined);
  if (snapshot !== undefined)
    addMembership(digest.number(snapshot.index).number(snapshot.term), snapshot.membership);
  lease?.addTo(digest, state.ticks);
  if (transfer !== undefined) digest.text(transfer.to).boolean(transfer.targetAsked).number(transfer.ticks);
  digest.boolean(state.hardStateChanged).number(state.uncommittedBytes);
  digest.number(state.electionElapsed).number(state.heartbeatElapsed).number(state.electionTimeout);
  digest.number(state.ticksSinceLeader).number(state.stalledTicks);
  digest.boolean(state.stalledSave === log.oldestSave);
  for (const word of state.random.state()) digest.number(word);
  digest.number(state.replaced.size);
  for (const [index, { term, proposal }] of state.replaced)
    digest.number(index).number(term).number(proposal);
  state.reads.addTo(digest);
  state.outbox.addTo(digest);
  return digest;
}

/** Sorts values by their node ids, because the order in which answers arrived does not matter. */
export function byId<Value>(
  values: Iterable<readonly [NodeId, Value]>,
): readonly (readonly [NodeId, Value])[] {
  return [...values].sort(([left], [right]) => (left < right ? -1 : 1));
}

function addMembership(digest: FingerprintBuilder, { members, outgoingVoters }: Membership): void {
  digest.number(members.length).number(outgoingVoters.length);
  for (const { id, ordinal, role } of members) digest.text(id).number(ordinal).text(role);
  for (const id of outgoingVoters) digest.text(id);
}
