/**
 * Answers with many bytes of values, which may take long on a slow link. Requests for votes and for decisions are repeated
 * at every heartbeat. If each copy got the same long answer, the copies would fill the link faster than it empties.
 */
import type { NodeId } from '@synod/core';
import type { PaxosState, ValuesRequest } from './state.js';

/** The rate that is assumed for a slow link. With ticks of 50 ms, it is 1.3 Mbit/s. */
const bytesPerTick = 8 * 1024;

/** Whether an answer to the same request may still be in transit. */
export function isAnswerInTransit(state: PaxosState, { from, ballot, slot }: ValuesRequest): boolean {
  return state.longAnswers.some(
    (each) =>
      each.from === from && each.ballot === ballot && each.slot === slot && each.untilTick > state.ticks,
  );
}

/** Records the answer to a request, if it may take longer than the requester waits before it asks again. */
export function recordAnswer(state: PaxosState, { from, ballot, slot }: ValuesRequest, bytes: number): void {
  const ticks = Math.floor(bytes / bytesPerTick);
  if (ticks < state.settings.heartbeatTicks) return;
  state.longAnswers = state.longAnswers.filter(({ untilTick }) => untilTick > state.ticks);
  state.longAnswers.push({ from, ballot, slot, untilTick: state.ticks + ticks });
}

/** Forgets the answers to a peer, because they are probably lost. */
export function forgetAnswers(state: PaxosState, peer: NodeId): void {
  state.longAnswers = state.longAnswers.filter(({ from }) => from !== peer);
}
