/** Events of a transport: plain data for logs and metrics, without timestamps. */
import type { DisconnectCode, HelloRefusal, Lane, NodeId } from '@synod/core';
import type { CallbackEvent, ListenerEvent } from '../sockets/events.js';

/**
 * Why a payload was dropped.
 *
 * - `not-connected`: no connection to that node is up, or the node is not a peer.
 * - `lane-full`: the lane's queue is full, because the peer receives more slowly than this node sends.
 */
export type DropReason = 'not-connected' | 'lane-full';

/** An event of a transport. Texts are meant for people and contain no control characters. */
export type TransportEvent =
  /** The transport has started listening. */
  | { readonly type: 'listening'; readonly host: string; readonly port: number }
  /** The transport is trying to connect to a peer. */
  | { readonly type: 'connecting'; readonly peer: NodeId; readonly address: string }
  /** A connection attempt failed or a connection was lost. The next attempt starts in `delayMs` milliseconds. */
  | {
      readonly type: 'retrying';
      readonly peer: NodeId;
      readonly reason: string;
      readonly code?: DisconnectCode | undefined;
      readonly delayMs: number;
    }
  /** A connection is up. `dialed` tells whether this node opened it; `version` is the negotiated protocol version. */
  | {
      readonly type: 'up';
      readonly peer: NodeId;
      readonly dialed: boolean;
      readonly remote: string;
      readonly version: number;
    }
  /** An established connection ended. */
  | {
      readonly type: 'down';
      readonly peer: NodeId;
      readonly reason: string;
      readonly code?: DisconnectCode | undefined;
    }
  /** A hello was refused, by a peer or by this node. `peer` is the other node, or the id that it claims. */
  | {
      readonly type: 'refused';
      readonly by: 'us' | 'peer';
      readonly peer: NodeId | undefined;
      readonly remote: string;
      readonly refusal: HelloRefusal;
    }
  | ListenerEvent
  | CallbackEvent
  /** A peer sent bytes that could not be decoded or that violate the protocol; its connection was closed. */
  | { readonly type: 'damaged'; readonly peer: NodeId; readonly reason: string }
  /**
   * Payloads are being dropped. Consecutive drops on the same lane and for the same reason cause only one event; the
   * statistics hold the exact counts.
   */
  | { readonly type: 'dropped'; readonly peer: NodeId; readonly lane: Lane; readonly reason: DropReason };
