/** The steps of a leadership transfer that do not depend on the protocol (Ongaro's dissertation §3.10). */
import type { LogIndex, NodeId, Refusal } from '@synod/core';
import type { EngineState } from './engine-state.js';
import { leaderHint, reasonNotLeader } from './requests.js';

/** The state of an engine, plus the replication progress of each peer, which the engine tracks while it leads. */
export interface TransferView extends EngineState {
  readonly progress: Pick<ReadonlyMap<NodeId, { matchIndex: LogIndex; silentTicks: number }>, 'get'>;
}

/**
 * Starts a transfer, or refuses it with a reason. Without `to`, the target is `mostAdvanced`. `isVoter` decides
 * whether a member may lead.
 */
export function startTransfer(
  state: TransferView,
  to: NodeId | undefined,
  mostAdvanced: NodeId | undefined,
  isVoter: (id: NodeId) => boolean,
): void {
  const refuse = (refusal: Pick<Refusal, 'code' | 'reason'>) =>
    state.outbox.refuse({ subject: { type: 'transfer' }, effect: 'none', ...leaderHint(state), ...refusal });
  const invalid = (reason: string) => refuse({ code: 'INVALID', reason });
  const notReady = (reason: string) => refuse({ code: 'NOT_READY', reason });
  const target = to ?? mostAdvanced;
  if (state.role !== 'leader') return refuse(reasonNotLeader(state));
  if (target === undefined) return notReady('no other voter has responded recently');
  if (to === state.id) return invalid(`${to} is already the leader`);
  if (to !== undefined && !state.peers.includes(to)) return invalid(`${to} is not a member of the group`);
  if (to !== undefined && !isVoter(to)) return invalid(`${to} is a learner: only a voter can lead`);
  if (state.transfer === undefined) {
    const reason = to === undefined ? 'it is the most up-to-date voter' : 'the caller named it';
    state.transfer = { to: target, ticks: 0, targetAsked: false };
    state.outbox.report({ type: 'transferStarted', to: target, reason });
  } else if (to !== undefined && state.transfer.to !== to) {
    notReady(`the leadership is already being transferred to ${state.transfer.to}`);
  }
}

/** Returns the voter with the highest match index, ignoring voters that were silent for more than `silentTicksMax`. */
export function mostAdvancedVoter(state: TransferView, silentTicksMax: number): NodeId | undefined {
  let best: NodeId | undefined;
  let bestMatch = -1;
  for (const { id, role } of state.membership.members) {
    const progress = state.progress.get(id);
    if (role !== 'voter' || progress === undefined) continue;
    if (progress.silentTicks > silentTicksMax || progress.matchIndex <= bestMatch) continue;
    best = id;
    bestMatch = progress.matchIndex;
  }
  return best;
}

/**
 * Handles one tick of a transfer: repeats the request to campaign in case it was lost, and gives up after an election
 * timeout. If the target never caught up, the failure message includes `lag`, a phrase such as "did not have the whole
 * log".
 */
export function tickTransferWith<State extends EngineState>(
  state: State,
  askToCampaign: (state: State, to: NodeId) => void,
  lag: string,
): void {
  const { transfer } = state;
  if (transfer === undefined) return;
  const { to, targetAsked } = transfer;
  const { electionTicks, heartbeatTicks } = state.settings;
  transfer.ticks++;
  if (transfer.ticks < electionTicks) {
    if (targetAsked && transfer.ticks % heartbeatTicks === 0) askToCampaign(state, to);
    return;
  }
  const failure = targetAsked ? 'was asked to campaign, but did not become leader' : lag;
  const reason = `${to} ${failure} within ${electionTicks} ticks`;
  const effect = targetAsked ? 'unknown' : 'none';
  endTransfer(state, true, reason);
  state.outbox.refuse({ subject: { type: 'transfer' }, code: 'ABORTED', effect, reason });
}

/** Ends the current transfer, if there is one. */
export function endTransfer(state: EngineState, stillLeads: boolean, reason: string): void {
  const { transfer } = state;
  if (transfer === undefined) return;
  state.transfer = undefined;
  state.outbox.report({ type: 'transferEnded', to: transfer.to, stillLeads, reason });
}
