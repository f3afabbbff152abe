/**
 * Manages the leases of an embedded node's own client, so that a restarted process need not wait for its old locks.
 *
 * The lease ids begin with a prefix that is specific to the data directory. Only one node can use a directory at a
 * time. So when a node starts, existing leases with its prefix belong to a client that has ended, and the node revokes
 * them. The exception is a client that was closed while it held a lock (see `leaveToExpire`). Its leases are left to
 * expire normally, unless its process is known to have ended.
 */
import { createHash } from 'node:crypto';
import type { Clock } from '@synod/core';
import { storedMark, storeMark } from '@synod/node/internal';
import { sleep } from '@synod/node/internal/tasks';
import { encodeControl } from '../kv/index.js';
import { checkNotFrozen, type ReplicatedKv } from '../replication/replicated-kv.js';

/**
 * Bit widths in a lease id, which consists of a leading 1, a hash for the directory, and a counter. The ids that a
 * server chooses for other clients are greater, so they cannot collide with these.
 */
const bits = { directory: 32n, counter: 27n };
const counterEnd = 2 ** Number(bits.counter);
const revocationsMax = 500;
const retryMs = 500;
/**
 * Name of the mark (a small durable note in the storage) that `leaveToExpire` writes. Line 1 is a log index: leases
 * granted up to it are left to expire. Line 2 identifies their process, if all are known to belong to the same one.
 */
const markName = 'leases-left';
/**
 * Log indexes of marks that could not be written, by lease id prefix. The outer map is keyed by clock, because
 * simulated processes share this module but each has its own clock.
 */
const unsavedMarks = new WeakMap<Clock, Map<bigint, number>>();

/** Chooses the lease ids of this process, and revokes the leases of earlier processes. */
export class ProcessLeases {
  /**
   * Pending until one attempt has been made to revoke the earlier leases, and `undefined` afterwards. The client's
   * calls wait for it, so that `tryLock` does not find a lock key of an earlier process.
   */
  revoking: Promise<void> | undefined;
  readonly #kv: ReplicatedKv;
  readonly #prefix: bigint;
  /** Start of the id counter. Random, so an earlier process's delayed command is unlikely to affect a new lease. */
  readonly #first: number;
  #count = 0;
  /** Leases of earlier clients that are left to expire; `undefined` until they are known. */
  #left: readonly bigint[] | undefined;

  constructor(kv: ReplicatedKv) {
    const { storage, random } = kv.node.platform;
    const directory = createHash('sha256').update(`${kv.node.id} ${storage.incarnations.own}`).digest();
    this.#kv = kv;
    this.#prefix = (1n << bits.directory) | BigInt(directory.readUInt32BE());
    this.#first = random.integer(0, counterEnd);
    this.revoking = this.#revokeEarlier().finally(() => {
      this.revoking = undefined;
    });
  }

  /** Returns the id for a new lease. */
  nextId(): bigint {
    for (;;) {
      const id = (this.#prefix << bits.counter) | BigInt((this.#first + this.#count++) % counterEnd);
      if (this.#kv.machine.leaseTtl(id) === undefined) return id;
    }
  }

  /**
   * Writes a mark, so that the next node in this directory does not revoke the existing leases while this process may
   * still run. If the write fails, the mark is kept in memory, where only nodes opened in this process see it.
   */
  async leaveToExpire(): Promise<void> {
    const { platform, appliedIndex } = this.#kv.node;
    const areAllOwn = this.#left?.every((id) => this.#kv.machine.leaseTtl(id) === undefined);
    const owner = (areAllOwn && platform.processes?.own()) || '';
    await storeMark(platform.storage, markName, `${appliedIndex}\n${owner}`).catch(() => {
      const marks = unsavedMarks.get(platform.clock) ?? new Map<bigint, number>();
      unsavedMarks.set(platform.clock, marks.set(this.#prefix, appliedIndex));
    });
  }

  /** Revokes the leases of another process that has ended. Rejects if some may be left. */
  async revokeAll(matches: (id: bigint) => boolean): Promise<void> {
    const { machine } = this.#kv;
    await this.#kv.barrier();
    const leases = machine.leases().filter(({ id }) => matches(id));
    for (let at = 0; at < leases.length; at += revocationsMax) {
      const batch = leases.slice(at, at + revocationsMax);
      await Promise.all(batch.map(({ id }) => this.#revokeOnce(id, machine.leaseIndex(id) ?? 0)));
    }
  }

  async #revokeEarlier(): Promise<void> {
    const { node, machine } = this.#kv;
    await node.ready().catch(() => {});
    const { clock, storage, processes } = node.platform;
    const [index = 0, owner] = storedMark(storage, markName)?.split('\n') ?? [];
    // If a damaged mark makes `leftIndex` NaN, no lease is revoked. Leaving them all to expire is always safe.
    const leftIndex = Math.max(
      owner && processes?.hasEnded(owner) ? 0 : Number(index),
      unsavedMarks.get(clock)?.get(this.#prefix) ?? 0,
    );
    const earlier = machine
      .leases()
      .filter(({ id }) => id >> bits.counter === this.#prefix)
      .map(({ id }) => ({ id, ifIndex: machine.leaseIndex(id) ?? 0 }));
    const revocations = earlier.filter(({ ifIndex }) => ifIndex > leftIndex);
    this.#left = earlier.flatMap(({ id, ifIndex }) => (ifIndex > leftIndex ? [] : [id]));
    for (let at = 0; at < revocations.length; at += revocationsMax) {
      const batch = revocations.slice(at, at + revocationsMax);
      await Promise.all(batch.map(({ id, ifIndex }) => this.#revoke(id, ifIndex)));
    }
  }

  /** Revokes a lease. Resolves after the first attempt, and retries a failure in the background while the node runs. */
  async #revoke(id: bigint, ifIndex: number): Promise<void> {
    const { node, machine } = this.#kv;
    if (node.ended.aborted || machine.leaseIndex(id) !== ifIndex) return;
    await this.#revokeOnce(id, ifIndex).catch(() => {
      void sleep(node.platform.clock, retryMs).then(() => this.#revoke(id, ifIndex));
    });
  }

  #revokeOnce(id: bigint, ifIndex: number): Promise<unknown> {
    const create = () => {
      checkNotFrozen(this.#kv.machine);
      return encodeControl({ type: 'revokeLease', id, ifIndex });
    };
    return this.#kv.write(create, { freesSpace: true });
  }
}
