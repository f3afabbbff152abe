/** Sessions: leases that are renewed in the background, and whose signal is aborted before the store can expire them. */
import { InvalidArgumentError } from '@synod/core';
import { describeThrown, describeValue, onAbort, parseInteger } from '@synod/core/toolkit';
import { backoffMs, type CallOptions, Scope, waitAtMost } from '../cancellation.js';
import type { Connection } from '../connection/connection.js';
import { EtcdError, hasCode } from '../errors.js';

/** Options of a session, and of what is built on one. */
export interface SessionOptions extends CallOptions {
  /**
   * Time to live in milliseconds: how long the store waits for a silent process before it deletes its keys. It is rounded
   * up to whole seconds, and to the store's minimum, usually 2 seconds. The session survives an outage of 65% of this
   * time. Default 10,000.
   */
  readonly ttlMs?: number | undefined;
}

/** Ties keys to the life of this process. It is an etcd lease that the client renews. */
export interface Session extends AsyncDisposable {
  /** The id of the lease. */
  readonly id: bigint;
  /**
   * Aborted when the session is closed or lost, with an `EtcdError` as the reason. If the store cannot be reached, this
   * happens before the store can expire the session. A lost session never comes back.
   */
  readonly signal: AbortSignal;
  /** Whether the session is still valid. It reads the clock, so it is right even just after the event loop was blocked. */
  readonly isAlive: boolean;
  /** Ends the session and deletes its keys. Never rejects: if the store is unreachable, they expire. `await using` calls it. */
  close(): Promise<void>;
}

/** Shares of the TTL, counted from when the last confirmed renewal was sent. The store counts from a later moment. */
const renewAt = 0.25;
const giveUpAt = 0.9;

/** Checks the option `ttlMs`, and returns it or its default. */
export function parseTtl(ttlMs: unknown = 10_000): number {
  return parseInteger(ttlMs, 'ttlMs', 1000, 2_000_000_000);
}

/** Checks the option `session`, and returns the id of its lease. */
export function leaseOf(session: Session): bigint {
  if (typeof session?.id === 'bigint') return session.id;
  throw new InvalidArgumentError(
    `session is ${describeValue(session)}: it must be the result of await client.session()`,
  );
}

/**
 * Starts a session.
 *
 * @param subject - What it is for, in messages, such as `the lock "jobs"`.
 */
export async function openLease(
  connection: Connection,
  subject: string,
  options: SessionOptions,
): Promise<Lease> {
  const TTL = Math.ceil(parseTtl(options.ttlMs) / 1000);
  const scope = new Scope(options.signal, connection.closing);
  let sentAtMs = 0;
  const onAttempt = () => {
    sentAtMs = performance.now();
  };
  try {
    // The store chooses the id, so a repeated request only leaves a lease without keys, which expires.
    const policy = { isRepeatable: true, signal: scope.signal, timeoutMs: options.timeoutMs, onAttempt };
    const granted = await connection.call('LeaseGrant', { TTL }, policy);
    return new Lease(connection, subject, granted.ID, granted.TTL * 1000, sentAtMs);
  } finally {
    scope.end();
  }
}

/** The implementation of {@link Session}. */
export class Lease implements Session {
  readonly id: bigint;
  readonly signal: AbortSignal;
  /** Whether closing the client revokes the lease at once. If not, its owner closes it when its work has ended. */
  closesWithClient = true;
  readonly #connection: Connection;
  readonly #subject: string;
  readonly #ttlMs: number;
  readonly #scope: Scope;
  readonly #stopListening: () => void;
  #confirmedAtMs: number;
  #closed: Promise<void> | undefined;

  constructor(connection: Connection, subject: string, id: bigint, ttlMs: number, sentAtMs: number) {
    this.id = id;
    this.#connection = connection;
    this.#subject = subject;
    this.#ttlMs = ttlMs;
    this.#confirmedAtMs = sentAtMs;
    this.#scope = new Scope(connection.closing);
    this.signal = this.#scope.signal;
    this.#stopListening = onAbort(connection.closing, () => this.closesWithClient && void this.close());
    void this.#renew();
  }

  get isAlive(): boolean {
    if (this.#msUntil(giveUpAt) <= 0) this.lose('it was not renewed in time');
    return !this.signal.aborted;
  }

  /** Aborts the signal. The lease is not revoked, so that the owner has the rest of the TTL to stop. */
  lose(reason: unknown): void {
    if (this.signal.aborted) return;
    this.#stopListening();
    this.#scope.end(new EtcdError('SESSION_LOST', `${this.#subject} is lost: ${describeThrown(reason)}`));
  }

  close(): Promise<void> {
    this.#stopListening();
    this.#scope.end(new EtcdError('CLOSED', `${this.#subject} has been released`));
    this.#closed ??= this.#connection.delayClose(this.#revoke());
    return this.#closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Each wait in this loop ends by the time to give up, so no other timer is needed. */
  async #renew(): Promise<void> {
    const { signal } = this;
    let sentAtMs = 0;
    const onAttempt = () => {
      sentAtMs = performance.now();
    };
    for (let pauseMs = this.#msUntil(renewAt); ; ) {
      await waitAtMost(Math.min(pauseMs, this.#msUntil(giveUpAt)), signal);
      if (!this.isAlive) return;
      try {
        const policy = {
          isRepeatable: true,
          signal,
          timeoutMs: Math.ceil(this.#msUntil(giveUpAt)),
          onAttempt,
        };
        const { TTL } = await this.#connection.call('LeaseKeepAlive', { ID: this.id }, policy);
        if (TTL <= 0) this.lose('its lease has expired or was revoked');
        else if (this.isAlive) this.#confirmedAtMs = sentAtMs;
        pauseMs = this.#msUntil(renewAt);
      } catch (error) {
        if (hasCode(error, 'TIMED_OUT') || hasCode(error, 'SESSION_LOST')) this.lose(error);
        pauseMs = backoffMs(5);
      }
    }
  }

  async #revoke(): Promise<void> {
    const { timeoutMs, warn } = this.#connection.settings;
    try {
      const policy = { isRepeatable: true, timeoutMs: Math.min(timeoutMs, this.#ttlMs) };
      await this.#connection.call('LeaseRevoke', { ID: this.id }, policy);
    } catch (error) {
      if (!hasCode(error, 'SESSION_LOST') && !hasCode(error, 'CLOSED'))
        warn(`${this.#subject} could not be released, and expires by itself`, error);
    }
  }

  #msUntil(share: number): number {
    return this.#confirmedAtMs + share * this.#ttlMs - performance.now();
  }
}
