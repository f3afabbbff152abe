/** Counters of a transport. */
import type { HelloRefusalCode, Lane, NodeId } from '@synod/core';
import { helloRefusalCodes } from '@synod/core/toolkit';
import type { RejectReason } from '../sockets/events.js';
import type { DropReason } from './events.js';

/** Counters since the transport was created, and its current state. */
export interface TransportStats {
  /** Frames of messages and calls written to sockets. Handshakes, pings and flow control are not counted. */
  readonly framesSent: number;
  /** Complete frames received from peers. */
  readonly framesReceived: number;
  /** Messages in the sent frames. Without calls, `payloadsSent / framesSent` is the average batch size. */
  readonly payloadsSent: number;
  /** Payloads passed to the handler. */
  readonly payloadsReceived: number;
  /** Bytes of the sent frames, without WebSocket headers. */
  readonly bytesSent: number;
  /** Bytes of the frames received from peers. */
  readonly bytesReceived: number;
  /**
   * Payloads that had not completely left this process when their connection ended. Payloads that were lost in the
   * operating system or the network are not counted.
   */
  readonly payloadsLost: number;
  /** Frames from peers that could not be decoded or violated the protocol. Each of them closed its connection. */
  readonly framesDamaged: number;
  /** Payloads for which `send` returned `false`, by send queue (lane) and reason. */
  readonly dropped: Readonly<Record<Lane, Readonly<Record<DropReason, number>>>>;
  /** Open incoming connections that are not yet verified as coming from a peer. */
  readonly pendingHandshakes: number;
  /** Connections that this node refused, by reason. Reasons that never occurred are listed with 0. */
  readonly refusals: Readonly<Record<RefusalReason, number>>;
  /** Number of times that a peer refused this node. */
  readonly refusedByPeers: number;
  /** Number of times that a user-supplied function threw, rejected or returned an invalid value. */
  readonly callbackFailures: number;
  /**
   * Earliest expiry time of the certificates that this node presents, in milliseconds since 1970; `undefined` without
   * TLS.
   */
  readonly certificateExpiresAtMs: number | undefined;
  /** The configured peers. */
  readonly peers: readonly PeerStats[];
}

/** Current state of one peer. */
export interface PeerStats {
  /** The peer. */
  readonly peer: NodeId;
  /** Whether a connection is up. */
  readonly connected: boolean;
  /** Why the latest connection or connection attempt ended; `undefined` while a connection is up. */
  readonly lastFailure: string | undefined;
  /**
   * Expiry time of the peer's certificate on the open connection, in milliseconds since 1970; `undefined` if there is
   * no such certificate.
   */
  readonly certificateExpiresAtMs: number | undefined;
  /** Number of queued bytes, by lane. */
  readonly queuedBytes: Readonly<Record<Lane, number>>;
  /** Bytes buffered in the socket that the operating system has not accepted yet. */
  readonly socketBytes: number;
  /** Bytes that the open connection has received, including incomplete frames. */
  readonly socketBytesRead: number;
}

/** The counters. */
export class TransportCounters {
  framesSent = 0;
  framesReceived = 0;
  payloadsSent = 0;
  payloadsReceived = 0;
  bytesSent = 0;
  bytesReceived = 0;
  payloadsLost = 0;
  framesDamaged = 0;
  refusedByPeers = 0;
  readonly dropped: Record<Lane, Record<DropReason, number>> = {
    protocol: noDrops(),
    log: noDrops(),
    request: noDrops(),
    snapshot: noDrops(),
  };
  readonly refusals: Record<RefusalReason, number> = {
    ...(Object.fromEntries(helloRefusalCodes.map((code) => [code, 0])) as Record<HelloRefusalCode, number>),
    RATE_LIMITED_ADDRESS: 0,
    RATE_LIMITED: 0,
    CROWDED_OUT: 0,
    TIMED_OUT: 0,
    TLS_FAILED: 0,
    MALFORMED_HTTP: 0,
    NOT_WEBSOCKET: 0,
    ORIGIN: 0,
    TOO_MANY_BYTES: 0,
    MALFORMED_FRAME: 0,
  };
}

function noDrops(): Record<DropReason, number> {
  return { 'not-connected': 0, 'lane-full': 0 };
}

/** Why a connection was refused: the code of the refused hello, or the reason for rejecting it before a hello. */
export type RefusalReason = HelloRefusalCode | RejectReason;
