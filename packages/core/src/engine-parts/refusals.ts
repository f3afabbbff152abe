/** Refusals of requests that only a leader can handle. */
import type { Refusal } from '../engine.js';
import type { Role } from '../events.js';
import type { NodeId } from '../ids.js';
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
export function leaderCode({ id, leader }: LeaderView): 'NOT_LEADER' | 'NO_LEADER' {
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
