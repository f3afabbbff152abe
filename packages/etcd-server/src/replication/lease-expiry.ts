/**
 * Expiry of leases. Only the leader tracks deadlines, using its monotonic clock. It revokes expired leases through the
 * log.
 *
 * A lease never expires early, even if two nodes act as leader:
 * 1. A new leader writes a fencing token to the metadata. Once this write is applied, the leader gives every lease its
 *    full TTL.
 * 2. A revocation is applied only while the token of the leader that proposed it is still the current one.
 * 3. A leader confirms a renewal only if its token is still current after a read barrier. So any later leader starts
 * counting the TTL after the client sent the renewal.
 */
import { ByteReader, ByteWriter, type Clock, isSynodError } from '@synod/core';
import { encodeRevokeLease, encodeSetMetadata } from '@synod/kv';
import { ConflictError, NotLeaderError, NotReadyError, TimedOutError } from '@synod/replica';
import type { ReplicatedKv } from './replicated-kv.js';

interface Timer {
  deadlineMs: number;
  isRevoking: boolean;
}

const tokenName = 'leader';
const method = 'etcd.lease';
/** Maximum number of revocations in flight, so that a mass expiry does not block the writes of clients. */
const revocationsMax = 1000;

/** Renews leases from any node, and expires them while this node is the leader. */
export class LeaseExpiry {
  readonly #kv: ReplicatedKv;
  readonly #graceMs: number;
  readonly #clock: Clock;
  readonly #stopAnswering: () => void;
  readonly #unsubscribe: () => void;
  readonly #timers = new Map<bigint, Timer>();
  /** The fencing token under which the timers were started. */
  #token: string | undefined;
  #isTakingOver = false;
  /** No deadline is earlier than this. */
  #earliestMs = 0;
  #revocations = 0;

  constructor(kv: ReplicatedKv, electionTimeoutMs: number) {
    this.#kv = kv;
    this.#graceMs = electionTimeoutMs;
    this.#clock = kv.node.platform.clock;
    this.#stopAnswering = kv.node.peers.handle(method, async (request) => {
      const bytes = Buffer.from(request);
      const answer = new ByteWriter(16);
      answer.varint(await this.#answer(bytes.readBigInt64LE(1), bytes[0] === 1));
      return answer.view();
    });
    this.#unsubscribe = kv.machine.subscribe({
      onLease: (id, ttlSeconds) => {
        if (ttlSeconds === undefined) this.#timers.delete(id);
        else if (this.#isActive) this.#start(id, 0);
      },
      onRestore: () => this.reset(),
    });
  }

  /** Returns the remaining time of a lease in milliseconds, optionally after renewing it; 0 if expired or unknown. */
  remainingMs(id: bigint, { renew }: { readonly renew: boolean }): Promise<number> {
    return this.#kv.retry(async () => {
      const { id: self, leader, peers } = this.#kv.node;
      if (leader === undefined) throw new NotLeaderError('no leader is known', undefined);
      if (leader === self) return await this.#answer(id, renew);
      const request = Buffer.alloc(9, Number(renew));
      request.writeBigInt64LE(id, 1);
      const decode = (answer: Uint8Array) => new ByteReader(answer).varint();
      return await peers
        .callFor(decode, leader, method, request, Math.max(1000, this.#graceMs))
        .catch((error: unknown) => {
          // A renewal is idempotent, so it can be repeated after an unknown outcome too.
          throw isSynodError(error) && error.effect === 'unknown' ? new TimedOutError(error.message) : error;
        });
    });
  }

  /** Discards all deadlines. Must be called when the leader changes. */
  reset(): void {
    this.#token = undefined;
    this.#timers.clear();
  }

  /** On the leader, revokes the expired leases. */
  tick(nowMs: number): void {
    if (!this.#kv.replica.isLeader) return;
    if (!this.#isActive) {
      if (!this.#isTakingOver) void this.#takeOver();
      return;
    }
    if (nowMs < this.#earliestMs || this.#kv.isCorrupt) return;
    let earliestMs = Number.POSITIVE_INFINITY;
    for (const [id, timer] of this.#timers) {
      if (this.#revocations >= revocationsMax) return;
      if (timer.deadlineMs <= nowMs && !timer.isRevoking) void this.#revoke(id, timer);
      earliestMs = Math.min(earliestMs, timer.deadlineMs);
    }
    this.#earliestMs = earliestMs;
  }

  close(): void {
    this.#unsubscribe();
    this.#stopAnswering();
    this.reset();
  }

  get #isActive(): boolean {
    return this.#token !== undefined && this.#kv.machine.metadata.get(tokenName) === this.#token;
  }

  async #takeOver(): Promise<void> {
    const { replica, machine } = this.#kv;
    const { random } = this.#kv.node.platform;
    const token = [replica.id, random.uint32(), random.uint32(), random.uint32()].join(' ');
    this.reset();
    this.#isTakingOver = true;
    const create = () => {
      if (!replica.isLeader) throw new ConflictError('this node is no longer the leader');
      return encodeSetMetadata([[tokenName, token]]);
    };
    try {
      await this.#kv.write(create, { freesSpace: true });
      this.#token = token;
      for (const id of machine.leaseIds()) this.#start(id, this.#graceMs);
    } catch {
      // The next tick tries again.
    }
    this.#isTakingOver = false;
  }

  #start(id: bigint, graceMs: number): void {
    const deadlineMs = this.#clock.now() + this.#ttlMs(id) + graceMs;
    this.#timers.set(id, { deadlineMs, isRevoking: false });
    this.#earliestMs = Math.min(this.#earliestMs, deadlineMs);
  }

  #answer(id: bigint, renew: boolean): Promise<number> {
    return this.#kv.replica.read(() => {
      if (!this.#isActive) throw new NotReadyError('the leader has not started the lease timers yet');
      const remainingMs = (this.#timers.get(id)?.deadlineMs ?? 0) - this.#clock.now();
      if (remainingMs <= 0) return 0;
      if (!renew) return Math.ceil(remainingMs);
      this.#start(id, 0);
      return this.#ttlMs(id);
    });
  }

  async #revoke(id: bigint, timer: Timer): Promise<void> {
    const create = () => {
      if (!this.#isActive || this.#timers.get(id) !== timer)
        throw new ConflictError('the deadline was discarded');
      // The command names the log index at which the lease was granted, so that a delayed command cannot revoke a newer
      // lease with the same id.
      return encodeRevokeLease(id, this.#kv.machine.leaseIndex(id));
    };
    timer.isRevoking = true;
    this.#revocations++;
    try {
      await this.#kv.write(create, { freesSpace: true });
    } catch {
      // The next tick tries again.
      timer.isRevoking = false;
    }
    this.#revocations--;
  }

  #ttlMs(id: bigint): number {
    return (this.#kv.machine.leaseTtl(id) ?? 0) * 1000;
  }
}
