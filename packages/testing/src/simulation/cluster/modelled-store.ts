/**
 * Model of a storage that meets the storage contract but stores values instead of bytes: each write is durable as a
 * whole or not at all, and one sync covers all pending writes. Fast, and identical for every engine.
 */
import type { DurableWrite, Random } from '@synod/core';
import type { Coverage } from '../coverage.js';
import { exponential } from '../drawing.js';
import { SimulatedDisk, type StoredSnapshot } from './simulated-disk.js';

/**
 * Result of the next sync. After `disk full`, the node ignores the error and keeps running, but the pending writes are
 * never acknowledged to its engine.
 */
export type SyncOutcome = 'succeeds' | 'fails' | 'disk full' | 'crashes';

/** Why a process ended. */
export type StopReason = 'failed' | 'crashed' | 'shut down';

/** Result of storing a snapshot. `superseded`: a newer one is already stored. */
export type SnapshotOutcome = 'stored' | 'superseded' | 'failed';

/** The process that uses a store. */
export interface StoreOwner {
  readonly random: Random;
  readonly coverage: Coverage;
  /** Number of saves that the engine may have in flight. */
  readonly savesInFlightMax: () => number;
  /** Restarts the process after a delay, like an operator who notices that it has stalled. */
  readonly restartLater: () => void;
  /** Current mean duration of a sync in microseconds. */
  readonly meanSyncUs: () => number;
  /**
   * Schedules a callback for this process. It is delayed while the process is paused. If the process has ended by
   * then, `otherwise` is called instead.
   */
  readonly later: (delayUs: number, run: () => void, otherwise?: () => void) => void;
  /** Stops the process. */
  readonly stop: (reason: StopReason) => void;
  /** Executes the engine's pending output, such as messages that had to wait until a write was durable. */
  readonly settle: () => void;
}

interface Save {
  readonly write: DurableWrite;
  readonly saved: () => void;
}

/** Stores the durable state of a node as values. */
export class ModelledStore {
  /** State that is durable, including every acknowledged write. */
  readonly disk = new SimulatedDisk();
  /** Result of the next sync. */
  nextSync: SyncOutcome = 'succeeds';
  /** Whether the running process has ignored a failed write. */
  hasLostWrites = false;
  /** Fixed time that is added to the random duration of every sync, in microseconds. */
  syncUsMin = 0;
  readonly #owner: StoreOwner;
  #saves: Save[] = [];
  #isSyncing = false;

  constructor(owner: StoreOwner) {
    this.#owner = owner;
  }

  /** Number of pending writes. */
  get saving(): number {
    return this.#saves.length;
  }

  /** Writes durably, after all earlier writes. */
  save(write: DurableWrite, saved: () => void): void {
    if (this.hasLostWrites && this.#owner.savesInFlightMax() > 1) return;
    this.#saves.push({ write, saved });
    this.#sync();
  }

  /** Stores a snapshot. `done` is always called, even if the process ends first. */
  storeSnapshot(snapshot: StoredSnapshot, done: (outcome: SnapshotOutcome) => void): void {
    const store = () => done(this.disk.store(snapshot) ? 'stored' : 'superseded');
    this.#owner.later(this.#syncUs() * 2, store, () => done('failed'));
  }

  /** Makes all pending writes durable without acknowledging them, as a graceful shutdown does. */
  flush(): void {
    for (const { write } of this.#saves.splice(0)) this.disk.apply(write);
  }

  /** Called when the process ends. A prefix of the pending writes is kept. */
  end(): void {
    const { random, coverage } = this.#owner;
    const writes = this.#saves.map(({ write }) => write);
    const kept = writes.length === 0 ? 0 : random.integer(0, writes.length + 1);
    for (const write of writes.slice(0, kept)) this.disk.apply(write);
    if (kept > 0) coverage.reach('crash kept unacknowledged writes');
    if (kept < writes.length) coverage.reach('crash lost writes');
    this.#saves = [];
    this.#isSyncing = false;
    this.hasLostWrites = false;
  }

  #syncUs(): number {
    const { random, meanSyncUs } = this.#owner;
    return 20 + this.syncUsMin + exponential(random, meanSyncUs());
  }

  #sync(): void {
    if (this.#isSyncing || this.#saves.length === 0) return;
    this.#isSyncing = true;
    const count = this.#saves.length;
    const outcome = this.nextSync;
    this.nextSync = 'succeeds';
    this.#owner.later(outcome === 'crashes' ? this.#syncUs() / 2 : this.#syncUs(), () => {
      if (outcome === 'disk full') return this.#loseWrites();
      if (outcome !== 'succeeds') return this.#fail(outcome);
      this.#isSyncing = false;
      // Complete the writes one at a time, as real storages do. A later write may truncate what an earlier one
      // appended, so each write is acknowledged before the next one is applied.
      for (let position = 0; position < count; position++) {
        const save = this.#saves.shift();
        if (save === undefined) break;
        this.disk.apply(save.write);
        save.saved();
      }
      this.#owner.settle();
      this.#sync();
    });
  }

  /**
   * Simulates a full disk: keeps a random prefix of the pending writes, acknowledges none, and lets the node keep
   * running. If `savesInFlightMax` is above 1, the storage contract forbids writes after a failed one, so `save` drops
   * all later writes. Otherwise later writes succeed.
   */
  #loseWrites(): void {
    const { coverage, restartLater } = this.#owner;
    coverage.reach('disk full');
    this.end();
    this.hasLostWrites = true;
    restartLater();
  }

  /** Stops the node. After a failed sync the content of the disk is unknown (Rebello and others, 2020). */
  #fail(outcome: 'fails' | 'crashes'): void {
    const { coverage, stop } = this.#owner;
    if (outcome === 'fails') coverage.reach('sync failed');
    stop(outcome === 'crashes' ? 'crashed' : 'failed');
  }
}
