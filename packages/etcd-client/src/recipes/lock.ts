/**
 * Locks and semaphores, with the keys of etcd's Go package `concurrency`: each contender creates `NAME/LEASE`, and the keys
 * with the lowest create revisions hold the lock.
 *
 * Each attempt has a lease of its own, and a release revokes it. So tasks of one client exclude each other, and a delayed
 * copy of a request can neither create the key again nor delete that of a later attempt.
 */
import { describeValue, parseInteger, parseString } from '@synod/core/toolkit';
import { parseOptions, Scope, waitAtMost } from '../cancellation.js';
import type { Connection } from '../connection/connection.js';
import { abortError, hasCode, isTransient } from '../errors.js';
import { Prefix, revisionOf, type Stored } from '../keys/ranges.js';
import { type Condition, revisionIs } from '../keys/transaction.js';
import { untilDeleted, watchRange } from '../keys/watch.js';
import { type Lease, openLease, parseTtl, type SessionOptions } from './session.js';

/** Options of a lock. `signal` and `timeoutMs` apply to the wait, not to the lock once it is held. */
export interface LockOptions extends SessionOptions {
  /** Maximum time to wait in milliseconds. Default: no limit, while the store is reachable. */
  readonly timeoutMs?: number | undefined;
  /** Number of holders at a time. Above 1, the lock is a semaphore. All users of a name must give the same. Default 1. */
  readonly limit?: number | undefined;
  /** A text that others can read, such as the holder's address. `client.leader()` reports it. Default: empty. */
  readonly value?: string | undefined;
}

/** A lock that has been acquired. */
export interface Lock extends AsyncDisposable {
  /**
   * The fencing token. With a `limit` of 1, each holder has a larger one than all before. Send it with every write to
   * another system, and let that system refuse a token below the largest that it has seen.
   */
  readonly token: number;
  /**
   * Aborted when the lock is released or lost, with an `EtcdError` as the reason. If the store cannot be reached, this
   * happens before anybody else can get the lock, unless this process is paused.
   */
  readonly signal: AbortSignal;
  /** Whether the lock is still held. It reads the clock, so it is right even just after the event loop was blocked. */
  readonly isHeld: boolean;
  /** A condition for `when` that the store checks: the write is applied only if the lock is still held. */
  readonly guard: Condition;
  /** Releases the lock. Never rejects: if the store is unreachable, the lock expires. `await using` calls it. */
  release(): Promise<void>;
}

/** A checked request for a lock. */
export interface Claim {
  /** What it is in messages, such as `the lock "jobs"`. */
  readonly subject: string;
  readonly prefix: Prefix;
  readonly limit: number;
  readonly value: Uint8Array;
  readonly ttlMs: number;
}

/** A place in the queue of a lock. */
export interface Ticket {
  readonly lease: Lease;
  readonly key: Uint8Array;
  /** The create revision of the key. */
  readonly token: number;
}

const newestFirst = { sortTarget: 2, sortOrder: 2, keysOnly: true };
/** How long a failed attempt waits for the removal of its key before it reports its error. */
const withdrawMsMax = 1000;
const keyDeleted = 'its key was deleted, or its lease was revoked';

/** Checks the arguments of a lock or an election. */
export function parseClaim(kind: string, name: string, options: LockOptions): Claim {
  const {
    limit = 1,
    value = '',
    ttlMs,
  } = parseOptions(options, ['signal', 'timeoutMs', 'ttlMs', 'limit', 'value']);
  return {
    subject: `the ${kind} ${describeValue(name)}`,
    prefix: Prefix.ofName(name, `the name of the ${kind}`),
    limit: parseInteger(limit, 'limit', 1),
    value: Buffer.from(parseString(value, 'value')),
    ttlMs: parseTtl(ttlMs),
  };
}

/** Returns the lock of a ticket. `signal` must follow that of the lease. */
export function lockOf({ lease, key, token }: Ticket, signal = lease.signal): Lock {
  const release = () => lease.close();
  return {
    token,
    signal,
    guard: revisionIs(key, 'createRevision', token),
    get isHeld() {
      return lease.isAlive;
    },
    release,
    [Symbol.asyncDispose]: release,
  };
}

