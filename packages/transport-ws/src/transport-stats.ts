/** Counters of a transport. */
import type { Clock, HelloRefusal, HelloRefusalCode, Lane, NodeId } from '@synod/core';
import { type DropReason, type RejectReason, rejectReasons, type TransportEvent } from './events.js';
import { helloRefusalCodes } from './handshake/handshake-frames.js';

/** Counters since the transport was created, and its current state. */
export interface TransportStats {
  /** Frames of messages and calls written to sockets. Handshakes and pings are not counted. */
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
  /** Messages from peers that were not a complete frame or not a batch. Each of them closed its connection. */
  readonly framesDamaged: number;
  /** Payloads for which `send` returned `false`, by lane and reason. */
  readonly dropped: Readonly<Record<Lane, Readonly<Record<DropReason, number>>>>;
  /** Open connections that have not sent a valid hello yet. */
  readonly pendingHandshakes: number;
  /** Connections that this node refused, by reason. Contains every reason. */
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
}

/** Values that are not counted here, but collected when the statistics are read. */
type PresentState = Pick<
  TransportStats,
  'pendingHandshakes' | 'refusals' | 'callbackFailures' | 'certificateExpiresAtMs' | 'peers'
>;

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
  readonly dropped: Record<Lane, Record<DropReason, number>> = { protocol: noDrops(), snapshot: noDrops() };

  /** Returns a copy of the counters. */
  snapshot(): Omit<TransportStats, keyof PresentState> {
    return {
      ...this,
      dropped: { protocol: { ...this.dropped.protocol }, snapshot: { ...this.dropped.snapshot } },
    };
  }
}

function noDrops(): Record<DropReason, number> {
  return { 'not-connected': 0, 'lane-full': 0 };
}

/** Why a connection was refused: the code of the refused hello, or the reason for rejecting it before a hello. */
export type RefusalReason = HelloRefusalCode | RejectReason;

const eventIntervalMs = 1000;

/**
 * Counts rejected connections by reason. Events are limited so that a flood of connections does not cause a flood of
 * events: at most one per second for each reason, with the number of rejections since the previous event.
 */
export class Refusals {
  readonly #clock: Clock;
  readonly #onEvent: (event: TransportEvent) => void;
  readonly #counts = new Map<RefusalReason, number>(
    [...helloRefusalCodes, ...rejectReasons].map((reason) => [reason, 0]),
  );
  readonly #lastEvents = new Map<RefusalReason, { readonly atMs: number; readonly count: number }>();

  /** @param onEvent - Receives the events. */
  constructor(clock: Clock, onEvent: (event: TransportEvent) => void) {
    this.#clock = clock;
    this.#onEvent = onEvent;
  }

  /**
   * Counts a refusal that is reported elsewhere.
   *
   * @param reason - Why.
   */
  count(reason: RefusalReason): void {
    this.#counts.set(reason, (this.#counts.get(reason) ?? 0) + 1);
  }

  /**
   * Counts a rejected connection, and emits an event unless there was one with the same reason within the last second.
   *
   * @param reason - Why.
   * @param remote - Address of the client.
   */
  countRejected(reason: RejectReason, remote: string): void {
    this.count(reason);
    const last = this.#lastEvents.get(reason);
    const atMs = this.#clock.now();
    if (last !== undefined && atMs - last.atMs < eventIntervalMs) return;
    const count = this.#counts.get(reason) ?? 0;
    this.#lastEvents.set(reason, { atMs, count });
    this.#onEvent({ type: 'connectionRejected', reason, remote, times: count - (last?.count ?? 0) });
  }

  /** Returns the number of refusals for every reason. */
  snapshot(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts);
  }
}

/** Returns the refusal to send to a peer that was removed while its connection was being opened. */
export function removedDuringHandshake(peer: NodeId): HelloRefusal {
  return {
    code: 'UNKNOWN_NODE',
    reason: `${peer} was removed from the peers during the handshake: add it again`,
  };
}
