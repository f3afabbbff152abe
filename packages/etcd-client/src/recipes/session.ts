/** Sessions: leases that are renewed in the background, and whose signal is aborted before the store can expire them. */
import { InvalidArgumentError } from '@synod/core';
import { deferred, describeThrown, describeValue, onAbort, parseInteger } from '@synod/core/toolkit';
import { backoffMs, type CallOptions, Scope, waitAtMost } from '../cancellation.js';
import type { CallPolicy, Connection } from '../connection/connection.js';
import { proofMs, type Route } from '../connection/route.js';
import { waitForRelease } from '../connection/shutdown.js';
import { EtcdError, hasCode, isTransient } from '../errors.js';
import { revisionIs } from '../keys/transaction.js';
import { untilDeleted, type WatchPlan } from '../keys/watch.js';
import { type Grant, SpareLeases } from './spare-leases.js';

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
  /**
   * Ends the session and deletes its keys. Never rejects: if the store is unreachable, that happens when it is back. `await using` calls it.
   *
   * @param limits - At these limits the call resolves, and the rest continues in the background.
   */
  close(limits?: CallOptions): Promise<void>;
}

/** Shares of the TTL, counted from when the last confirmed renewal was sent. The store counts from a later moment. */
const renewAt = 0.25;
const giveUpAt = 0.9;
/** Most locks are released within this many milliseconds, and need no watch. */
const watchAfterMs = 50;
/**
 * How long a waiter for a lock delays the watch of its own key, in milliseconds, so that a short wait needs none. This is safe,
 * because a waiter checks that its key exists before it takes the lock.
 */
const shortWaitMs = 250;
/** Why a lease with a key is lost. */
export const keyDeleted = 'its key was deleted, or its lease was revoked';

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
  const askedMs = parseTtl(options.ttlMs);
  const TTL = Math.ceil(askedMs / 1000);
  const scope = new Scope(options.signal, connection.closing);
  let sentAtMs = 0;
  const onAttempt = () => {
    sentAtMs = performance.now();
  };
  try {
    // The store chooses the id, so a repeated request only leaves a lease without keys, which expires.
    const policy = { isRepeatable: true, signal: scope.signal, timeoutMs: options.timeoutMs, onAttempt };
    const granted = await connection.call('LeaseGrant', { TTL }, policy);
    const ttlMs = granted.TTL * 1000;
    const renewalAtMs = sentAtMs + renewAt * ttlMs;
    const epoch = connection.epochs.ended;
    return new Lease(connection, subject, { id: granted.ID, askedMs, ttlMs, sentAtMs, renewalAtMs, epoch });
  } finally {
    scope.end();
  }
}

/** The implementation of {@link Session}. */
export class Lease implements Session {
  readonly id: bigint;
  readonly signal: AbortSignal;
  /** Whether renewals continue after a loss, as the store may not have expired the lease. The owner must then close it. */
  outlivesLoss = false;
  /**
   * The only key of the lease, with its create revision. Set it only if no delayed copy of a request can create the key
   * again. `close` may then delete the key and keep the lease for another lock.
   */
  onlyKey: { readonly key: Uint8Array; readonly token: number } | undefined;
  readonly #connection: Connection;
  readonly #grant: Grant;
  #subject: string;
  readonly #ttlMs: number;
  /** Tells the owner to stop. */
  readonly #scope: Scope;
  /** Can last longer than {@link Lease.signal}, so that nobody else gets a lock while its owner stops. */
  readonly #renewal: Scope;
  /** Ends what closing the client does with this lease. */
  #detach: () => void;
  #confirmedAtMs: number;
  /** Why the first renewal since the last confirmed one has failed. */
  #problem: unknown;
  #isLost = false;
  readonly #held = deferred();
  #closed: Promise<void> | undefined;

  constructor(connection: Connection, subject: string, grant: Grant) {
    const { id, ttlMs, sentAtMs, epoch } = grant;
    const { begun, workEnded, ended } = connection.shutdown;
    this.id = id;
    this.#connection = connection;
    this.#grant = grant;
    this.#subject = subject;
    this.#ttlMs = ttlMs;
    this.#confirmedAtMs = sentAtMs;
    this.#scope = new Scope(begun);
    this.#renewal = new Scope(ended);
    this.signal = this.#scope.signal;
    this.#detach = onAbort(workEnded, () => void this.close());
    // A restored store may have the lease, but not the keys that were attached to it, or keys that were released.
    onAbort(
      this.#renewal.signal,
      onAbort(epoch, () => this.lose(epoch.reason)),
    );
    void this.#renewRegularly();
  }

