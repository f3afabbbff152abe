/**
 * The leases of an embedded node's own client. Their ids begin with a number that belongs to the data directory. Only one
 * node can hold a directory, so when this one starts, the client that had the other leases with that number has ended. They
 * are revoked, and a process that restarts does not wait for its own locks. The exception is a client that was closed while
 * work still ran: unless its process is known to have ended, its leases expire as any others.
 */
import { createHash } from 'node:crypto';
import type { Clock } from '@synod/core';
import { sleep } from '@synod/node/internal/tasks';
import { encodeControl } from '../kv/index.js';
import { checkNotFrozen, type ReplicatedKv } from '../replication/replicated-kv.js';

/** An id has a fixed bit, the number of the directory, and a counter. The ids that a server chooses are all greater. */
const bits = { directory: 32n, counter: 27n };
const counterEnd = 2 ** Number(bits.counter);
const revocationsMax = 500;
const retryMs = 500;
/** The mark with the log index through which leases are left to expire, and in a second line their process, if it is only one. */
const markName = 'leases-left';
/** Marks that could not be written, by the number of the directory. The outer key is the clock, as each simulated process has its own. */
const unsavedMarks = new WeakMap<Clock, Map<bigint, number>>();

/** Chooses the ids of this process, and revokes those of earlier ones. */
export class ProcessLeases {
  /** Until the earlier leases have been revoked, or that has failed once. Calls wait for it, so `tryLock` sees no old key. */
  revoking: Promise<void> | undefined;
  readonly #kv: ReplicatedKv;
  readonly #prefix: bigint;
  /** The counter starts at random, so that a delayed command of an earlier process does not affect a new lease. */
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

  /** Keeps later nodes from revoking the leases that exist now. If the disk has failed, only those in this process. */
  async leaveToExpire(): Promise<void> {
    const { platform, appliedIndex } = this.#kv.node;
    const areAllOwn = this.#left?.every((id) => this.#kv.machine.leaseTtl(id) === undefined);
    const owner = (areAllOwn && platform.processes?.own()) || '';
    await platform.storage.incarnations.mark?.(markName, `${appliedIndex}\n${owner}`).catch(() => {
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
    const [index = 0, owner] = storage.incarnations.marks?.get(markName)?.split('\n') ?? [];
    // A damaged mark gives NaN, so all leases expire. That is safe, whatever the mark said.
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

  /** Resolves after the first attempt. Further ones follow until the lease is gone. */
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
