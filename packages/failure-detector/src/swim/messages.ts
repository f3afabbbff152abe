/**
 * Messages between members (Das, Gupta and Motivala, "SWIM", DSN 2002, §3.1 and §4.1): pings, acks and indirect ping
 * requests, each with piggybacked membership updates.
 */
import type { NodeId } from '@synod/core';

/**
 * State of a member, as known to others.
 *
 * - `alive`: reported by the member itself.
 * - `suspect`: the member did not answer a probe. It can still refute the suspicion (SWIM §4.2).
 * - `dead`: a suspicion expired without being refuted.
 * - `left`: the member announced that it is leaving.
 */
export type MemberState = 'alive' | 'suspect' | 'dead' | 'left';

/** An update about a member. */
export interface MemberUpdate {
  /** The member. */
  readonly id: NodeId;
  /** Its network address: 1 to 255 printable ASCII characters without spaces, such as `10.0.0.7:7946`. */
  readonly address: string;
  /** Its state. */
  readonly state: MemberState;
  /**
   * Incarnation of the member to which the state applies. Only the member itself increases its incarnation (SWIM §4.2).
   */
  readonly incarnation: number;
  /**
   * The member that reported the state. For `suspect` and `dead`, this is the member whose probe failed or whose
   * suspicion expired. For `alive` and `left`, it equals `id`.
   */
  readonly by: NodeId;
}

/** A message between members. */
export type SwimMessage =
  /** A probe. Only `target` answers it. */
  | {
      readonly type: 'ping';
      readonly from: NodeId;
      readonly sequence: number;
      readonly target: NodeId;
      readonly updates: readonly MemberUpdate[];
    }
  /**
   * Answers a ping, or tells the sender of a `pingRequest` that `target` answered. `sequence` is copied from the
   * request.
   */
  | {
      readonly type: 'ack';
      readonly from: NodeId;
      readonly sequence: number;
      readonly target: NodeId;
      readonly updates: readonly MemberUpdate[];
    }
  /**
   * Tells the sender of a `pingRequest` that its request arrived but `target` has not answered yet. This shows the
   * requester that its own connection works (Lifeguard §IV-A).
   */
  | {
      readonly type: 'nack';
      readonly from: NodeId;
      readonly sequence: number;
      readonly target: NodeId;
      readonly updates: readonly MemberUpdate[];
    }
  /** Asks another member to ping `target`, which did not answer the sender. */
  | {
      readonly type: 'pingRequest';
      readonly from: NodeId;
      readonly sequence: number;
      readonly target: NodeId;
      readonly updates: readonly MemberUpdate[];
    }
  /**
   * All members that the sender knows, or as many as fit into a message. With `wantsReply`, the sender asks for the
   * receiver's list in return.
   */
  | {
      readonly type: 'sync';
      readonly from: NodeId;
      readonly wantsReply: boolean;
      readonly updates: readonly MemberUpdate[];
    }
  /** Carries membership updates and nothing else. */
  | { readonly type: 'gossip'; readonly from: NodeId; readonly updates: readonly MemberUpdate[] };

const ranks: Readonly<Record<MemberState, number>> = { alive: 0, suspect: 1, dead: 2, left: 3 };

/** Maximum length of an address, in characters. */
export const addressCharactersMax = 255;

/** Largest incarnation: far above any Unix timestamp in milliseconds, and far below the limit of safe integers. */
export const incarnationMax = 2 ** 48;

const addressPattern = /^[!-~]{1,255}$/;

/**
 * Returns whether a string is a valid address.
 *
 * @param text - Any value.
 */
export function isMemberAddress(text: unknown): text is string {
  return typeof text === 'string' && addressPattern.test(text);
}

/**
 * Returns whether an update overrides the known state. A higher incarnation always wins. Within the same incarnation,
 * the state that comes later in the order alive, suspect, dead, left wins (SWIM §4.2). So the resulting state does not
 * depend on the order of the updates. Unlike in the paper, a dead member can return with a higher incarnation.
 *
 * @param update - The update.
 * @param known - The known state.
 */
export function overrides(
  update: Pick<MemberUpdate, 'incarnation' | 'state'>,
  known: Pick<MemberUpdate, 'incarnation' | 'state'>,
): boolean {
  if (update.incarnation !== known.incarnation) return update.incarnation > known.incarnation;
  return ranks[update.state] > ranks[known.state];
}