  get isAlive(): boolean {
    if (this.#msUntil(giveUpAt) <= 0) this.lose(this.#problem ?? 'it was not renewed in time');
    return !this.signal.aborted;
  }

  /** Whether the lease has not been renewed in time, as after an outage or a pause of this process. */
  get isOverdue(): boolean {
    return this.#msUntil(giveUpAt) <= 0;
  }

  /** Whether somebody else may have had the lock before its owner released it. The signal may only say `CLOSED`. */
  get wasLost(): boolean {
    return (!this.isAlive && this.#isLost) || (this.#closed === undefined && this.#msUntil(giveUpAt) <= 0);
  }

  /**
   * Loses the lease when a key that existed at a revision is deleted. Renewals can succeed although the key or even the lease
   * is gone (etcd#15247). An owner that deletes the key itself passes a `signal`, and aborts it before.
   */
  async followKey(
    key: Uint8Array,
    revision: number,
    options: Pick<WatchPlan, 'metadata'> & Pick<CallOptions, 'signal'> & { readonly isWaiter?: boolean } = {},
  ): Promise<void> {
    const { metadata, isWaiter, signal = this.#renewal.signal } = options;
    if (isWaiter) await waitAtMost(shortWaitMs, signal, this.#held.promise);
    await waitAtMost(watchAfterMs, signal);
    if (signal.aborted) return;
    const reason = await untilDeleted(this.#connection, key, revision, signal, metadata).then(
      () => keyDeleted,
      (error: unknown) => error,
    );
    if (!signal.aborted) this.lose(reason);
  }

  /** Waits until the lease is lost or closed, and briefly for its revocation. Also returns when `signal` is aborted. */
  async untilEnded(signal: AbortSignal): Promise<void> {
    const ended = deferred();
    const stopListening = onAbort(this.signal, ended.resolve);
    if (!this.signal.aborted) await waitAtMost(Number.POSITIVE_INFINITY, signal, ended.promise);
    stopListening();
    if (this.#closed !== undefined) await waitAtMost(watchAfterMs, signal, this.#closed);
  }

  /** Leaves the revocation to the owner of a lock, which `subject` names from now on. Closing the client then waits for it. */
  hold(subject: string): void {
    this.#subject = subject;
    this.#held.resolve();
    this.#detach();
    this.#detach = this.#connection.shutdown.waitFor(this.#subject, { isRunning: false });
  }

  /** Aborts the signal, and warns. The lease is not revoked, so that the owner has at least the rest of the TTL to stop. */
  lose(reason: unknown): void {
    if (this.#isLost || this.#renewal.signal.aborted) return;
    this.#isLost = true;
    const subject = `${this.#subject} (lease ${this.id.toString(16)}) is lost`;
    this.#connection.settings.jobFailed(subject, reason);
    if (!this.outlivesLoss) this.#stopRenewing();
    this.#scope.end(new EtcdError('SESSION_LOST', `${subject}: ${describeThrown(reason)}`));
  }

  close(limits?: CallOptions): Promise<void> {
    // After a blocked event loop, no timer has noticed the loss yet.
    this.#isLost = this.wasLost;
    this.#stopRenewing();
    this.#scope.end(new EtcdError('CLOSED', `${this.#subject} has been released`));
    this.#closed ??= this.#connection.shutdown.waitForCleanUp(this.#release());
    return waitForRelease(this.#closed, limits);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #stopRenewing(): void {
    this.#detach();
    this.#renewal.end();
  }

  async #renewRegularly(): Promise<void> {
    const { signal } = this.#renewal;
    for (let pauseMs = this.#msUntil(renewAt); ; pauseMs = Math.max(this.#msUntil(renewAt), backoffMs(4))) {
      await waitAtMost(Math.min(pauseMs, this.#msLeft()), signal);
      // Reading the property checks the time.
      if (!this.isAlive && signal.aborted) return;
      // A late timer of a call is extended, but the owner must learn of a loss at once.
      const giveUp = setTimeout(() => this.isAlive, this.#msLeft());
      try {
        if (!(await this.#renew(signal))) return this.lose('its lease has expired or was revoked');
      } catch (error) {
        if (signal.aborted) return;
        if (hasCode(error, 'SESSION_LOST')) return this.lose(error);
        this.#problem ??= error;
      } finally {
        clearTimeout(giveUp);
      }
    }
  }

  /**
   * Renews the lease, and returns false if it no longer exists. The renewal counts only with a proof from the same server
   * in the same term: then every later leader starts to count the TTL after the renewal was sent.
   */
  async #renew(signal: AbortSignal): Promise<boolean> {
    const attempts: { readonly route: Route; readonly sentAtMs: number }[] = [];
    const onAttempt = (route: Route) => void attempts.unshift({ route, sentAtMs: performance.now() });
    const policy = {
      isRepeatable: true,
      isUrgent: true,
      signal,
      timeoutMs: Math.ceil(this.#msLeft()),
      onAttempt,
    };
    const { TTL, header } = await this.#connection.call('LeaseKeepAlive', { ID: this.id }, policy);
    if (TTL <= 0 || attempts[0] === undefined) return false;
    // When `etcd grpc-proxy` cannot renew a lease, it answers with the remaining time instead of an error.
    const usedMs = Math.max(0, this.#ttlMs - TTL * 1000);
    const { route, sentAtMs } = attempts[0];
    // A proof that arrives after the wait below still counts.
    const confirming = route.prove().then(({ raftTerm: term }) => {
      if (term === 0 || term === (header?.raftTerm || term)) this.#confirm(sentAtMs - usedMs);
      return true;
    });
    const patienceMs = Math.min(Math.max(proofMs.retry, this.#ttlMs / 10, route.patienceMs), proofMs.limit);
    const patience = new Scope(signal).limitCall(
      Math.min(patienceMs, this.#msLeft()),
      'no proof has arrived',
    );
    const isProven = await waitAtMost(Infinity, patience.signal, confirming).finally(() => patience.end());
    if (isProven || signal.aborted) return true;
    this.#problem ??= `${route.channel.name} answers, but makes no progress`;
    this.#connection.leave(route);
    return true;
  }

  #confirm(sentAtMs: number): void {
    if (this.#msUntil(giveUpAt) <= 0) this.lose('it was not renewed in time');
    this.#confirmedAtMs = Math.max(this.#confirmedAtMs, sentAtMs);
    this.#problem = undefined;
  }

  /** Frees the keys of the lease. Resolves after the first attempt. */
  async #release(): Promise<void> {
    const spares = SpareLeases.of(this.#connection);
    if (this.onlyKey === undefined || this.#isLost || !spares.noteRelease(this.#grant))
      return await this.#revoke();
    const { key, token } = this.onlyKey;
    // The next lock can have the same key. The comparison keeps a delayed copy of this request from deleting it.
    const compare = [revisionIs(key, 'createRevision', token).compare];
    const request = { compare, success: [{ requestDeleteRange: { key } }] };
    try {
      const { succeeded } = await this.#connection.call('Txn', request, this.#releasePolicy);
      if (succeeded && spares.keep(this.#grant)) return;
    } catch (error) {
      if (isTransient(error)) return this.#releaseFailed(error, true);
    }
    await this.#revoke();
  }

  async #revoke(isFirst = true): Promise<void> {
    await this.#connection
      .call('LeaseRevoke', { ID: this.id }, this.#releasePolicy)
      .catch((error: unknown) => this.#releaseFailed(error, isFirst));
  }

  get #releasePolicy(): CallPolicy {
    return { isRepeatable: true, timeoutMs: Math.min(this.#connection.settings.timeoutMs, this.#ttlMs) };
  }

  /** Revokes the lease when the store is back, so that no successor waits for the TTL. */
  #releaseFailed(error: unknown, isFirst: boolean): void {
    if (hasCode(error, 'SESSION_LOST') || hasCode(error, 'CLOSED')) return;
    if (isFirst) this.#connection.settings.warn(`${this.#subject} could not be released yet`, error);
    if (isTransient(error)) void this.#connection.untilWorking().then(() => this.#revoke(false));
  }

  /** Returns the time until the owner must be told of a loss. After that, it only limits each renewal. */
  #msLeft(): number {
    return this.#isLost ? this.#ttlMs : Math.max(1, this.#msUntil(giveUpAt));
  }

  #msUntil(share: number): number {
    return this.#confirmedAtMs + share * this.#ttlMs - performance.now();
  }
}
