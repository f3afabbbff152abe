/** Protocol-independent code for answering and refusing linearizable reads. */
import type { ReadContext } from '../engine.js';
import type { LogIndex, NodeId } from '../ids.js';
import { type EngineView, leaderCode, leaderHint } from './refusals.js';

/** Refuses a read, with the known leader as a hint. */
export function refuseRead(state: EngineView, context: ReadContext, reason: string): void {
  const subject = { type: 'read', context } as const;
  state.outbox.refuse({ subject, code: leaderCode(state), effect: 'none', ...leaderHint(state), reason });
}

/** Refuses a read because the number of waiting reads, `pending`, has reached the limit. */
export function refuseExcessRead(state: EngineView, context: ReadContext, pending: number): void {
  const reason = `${pending} reads are waiting for a barrier: at most ${state.settings.pendingReadsMax} are allowed`;
  state.outbox.refuse({ subject: { type: 'read', context }, code: 'OVERLOADED', effect: 'none', reason });
}

/** Queues a read for the next read round of this leader or, on a follower, for the next request to the leader. */
export function readByLeader(state: EngineView, context: ReadContext): void {
  if (state.role === 'leader') state.reads.waiting.push({ type: 'local', context });
  else if (state.leader !== undefined) state.reads.unforwarded.push(context);
  else refuseRead(state, context, 'no leader is known that could confirm that the read is up to date');
}

/**
 * Handles the leader's answer to forwarded reads. The answer is valid in any term, because the leader confirmed its
 * leadership after the reads were requested.
 */
export function receiveReadAnswer(
  state: EngineView & { readonly startNumber: number },
  answer: Readonly<{ from: NodeId; startNumber: number; request: number; index: LogIndex | undefined }>,
): void {
  const { from, startNumber, request, index } = answer;
  if (startNumber !== state.startNumber) {
    const reason = `it answers a request with start number ${startNumber}, but this node's start number is ${state.startNumber}`;
    return state.outbox.report({ type: 'messageIgnored', from, message: 'readAnswer', reason });
  }
  for (const context of state.reads.answered(request)) {
    if (index === undefined) refuseRead(state, context, `${from} cannot confirm that it is the leader`);
    else state.outbox.answer({ context, index });
  }
}

/** Handles one tick for forwarded reads and refuses those that the leader did not answer in time. */
export function tickForwardedReads(state: EngineView): void {
  for (const context of state.reads.expireForwarded(state.settings.electionTicks))
    refuseRead(state, context, `the leader did not answer within ${state.settings.electionTicks} ticks`);
}
