/**
 * Manages the established connection to one peer, and any new connection that may replace it. On the connecting side,
 * it also schedules the connection attempts.
 */
import type { Socket } from 'node:net';
import {
  type DisconnectCode,
  type HelloRefusal,
  type Lane,
  type NodeId,
  type PeerHello,
  SynodError,
} from '@synod/core';
import { onAbort } from '@synod/core/toolkit';
import { definiteFailure, notStartedFailure } from '../../calls/exchange-error.js';
import type { Failure } from '../../calls/exchange-items.js';
import { Backoff, delayAfterRefusal } from '../../sockets/backoff.js';
import type { DropReason } from '../events.js';
import type { TransportSettings } from '../options.js';
import type { PeerStats } from '../transport-stats.js';
import type { Connection } from './connection.js';

/** The interface between a link and its transport. */
export interface PeerLinkOwner {
  /** Opens a connection to the link's peer. */
  dial(link: PeerLink, address: string): Connection;
  /** Returns when the certificate of a socket's other end expires, if it has one. */
  expiryMsOf(tcp: Socket): number | undefined;
  /** Decides whether to admit the peer. */
  admit(hello: PeerHello): Promise<HelloRefusal | undefined>;
}

interface WaitingHello {
  readonly connection: Connection;
  readonly hello: PeerHello;
  resolve(refusal: HelloRefusal | undefined): void;
  reject(error: unknown): void;
}