/** Joins the queue and waits for the lock. If `waits` is false and the lock is taken, leaves again and returns nothing. */
export async function acquire(
  connection: Connection,
  claim: Claim,
  options: LockOptions,
  waits: boolean,
): Promise<Ticket | undefined> {
  const caller = new Scope(options.signal).limit(options.timeoutMs, `${claim.subject} was not acquired`);
  let lease: Lease | undefined;
  let scope = caller;
  try {
    lease = await openLease(connection, claim.subject, {
      ttlMs: claim.ttlMs,
      signal: caller.signal,
      timeoutMs: options.timeoutMs,
    });
    scope = new Scope(caller.signal, lease.signal);
    const ticket = await enqueue(connection, claim, lease, scope.signal);
    for (;;) {
      try {
        const { ahead, revision } = await readAhead(connection, claim, ticket, scope.signal);
        if (!lease.isAlive) throw abortError(lease.signal);
        if (ahead.length < claim.limit) return ticket;
        if (!waits) break;
        await untilOneLeaves(connection, claim.prefix, ahead, revision, scope.signal);
      } catch (error) {
        // The place in the queue is kept as long as the lease lives.
        if (scope.signal.aborted || !(hasCode(error, 'COMPACTED') || (waits && isTransient(error))))
          throw error;
      }
    }
    await waitAtMost(Number.POSITIVE_INFINITY, caller.signal, lease.close());
    return undefined;
  } catch (error) {
    if (lease !== undefined) await waitAtMost(withdrawMsMax, undefined, lease.close());
    throw error;
  } finally {
    scope.end();
    caller.end();
  }
}

/** Creates the key, and watches it: renewals can succeed although the key or even the lease is gone (etcd#15247). */
async function enqueue(
  connection: Connection,
  { prefix, value }: Claim,
  lease: Lease,
  signal: AbortSignal,
): Promise<Ticket> {
  const key = prefix.keyOf(lease.id.toString(16));
  const request = {
    compare: [revisionIs(key, 'createRevision', 0).compare],
    success: [{ requestPut: { key, value, lease: lease.id } }],
    failure: [{ requestRange: { key, keysOnly: true } }],
  };
  const response = await connection.call('Txn', request, { isRepeatable: true, signal });
  const token = response.responses[0]?.responseRange?.kvs[0]?.createRevision ?? revisionOf(response);
  untilDeleted(connection, key, revisionOf(response), lease.signal).then(
    () => lease.lose(keyDeleted),
    (error: unknown) => lease.lose(error),
  );
  return { lease, key, token };
}

/**
 * Returns the nearest `limit` keys ahead of a ticket. The same transaction checks that the ticket's key still exists,
 * or a waiter whose lease has ended would get the lock (etcd#11456).
 */
async function readAhead(
  connection: Connection,
  { prefix, limit }: Claim,
  { lease, key, token }: Ticket,
  signal: AbortSignal,
) {
  const request = {
    compare: [revisionIs(key, 'createRevision', token).compare],
    success: [{ requestRange: { maxCreateRevision: token - 1, limit, ...newestFirst, ...prefix.range } }],
  };
  const response = await connection.call('Txn', request, { isRepeatable: true, signal });
  if (!response.succeeded) lease.lose(keyDeleted);
  // The response's `count` cannot be used, because it ignores the filter on revisions.
  return { ahead: response.responses[0]?.responseRange?.kvs ?? [], revision: revisionOf(response) };
}

/** Waits until one of some keys is deleted. A waiter for a plain lock watches one key, so a release wakes one waiter. */
async function untilOneLeaves(
  connection: Connection,
  prefix: Prefix,
  ahead: readonly Stored[],
  revision: number,
  signal: AbortSignal,
): Promise<void> {
  const names = new Set(ahead.map(({ key }) => prefix.nameOf(key)));
  const range = ahead.length === 1 && ahead[0] !== undefined ? { key: ahead[0].key } : prefix.range;
  const plan = { range, from: revision + 1, signal, onlyDeletes: true };
  for await (const { events } of watchRange(connection, plan, ({ kv }) => prefix.nameOf(kv.key)))
    if (events.some((name) => names.has(name))) return;
}
