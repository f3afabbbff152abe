/**
 * Protocol-independent code for refusing requests that only a leader can handle, and for answering and refusing
 * linearizable reads.
 */
import type { ReadContext, Refusal } from '../engine/engine.js';
import type { Role } from '../engine/events.js';
import type { LogIndex, NodeId } from '../ids.js';
import type { Outbox } from './outbox.js';
import type { ReadBarriers } from './read-barriers.js';

/** What a node knows of the leadership of its group. */
export interface LeaderView {
  readonly id: NodeId;
  readonly role: Role;
  /** The known leader; `undefined` if there is none. */
  readonly leader: NodeId | undefined;
}

/** The part of an engine's state that is needed to answer or refuse requests. */
export interface EngineView extends LeaderView {
  readonly outbox: Pick<Outbox<never>, 'answer' | 'refuse' | 'report'>;
  readonly reads: ReadBarriers;
  readonly settings: { readonly electionTicks: number; readonly pendingReadsMax: number };
}

/** Returns `NOT_LEADER` if another node is known to lead, otherwise `NO_LEADER`. */
function leaderCode({ id, leader }: LeaderView): 'NOT_LEADER' | 'NO_LEADER' {
  return leader === undefined || leader === id ? 'NO_LEADER' : 'NOT_LEADER';
}

/** Returns the `leader` field of a refusal: the other node to try, if one is known. */
export function leaderHint({ id, leader }: LeaderView): { readonly leader?: NodeId } {
  return leader === undefined || leader === id ? {} : { leader };
}

/** Returns the refusal of a request that only a leader can handle. */
export function reasonNotLeader(state: LeaderView): Pick<Refusal, 'code' | 'reason'> {
  const hint = state.leader === undefined ? 'no leader is known' : `${state.leader} leads`;
  return { code: leaderCode(state), reason: `this node is a ${state.role}: ${hint}` };
}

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