/** One configured peer. */
export class PeerLink {
  /** The peer. */
  readonly peer: NodeId;
  /** Whether this node opens the connection. Of two nodes, the one with the smaller id does. */
  readonly dials: boolean;
  /** The connection that is up. */
  connection: Connection | undefined;
  /** Why the latest connection or attempt ended; `undefined` while a connection is up and before the first attempt. */
  lastFailure: string | undefined;
  /** The open calls of `waitForPeer`. */
  readonly #waits = new Set<(failure: Failure | undefined) => void>();
  readonly #settings: TransportSettings;
  readonly #owner: PeerLinkOwner;
  readonly #backoff: Backoff;
  readonly #jitter: () => number;
  readonly #dropping: Record<Lane, DropReason | undefined> = {
    protocol: undefined,
    log: undefined,
    request: undefined,
    snapshot: undefined,
  };
  #address: string;
  #upSinceMs = 0;
  #certificateExpiresAtMs: number | undefined;
  #pending: Connection | undefined;
  #isAdmissionPending = false;
  /**
   * The latest hello (first handshake message) that waits to be passed to `#owner.admit`. A newer hello can simply
   * overwrite it, because the connection of the older hello is closed and needs no answer.
   */
  #waiting: WaitingHello | undefined;
  #cancelRetry: (() => void) | undefined;
  #stopped = true;

  /**
   * @param address - The address on which the peer listens.
   * @param settings - Limits, clock and randomness.
   * @param owner - The transport.
   */
  constructor(peer: NodeId, address: string, settings: TransportSettings, owner: PeerLinkOwner) {
    this.peer = peer;
    this.dials = settings.id < peer;
    this.#address = address;
    this.#settings = settings;
    this.#owner = owner;
    const jitter = settings.random.fork(`reconnect ${settings.id} ${peer}`);
    const { baseMs, delayMsMax } = settings.reconnect;
    this.#jitter = () => jitter.float();
    this.#backoff = new Backoff(baseMs, delayMsMax, this.#jitter);
  }

  /** Returns the current state of the peer. */
  stats(): PeerStats {
    const connection = this.connection;
    return {
      peer: this.peer,
      connected: connection !== undefined,
      lastFailure: this.lastFailure,
      certificateExpiresAtMs: this.#certificateExpiresAtMs,
      queuedBytes: {
        protocol: connection?.outbox.queuedBytes('protocol') ?? 0,
        log: connection?.outbox.queuedBytes('log') ?? 0,
        request: connection?.outbox.queuedBytes('request') ?? 0,
        snapshot: connection?.outbox.queuedBytes('snapshot') ?? 0,
      },
      socketBytes: connection?.socketBytes ?? 0,
      socketBytesRead: connection?.socketBytesRead ?? 0,
    };
  }

  /** Waits until {@link endWaits} is called, the time is over, or the signal is aborted. */
  wait(timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { peer } = this;
    return new Promise((resolve, reject) => {
      const settle = (failure: Failure | undefined, cause?: unknown): void => {
        this.#waits.delete(settle);
        stopTimer();
        stopListening();
        if (failure === undefined) resolve();
        else reject(new SynodError({ ...failure, cause }));
      };
      const cancel = (): void =>
        settle(definiteFailure('ABORTED', `the wait for ${peer} was aborted`), signal?.reason);
      const stopTimer = this.#settings.clock.after(timeoutMs, () => {
        // Here `#stopped` means "not started yet": a shutdown or the peer's removal would have ended this wait.
        if (this.#stopped) return settle(notStartedFailure('TIMED_OUT', this.#settings.id));
        const reason =
          this.lastFailure ??
          (this.dials ? 'no answer' : `${peer} opens the connection, as it has the smaller id`);
        const message = `not connected to ${peer} after ${timeoutMs} ms (${reason}): check that it runs, with the same peers, cluster and token`;
        settle(definiteFailure('TIMED_OUT', message));
      });
      const stopListening = onAbort(signal, cancel);
      this.#waits.add(settle);
      if (signal?.aborted) cancel();
    });
  }

  /** Ends all waits: with a failure if the peer will not connect, without one if it has connected. */
  endWaits(failure?: Failure): void {
    for (const settle of this.#waits) settle(failure);
  }

  /** Starts connecting, if this node is the one that connects. */
  start(): void {
    this.#stopped = false;
    if (this.dials) this.#dial();
  }

  /**
   * Closes all connections to the peer and stops connecting.
   *
   * @param reason - Why.
   */
  stop(reason: string, mode: 'closing' | 'removed' = 'closing'): void {
    this.#stopped = true;
    this.#cancelRetry?.();
    this.#pending?.end(reason, mode);
    this.connection?.flush();
    this.connection?.end(reason, mode);
  }

  /**
   * Changes the address of the peer. If the address differs and this node is the one that connects, it reconnects.
   *
   * @param address - The new address.
   */
  redirect(address: string): void {
    if (address === this.#address) return;
    this.#address = address;
    if (!this.dials || this.#stopped) return;
    this.#backoff.reset();
    const connection = this.connection ?? this.#pending;
    if (connection !== undefined) {
      connection.end(`the address of ${this.peer} changed to ${address}`, 'goingAway');
      return;
    }
    this.#cancelRetry?.();
    this.#dial();
  }

  /**
   * Asks the owner whether to accept the peer, once any earlier such request has been answered. If an older connection
   * is still in its handshake, closes it: the new hello shows that the peer has given up on that connection.
   *
   * @param connection - The connection that received the hello.
   */
  admit(connection: Connection, hello: PeerHello): Promise<HelloRefusal | undefined> {
    if (this.#pending !== connection) {
      const earlier = this.#pending;
      this.#pending = connection;
      earlier?.end('the peer sent a hello on a newer connection', 'cut');
    }
    return new Promise((resolve, reject) => {
      this.#waiting = { connection, hello, resolve, reject };
      if (!this.#isAdmissionPending) void this.#requestNextAdmission();
    });
  }

  /**
   * Makes a new connection the current one and closes the previous one.
   *
   * @param connection - The new one.
   * @returns `false` if the new connection has ended in the meantime. This can happen because closing the previous
   * connection runs handlers, which may stop this link or the transport.
   */
  adopt(connection: Connection): boolean {
    this.#pending = connection;
    this.connection?.end('replaced by a newer connection from this peer', 'replaced');
    if (connection.ended) return false;
    this.#pending = undefined;
    this.connection = connection;
    this.#upSinceMs = this.#settings.clock.now();
    this.lastFailure = undefined;
    this.#certificateExpiresAtMs = connection.tcp && this.#owner.expiryMsOf(connection.tcp);
    return true;
  }

  /**
   * Removes a connection that ended.
   *
   * @returns Whether it was the peer's established connection.
   */
  release(connection: Connection): boolean {
    if (this.#pending === connection) this.#pending = undefined;
    if (this.connection !== connection) return false;
    this.connection = undefined;
    this.#certificateExpiresAtMs = undefined;
    const { clock, reconnect } = this.#settings;
    if (clock.now() - this.#upSinceMs >= reconnect.delayMsMax) this.#backoff.reset();
    return true;
  }

  /**
   * Schedules the next connection attempt, if this node is the one that connects and no connection is up or being
   * opened.
   *
   * @param reason - Why there is no connection.
   * @param refused - Whether the connection was refused.
   */
  retry(reason: string, refused: boolean, code: DisconnectCode | undefined): void {
    if (this.connection === undefined) this.lastFailure = reason;
    if (!this.dials || this.#stopped || this.#hasConnection) return;
    const delayMs = refused
      ? delayAfterRefusal(this.#settings.reconnect.delayMsMax, this.#jitter)
      : this.#backoff.afterFailure();
    this.#cancelRetry = this.#settings.clock.after(delayMs, () => this.#dial());
    this.#settings.onEvent({ type: 'retrying', peer: this.peer, reason, code, delayMs });
  }

  /** May set `lastFailure` after this node refused an unverified incoming connection that claimed to be this peer. */
  noteRefused(remote: string, { reason }: HelloRefusal): void {
    if (this.dials || this.connection !== undefined) return;
    this.lastFailure = `refused a connection from ${remote}: ${reason}`;
  }

  /**
   * Records the outcome of a send: why the payload was dropped, or `undefined` if it was queued. Consecutive drops on
   * one lane for the same reason emit only one event.
   */
  recordDrop(lane: Lane, reason: DropReason | undefined): void {
    if (this.#dropping[lane] === reason) return;
    this.#dropping[lane] = reason;
    if (reason === undefined) return;
    // No listener may run within `send`: if it sent too, it could overwrite the buffer that the caller still uses.
    queueMicrotask(() => this.#settings.onEvent({ type: 'dropped', peer: this.peer, lane, reason }));
  }

  get #hasConnection(): boolean {
    return this.connection !== undefined || this.#pending !== undefined;
  }

  #dial(): void {
    if (this.#stopped || this.#hasConnection) return;
    this.#pending = this.#owner.dial(this, this.#address);
    this.#settings.onEvent({ type: 'connecting', peer: this.peer, address: this.#address });
  }

  /** Requests the next admission. There is one request at a time, so the handler's calls for one peer never overlap. */
  async #requestNextAdmission(): Promise<void> {
    const next = this.#waiting;
    this.#waiting = undefined;
    if (next === undefined || next.connection.ended) return;
    this.#isAdmissionPending = true;
    try {
      next.resolve(await this.#owner.admit(next.hello));
    } catch (error) {
      next.reject(error);
    }
    this.#isAdmissionPending = false;
    void this.#requestNextAdmission();
  }
}
