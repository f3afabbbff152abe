/**
 * Membership changes by joint consensus (Raft §6; dissertation §4.3). The leader first appends a joint membership,
 * under which decisions need a majority of the old voters and a majority of the new ones. Once the joint membership is
 * committed, the leader appends the new membership alone. Any number of nodes may change at once, because majorities of
 * consecutive configurations always intersect. A change that does not affect the voters needs only one entry.
 */
import { type Membership, type MembershipChange, type NodeId, type ProposalId, votersOf } from '@synod/core';
import {
  encodeMembership,
  type Reason,
  reasonBehind,
  reasonConflict,
  reasonInvalid,
  reasonNotLeader,
  reasonTooLarge,
  refuseProposal,
} from '@synod/engine-parts';
import { entryBytes } from './log.js';
import { applyLatestMembership, type RaftState, report } from './state.js';
import { stepDownAndTransfer } from './transfer.js';

/** Starts a membership change, or refuses it with a reason. */
export function changeMembership(state: RaftState, change: MembershipChange, proposal: ProposalId): void {
  stopReplicatingToRemoved(state);
  const refusal = reasonToRefuse(state, change);
  if (refusal !== undefined) return refuseProposal(state, proposal, refusal);
  const { target } = change;
  const outgoingVoters = votersOf(state.membership);
  if (sameVoters(outgoingVoters, votersOf(target))) {
    appendMembership(state, target, proposal, 'a change of learners was requested');
    return;
  }
  appendMembership(state, { ...target, outgoingVoters }, undefined, 'a change of voters was requested');
  state.changeProposal = proposal;
}

function reasonToRefuse(state: RaftState, change: MembershipChange): Reason | undefined {
  if (state.role !== 'leader') return reasonNotLeader(state);
  // The size limit is checked on the joint membership, because it is the largest entry that a change can append.
  const joint = { ...change.target, outgoingVoters: votersOf(state.membership) };
  return (
    reasonConflict(state.memberships, change.ifMembershipIndex) ??
    reasonInvalid(state.membership, change.target) ??
    reasonTooLarge(joint, state.settings.dataBytesMax) ??
    reasonTooEarly(state) ??
    (change.admitLagging === true ? undefined : reasonLagging(state, change.target))
  );
}

/**
 * Allows one change at a time, and none before an entry of this leader's term is committed. Only then does the leader
 * know that all earlier changes are committed (Ongaro's correction of 2015).
 */
function reasonTooEarly(state: RaftState): Reason | undefined {
  const { index } = state.memberships.latest;
  if (state.membership.outgoingVoters.length > 0 || index > state.commitIndex) {
    return {
      code: 'NOT_READY',
      reason: `a membership change is in progress since index ${index}: wait until it is complete`,
    };
  }
  if (state.log.termAt(state.commitIndex) !== state.term) {
    return {
      code: 'NOT_READY',
      reason: `this leader has not committed an entry of its term ${state.term} yet: try again soon`,
    };
  }
  if (state.transfer === undefined) return undefined;
  return { code: 'NOT_READY', reason: `the leadership is being transferred to ${state.transfer.to}` };
}

function reasonLagging(state: RaftState, target: Membership): Reason | undefined {
  const { promotionLagEntriesMax } = state.settings;
  for (const id of votersOf(target)) {
    if (state.quorum.isVoter(id)) continue;
    const progress = state.progress.get(id);
    const lag = progress === undefined ? undefined : state.log.lastIndex - progress.matchIndex;
    const reason = reasonBehind(id, lag, promotionLagEntriesMax);
    if (reason !== undefined) return reason;
  }
  return undefined;
}

function sameVoters(left: readonly NodeId[], right: readonly NodeId[]): boolean {
  return left.length === right.length && left.every((id) => right.includes(id));
}

function appendMembership(
  state: RaftState,
  membership: Membership,
  proposal: ProposalId | undefined,
  reason: string,
): void {
  const index = state.log.lastIndex + 1;
  const entry = {
    index,
    term: state.term,
    kind: 'membership',
    data: encodeMembership(membership),
    ...(proposal === undefined ? {} : { proposal }),
  } as const;
  state.uncommittedBytes += entryBytes(entry);
  state.log.append(entry);
  report(state, { type: 'entriesAppended', from: index, to: index, term: state.term });
  state.memberships.append(entry);
  applyLatestMembership(state, reason);
}

/**
 * Continues a change whose latest entry is committed: leaves the joint configuration, or steps down if this leader is
 * no longer a voter.
 */
export function advanceChange(state: RaftState): void {
  if (state.memberships.latest.index > state.commitIndex) return;
  if (state.membership.outgoingVoters.length > 0) {
    if (state.log.termAt(state.commitIndex) !== state.term) return;
    // Append nothing during a leadership transfer: its target would fall behind. The next leader completes the change.
    if (state.transfer !== undefined) return;
    const proposal = state.changeProposal;
    state.changeProposal = undefined;
    const next = { ...state.membership, outgoingVoters: [] };
    appendMembership(state, next, proposal, 'the joint membership is committed');
  } else if (!state.quorum.isVoter(state.id)) {
    stepDownAndTransfer(state, 'this node is not a voter in the newly committed membership');
  }
}

/** Stops replicating to removed nodes once their removal is committed. */
export function stopReplicatingToRemoved(state: RaftState): void {
  if (state.progress.size <= state.peers.length || state.memberships.latest.index > state.commitIndex) return;
  state.progress.keep((id) => state.peers.includes(id));
}
