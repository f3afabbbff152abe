/**
 * Leadership transfer (dissertation §3.10): the leader stops accepting commands, waits until the target has the whole
 * log, and tells it to campaign immediately. The leader gives up after an election timeout. The target's vote requests
 * are marked as a transfer, so that voters consider them even though they have recently heard from the leader.
 */
import type { NodeId } from '@synod/core';
import { mostAdvancedVoter, startTransfer, tickTransferWith } from '@synod/engine-parts';
import { startElection } from './election.js';
import type { TimeoutNow } from './messages.js';
import { becomeFollower, ignore, type RaftState, report } from './state.js';

/** Starts a leadership transfer, or refuses it with a reason. */
export function transferLeadership(state: RaftState, to: NodeId | undefined): void {
  startTransfer(state, to, bestTarget(state), (id) => state.quorum.isVoter(id));
}

function bestTarget(state: RaftState): NodeId | undefined {
  return mostAdvancedVoter(state, state.settings.electionTicks);
}

/** Asks the target to campaign once the target has the whole log. */
export function advanceTransfer(state: RaftState): void {
  const { transfer } = state;
  if (transfer === undefined || transfer.targetAsked) return;
  if (state.progress.get(transfer.to)?.matchIndex !== state.log.lastIndex) return;
  transfer.targetAsked = true;
  sendTimeoutNow(state, transfer.to);
}

function sendTimeoutNow(state: RaftState, to: NodeId): void {
  if (state.lease !== undefined) state.lease.ended = true;
  state.outbox.send({ from: state.id, to, type: 'timeoutNow', term: state.term });
}

/** Repeats the request to campaign, and gives up after an election timeout. */
export function tickTransfer(state: RaftState): void {
  tickTransferWith(state, sendTimeoutNow, 'did not have the whole log');
}

/** Steps down immediately and asks the most up-to-date responsive voter, if there is one, to campaign. */
export function stepDownAndTransfer(state: RaftState, reason: string): void {
  const target = bestTarget(state);
  if (target !== undefined) {
    report(state, { type: 'transferStarted', to: target, reason });
    sendTimeoutNow(state, target);
  }
  becomeFollower(state, undefined, reason);
  if (target !== undefined) report(state, { type: 'transferEnded', to: target, stillLeads: false, reason });
}

/** Handles the leader's request to take over: starts an election immediately, without pre-votes. */
export function receiveTimeoutNow(state: RaftState, message: TimeoutNow): void {
  if (state.role === 'leader' || message.from !== state.leader)
    return ignore(state, message, `${message.from} is not the known leader`);
  if (!state.quorum.isVoter(state.id) || state.repair !== undefined)
    return ignore(state, message, 'this node has no vote');
  startElection(state, `${message.from} transfers its leadership to this node`, true);
}
