/**
 * Leases whose lock was released, kept briefly for the client's next lock. That lock then needs two replicated writes
 * (put, delete) instead of three (grant, put, revoke). A spare lease has no keys and is not renewed, and only one lock
 * attempt uses it at a time.
 */
import { onAbort } from '@synod/core/toolkit';
import { waitAtMost } from '../cancellation.js';
import type { Connection } from '../connection/connection.js';
import { perConnection } from '../connection/per-connection.js';

/** A lease as the store has granted it. */
export interface Grant {
  readonly id: bigint;
  /** The time to live that was asked for, and the one that was granted, in milliseconds. */
  readonly askedMs: number;
  readonly ttlMs: number;
  /** When the request was sent, on the clock of `performance.now()`. */
  readonly sentAtMs: number;
  /** When the first renewal is due, on the same clock. */
  readonly renewalAtMs: number;
  /** Aborted when the store is restored or replaced. */
  readonly epoch: AbortSignal;
}

interface Spare {
  readonly grant: Grant;
  /** Revokes the lease, unless a lock has taken it. */
  readonly timer: NodeJS.Timeout;
}

/** Longest time after its grant for which a lease is used again, in milliseconds. */
const reuseMsMax = 2500;
/** Maximum number of spare leases. Further leases are revoked when their lock is released. */
const sparesMax = 32;
/**
 * How long a closing client waits for the revocation of a spare, in milliseconds. It is shorter than the wait after
 * which `client.close()` warns about unconfirmed releases, so spares do not cause that warning.
 */
const closeWaitMs = 400;

/** The spare leases of one client. */
export class SpareLeases {
  readonly #connection: Connection;
  readonly #spares = new Set<Spare>();
  #releasedAtMs = Number.NEGATIVE_INFINITY;

  private constructor(connection: Connection) {
    this.#connection = connection;
    onAbort(connection.closing, () => {
      for (const spare of this.#spares) this.#revoke(spare);
    });
  }

  static readonly of = perConnection((connection) => new SpareLeases(connection));

  /**
   * Records the release of a lock, and returns whether its lease is worth keeping. A spare that is never reused costs
   * an extra write to revoke. So a lease is kept only if the previous release was less than `reuseMsMax` ago, and more
   * than half of the lease's reuse period remains.
   */
  noteRelease(grant: Grant): boolean {
    const nowMs = performance.now();
    const isConsecutive = nowMs - this.#releasedAtMs < reuseMsMax;
    this.#releasedAtMs = nowMs;
    const isFresh = nowMs - grant.sentAtMs < reusableUntil(grant) - nowMs;
    return isConsecutive && isFresh && this.#hasPlace;
  }

  /** Keeps a lease that has no keys. Returns false if the caller must revoke it instead. */
  keep(grant: Grant): boolean {
    if (!this.#hasPlace) return false;
    const leftMs = Math.max(0, reusableUntil(grant) - performance.now());
    const timer = setTimeout(() => this.#revoke(spare), leftMs).unref();
    const spare = { grant, timer };
    this.#spares.add(spare);
    return true;
  }

  /** Removes and returns a spare that was requested with the TTL `askedMs`. Somebody else may have revoked it. */
  take(askedMs: number): Grant | undefined {
    for (const spare of this.#spares) {
      const { grant } = spare;
      // Check the clock too: if the event loop was blocked, the timer that revokes an old spare may not have fired yet.
      if (grant.askedMs !== askedMs || grant.epoch.aborted || performance.now() >= reusableUntil(grant))
        continue;
      this.#remove(spare);
      return grant;
    }
    return undefined;
  }

  get #hasPlace(): boolean {
    return this.#spares.size < sparesMax && !this.#connection.closing.aborted;
  }

  /** A failure is ignored: the lease then expires. */
  #revoke(spare: Spare): void {
    this.#remove(spare);
    if (spare.grant.epoch.aborted) return;
    const revoked = this.#connection.call('LeaseRevoke', { ID: spare.grant.id }, { isRepeatable: true });
    void this.#connection.shutdown.waitForCleanUp(waitAtMost(closeWaitMs, undefined, revoked));
  }

  #remove(spare: Spare): void {
    this.#spares.delete(spare);
    clearTimeout(spare.timer);
  }
}

/**
 * Returns the time until which a lease may be reused. Spares are not renewed, so this is no later than when the first
 * renewal is due. The next holder therefore has as much of the TTL left as with a regularly renewed lease.
 */
function reusableUntil({ sentAtMs, renewalAtMs }: Grant): number {
  return Math.min(sentAtMs + reuseMsMax, renewalAtMs);
}
