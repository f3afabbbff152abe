/**
 * Membership changes by joint consensus (Raft §6; dissertation §4.3). The leader first appends a joint membership,
 * under which decisions need a majority of the old voters and a majority of the new ones. Once it is committed, the
 * leader appends the new membership alone. Any number of nodes may change at once, because majorities of consecutive
 * configurations always intersect. A change that does not affect the voters needs only one entry.
 */
import {
  checkMembership,
  isSynodError,
  type LogIndex,
  type Membership,
  type MembershipChange,
  type NodeId,
  type ProposalId,
  type Refusal,
  sameMembership,
  votersOf,
} from '@synod/core';
import { encodeMembership, leaderHint, reasonNotLeader } from '@synod/core/engine-parts';
import { entryBytes } from './log.js';
import { applyLatestMembership, type RaftState, report } from './state.js';
import { stepDownAndTransfer } from './transfer.js';

/** Starts a membership change, or refuses it with a reason. */
export function changeMembership(state: RaftState, change: MembershipChange, proposal: ProposalId): void {
  stopReplicatingToRemoved(state);
  const refusal = reasonToRefuse(state, change);
  if (refusal !== undefined) {
    state.outbox.refuse({
      subject: { type: 'proposal', proposal },
      effect: 'none',
      ...leaderHint(state),
      ...refusal,
    });
    return;
  }
  const { target } = change;
  const outgoingVoters = votersOf(state.membership);
  if (sameVoters(outgoingVoters, votersOf(target))) {
    appendMembership(state, target, proposal, 'a change of learners was requested');
    return;
  }
  appendMembership(state, { ...target, outgoingVoters }, undefined, 'a change of voters was requested');
  state.changeProposal = proposal;
}

type Reason = Pick<Refusal, 'code' | 'reason'>;

function reasonToRefuse(state: RaftState, change: MembershipChange): Reason | undefined {
  if (state.role !== 'leader') return reasonNotLeader(state);
  return (
    reasonConflict(state, change.ifMembershipIndex) ??
    reasonInvalid(state.membership, change.target) ??
    reasonTooLarge(state, change.target) ??
    reasonTooEarly(state) ??
    (change.admitLagging === true ? undefined : reasonLagging(state, change.target))
  );
}

/** Returns a refusal if the membership changed since the caller read it. */
function reasonConflict(state: RaftState, expected: LogIndex | undefined): Reason | undefined {
  const { index } = state.memberships.latest;
  if (expected === undefined || expected === index) return undefined;
  return {
    code: 'CONFLICT',
    reason: `the current membership is in entry ${index}, not ${expected}: read it and try again`,
  };
}

function reasonInvalid(present: Membership, target: Membership): Reason | undefined {
  const invalid = (reason: string): Reason => ({ code: 'INVALID', reason });
  try {
    checkMembership(target);
  } catch (error) {
    if (isSynodError(error)) return invalid(error.message);
    throw error;
  }
  if (target.outgoingVoters.length > 0)
    return invalid('outgoingVoters of the target must be empty: it contains only the new members');
  for (const { id, ordinal } of target.members) {
    const known = present.members.find((member) => member.id === id || member.ordinal === ordinal);
    if (known === undefined || (known.id === id && known.ordinal === ordinal)) continue;
    return invalid(
      known.id === id
        ? `${id} has ordinal ${known.ordinal} which cannot change to ${ordinal}`
        : `ordinal ${ordinal} belongs to ${known.id}: use one for ${id} that no member has had`,
    );
  }
  if (sameMembership(present, target)) return invalid('the target is equal to the current membership');
  return undefined;
}

/** Checks the size of the joint membership, which is the longest entry of a change. */
function reasonTooLarge(state: RaftState, { members }: Membership): Reason | undefined {
  const { dataBytesMax } = state.settings;
  const { length } = encodeMembership({ members, outgoingVoters: votersOf(state.membership) });
  if (length <= dataBytesMax) return undefined;
  return {
    code: 'TOO_LARGE',
    reason: `the entry of ${members.length} members has ${length} bytes: storage and transport accept at most ${dataBytesMax}`,
  };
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
    if (progress === undefined) {
      return {
        code: 'NOT_READY',
        reason: `${id} has none of the log yet: add it as a learner first, or set admitLagging`,
      };
    }
    const lag = state.log.lastIndex - progress.matchIndex;
    if (lag <= promotionLagEntriesMax) continue;
    return {
      code: 'NOT_READY',
      reason: `learner ${id} is ${lag} entries behind: at most ${promotionLagEntriesMax} are allowed to become a voter`,
    };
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
    // Append nothing during a transfer: the target would fall behind. The next leader completes the change.
    if (state.transfer !== undefined) return;
    const proposal = state.changeProposal;
    state.changeProposal = undefined;
    const next = { ...state.membership, outgoingVoters: [] };
    appendMembership(state, next, proposal, 'the joint membership is committed');
  } else if (!state.quorum.isVoter(state.id)) {
    stepDownAndTransfer(state, 'a membership in which this node is not a voter is committed');
  }
}

/** Stops replicating to removed nodes once their removal is committed and they were informed of it. */
export function stopReplicatingToRemoved(state: RaftState): void {
  if (state.progress.size <= state.peers.length || state.memberships.latest.index > state.commitIndex) return;
  state.progress.keep((id) => state.peers.includes(id));
}
