/** Inputs, effects, events and status of a SWIM member. */
import type { NodeId } from '@synod/core';
import type { MemberState, SwimMessage } from './messages.js';

/** An event of a member. */
export type SwimEvent =
  /** A new member joined. */
  | {
      readonly type: 'joined';
      readonly member: NodeId;
      readonly incarnation: number;
      readonly address: string;
    }
  /** A member is suspected. */
  | {
      readonly type: 'suspected';
      readonly member: NodeId;
      readonly incarnation: number;
      /** The member that raised the suspicion, because its probe got no answer. */
      readonly by: NodeId;
      /** Human-readable reason, for logs. */
      readonly reason: string;
    }
  /** Another member independently confirmed a suspicion. */
  | { readonly type: 'confirmed'; readonly member: NodeId; readonly by: NodeId }
  /** A suspected member refuted the suspicion with a higher incarnation. */
  | { readonly type: 'refuted'; readonly member: NodeId; readonly incarnation: number }
  /** A member is declared dead. */
  | {
      readonly type: 'died';
      readonly member: NodeId;
      readonly incarnation: number;
      /** The member on which the suspicion timeout expired. */
      readonly by: NodeId;
      /** All known accusers. */
      readonly accusers: readonly NodeId[];
      /** Human-readable reason, for logs. */
      readonly reason: string;
    }
  /** A member left the group deliberately. */
  | { readonly type: 'left'; readonly member: NodeId; readonly incarnation: number }
  /** A member that was dead or had left returned with a higher incarnation. */
  | {
      readonly type: 'returned';
      readonly member: NodeId;
      readonly incarnation: number;
      readonly from: MemberState;
    }
  /** A member that died or left long ago was removed. */
  | { readonly type: 'reclaimed'; readonly member: NodeId }
  /** Others considered this member suspect, dead or departed. It refutes that with a higher incarnation. */
  | {
      readonly type: 'accused';
      readonly by: NodeId;
      readonly as: MemberState;
      /** The new incarnation. */
      readonly incarnation: number;
    }
  /**
   * A member does not answer the local member, but answers others. So its link to the local member is broken, in one or
   * both directions.
   */
  | { readonly type: 'linkBroken'; readonly member: NodeId; readonly through: NodeId }
  /** A member whose link was broken answers the local member again. */
  | { readonly type: 'linkRestored'; readonly member: NodeId }
  /** The local health score of this member changed (Lifeguard §IV-A). */
  | { readonly type: 'healthChanged'; readonly score: number; readonly reason: string };

/** A message to be sent. */
export interface SwimSend {
  /** Address of the receiver. */
  readonly address: string;
  /** The message. {@link encodeSwimMessage} encodes it. */
  readonly message: SwimMessage;
}

/** Effects of a step. */
export interface SwimEffects {
  /** Messages to send as datagrams, which may be lost, duplicated or reordered. */
  readonly send: readonly SwimSend[];
  /** Events, with their reasons. */
  readonly events: readonly SwimEvent[];
}

/**
 * Inputs of a member. `now` is the time in milliseconds. The clock should be monotonic, but setting it back does no
 * harm.
 */
export type SwimInput =
  /**
   * Time has passed. Pass this input at {@link SwimMember.wakeAtMs}, or a few times in each `pingTimeoutMs`. `pausedMs`
   * is the length of a pause of this process that has just ended: all timeouts are extended by that length.
   */
  | { readonly type: 'tick'; readonly now: number; readonly pausedMs?: number }
  /** A message was received. `address` is the sender's address for answers, if known. */
  | {
      readonly type: 'receive';
      readonly now: number;
      readonly message: SwimMessage;
      readonly address?: string;
    }
  /**
   * Joins a group through members at these addresses. The request is repeated each period until one of these members
   * answers.
   */
  | { readonly type: 'join'; readonly now: number; readonly addresses: readonly string[] }
  /**
   * Leaves the group. The others learn that this member left deliberately, so they do not declare it dead. Do not call
   * `step` again afterwards.
   */
  | { readonly type: 'leave'; readonly now: number };

/** Status of another member. */
export interface MemberStatus {
  /** The member. */
  readonly id: NodeId;
  /** Its address. */
  readonly address: string;
  /** Its state. */
  readonly state: MemberState;
  /** Its latest known incarnation. */
  readonly incarnation: number;
  /** Time at which the other member entered this state, on the local member's monotonic clock. */
  readonly sinceMs: number;
  /**
   * Members that raised a suspicion against its current incarnation. The list is kept if the suspected member dies.
   * At most 16 accusers are stored.
   */
  readonly accusers: readonly NodeId[];
  /** Whether the local member's own probes reach it. */
  readonly link: LinkStatus;
}

/** Result of the probes that the local member has sent to another member. */
export interface LinkStatus {
  /**
   * - `unknown`: not probed yet.
   * - `direct`: it answered the last probe.
   * - `indirect`: it answered only other members that pinged it on behalf of this one.
   * - `none`: it answered neither this member nor the others.
   */
  readonly reach: 'unknown' | 'direct' | 'indirect' | 'none';
  /** Round-trip time of the last direct answer; `undefined` before the first. */
  readonly roundTripMs: number | undefined;
}

/** Status of a member and its group. */
export interface SwimStatus {
  /** This member. */
  readonly id: NodeId;
  /** Its incarnation. */
  readonly incarnation: number;
  /** Its local health score: 0 is healthy (Lifeguard §IV-A). */
  readonly healthScore: number;
  /** Whether it has left the group. */
  readonly left: boolean;
  /** All other known members, including dead ones. */
  readonly members: readonly MemberStatus[];
  /** Number of updates queued for gossip. */
  readonly gossipWaiting: number;
  /** Number of updates about new members that were ignored because `membersMax` members are known. */
  readonly membersRefused: number;
}
