/**
 * Leadership transfer: the leader stops accepting commands, waits until the target has voted in every slot, and asks
 * the target to campaign immediately. The leader gives up after an election timeout. The target's requests are marked
 * as a transfer, so that acceptors consider them even though they have recently heard from the leader.
 */
import type { NodeId } from '@synod/core';
import { mostAdvancedVoter, startTransfer, tickTransferWith } from '@synod/engine-parts';
import { sendNominate } from './leadership.js';
import { becomeFollower, report } from './roles.js';
import type { PaxosState } from './state.js';

/** Starts a leadership transfer, or refuses it with a reason. */
export function transferLeadership(state: PaxosState, to: NodeId | undefined): void {
  startTransfer(state, to, bestTarget(state), (id) => state.quorums.isVoter(id));
}

function bestTarget(state: PaxosState): NodeId | undefined {
  return mostAdvancedVoter(state, state.settings.electionTicks - 1);
}

/** Asks the target to campaign once it has voted in every slot. */
export function advanceTransfer(state: PaxosState): void {
  const { transfer, proposer } = state;
  if (transfer === undefined || transfer.targetAsked || proposer.queue.length > 0) return;
  if ((state.progress.get(transfer.to)?.matchIndex ?? 0) < proposer.nextSlot - 1) return;
  transfer.targetAsked = true;
  askToCampaign(state, transfer.to);
}

function askToCampaign(state: PaxosState, to: NodeId): void {
  if (state.lease !== undefined) state.lease.ended = true;
  sendNominate(state, to, true);
}

/** Repeats the request to campaign, and gives up after an election timeout. */
export function tickTransfer(state: PaxosState): void {
  tickTransferWith(state, askToCampaign, 'had not voted in every slot');
}

/** Steps down immediately and asks the most advanced voter to campaign. */
export function stepDownAndTransfer(state: PaxosState, reason: string): void {
  const target = bestTarget(state);
  if (target !== undefined) {
    report(state, { type: 'transferStarted', to: target, reason });
    askToCampaign(state, target);
  }
  becomeFollower(state, undefined, reason);
  if (target !== undefined) report(state, { type: 'transferEnded', to: target, stillLeads: false, reason });
}
