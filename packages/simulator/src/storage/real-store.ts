/**
 * Implements a node's store with a real storage on a simulated disk. Compares the storage with a copy of its
 * acknowledged writes: at every start it must recover all of them, then a prefix of the pending writes, and nothing
 * else. If bits on the disk were flipped, the storage may refuse to open instead, with the error code
 * `STORAGE_CORRUPT`.
 */
import {
  type DurableWrite,
  type GroupStorage,
  isSynodError,
  type NodeStorage,
  type Random,
} from '@synod/core';
import { type DriveOperation, SimulatedDrive } from '@synod/testing';
import { exponential } from '../drawing.js';
import type { NodeStore, SnapshotOutcome, StopReason, StoreOwner, SyncOutcome } from '../node-store.js';
import { SimulatedDisk, type StoredSnapshot } from '../simulated-disk.js';
import { check } from '../violation.js';
import { isSameSnapshot, matchRecovered } from './match-recovered.js';
import type { OpenStorage } from './open-storage.js';
import type { AsyncActivity } from './settle-promises.js';
import { type Opening, openNodeStorage, readStored, writeSnapshot } from './storage-calls.js';

interface Save {
  readonly write: DurableWrite | undefined;
  readonly saved: () => void;
  isConfirmed: boolean;
}

const group = 0;
/** Mean duration of an operation that does not wait for the disk, in microseconds. */
const callUs = 20;
/** Fraction of crashes that end only the process, so that its written data survives in the machine's page cache. */
const processCrashShare = 0.3;
/** Exclusive upper bound on the free space that remains when a disk is made full, in bytes. */
const freeBytesMax = 100;

/** Stores the durable state of a node in a real storage. */
export class RealStore implements NodeStore {
  readonly disk = new SimulatedDisk();
  readonly #owner: StoreOwner;
  readonly #open: OpenStorage;
  readonly #settings: Random;
  readonly #activity: AsyncActivity;
  readonly #drive: SimulatedDrive;
  #opened: NodeStorage | undefined;
  #isClosing = false;
  #storage: GroupStorage | undefined;
  #identity: NodeStorage['incarnations']['own'] | undefined;
  #saves: Save[] = [];
  /** Writes that were not acknowledged. They are kept across failed starts, until the storage has been recovered. */
  #unconfirmed: DurableWrite[] = [];
  /** Snapshots that may be stored although they were not acknowledged. */
  #attempted: StoredSnapshot[] = [];
  /** Callbacks of the snapshots that are being stored. */
  readonly #storing = new Set<(outcome: SnapshotOutcome) => void>();
  #nextSync: SyncOutcome = 'succeeds';
  /** The last disk fault since the process started. Used to decide whether a storage error is expected. */
  #diskFault: SyncOutcome = 'succeeds';
  isCorrupted = false;

  /**
   * @param owner - The process.
   * @param open - Opens the storage.
   * @param settings - Random generator for the storage's options, with the same state for every node and every start.
   * @param activity - Informed when promises may settle.
   */
  constructor(owner: StoreOwner, open: OpenStorage, settings: Random, activity: AsyncActivity) {
    this.#owner = owner;
    this.#open = open;
    this.#settings = settings;
    this.#activity = activity;
    const random = owner.random.fork('drive');
    this.#drive = new SimulatedDrive({
      random,
      blockBytes: [16, 64, 512, 4096][random.integer(0, 4)] ?? 512,
      pace: (operation, done) => this.#pace(operation, done),
    });
  }

  get saving(): number {
    return this.#saves.length;
  }

  get nextSync(): SyncOutcome {
    return this.#nextSync;
  }

  set nextSync(outcome: SyncOutcome) {
    this.#nextSync = outcome;
    if (outcome !== 'succeeds') this.#diskFault = outcome;
    this.#drive.clearFailure();
    if (outcome === 'fails') this.#drive.failFrom('dataSync', 1, 'EIO');
    if (outcome === 'disk full') this.#fill();
    else this.#freeSpace();
  }

  get isFull(): boolean {
    return this.#opened?.space?.isFull === true;
  }

  readonly spaceFreed = () => {
    if (this.#nextSync === 'disk full') this.nextSync = 'succeeds';
  };

  /** Either files can no longer grow, or all writes fail, as on copy-on-write file systems. */
  #fill(): void {
    const { random } = this.#owner;
    if (random.chance(0.5)) this.#drive.failFrom('write', 1, 'ENOSPC');
    else this.#drive.limitFreeSpace(random.integer(0, freeBytesMax));
  }

  #freeSpace(): void {
    this.#drive.limitFreeSpace(Number.POSITIVE_INFINITY);
    const space = this.#opened?.space;
    if (space?.isFull !== true || this.#isClosing) return;
    this.#afterSettled(
      space.retry(),
      () => undefined,
      (error) => this.#fail(error),
    );
  }

  open(opened: (outcome: 'recovered' | 'refused') => void): void {
    this.nextSync = 'succeeds';
    this.#diskFault = 'succeeds';
    const { id, coverage } = this.#owner;
    const opening = openNodeStorage(this.#open, group, {
      node: id,
      fileSystem: this.#drive.boot(),
      settings: this.#settings.clone(),
      reach: (situation) => coverage.reach(situation),
    });
    this.#afterSettled(
      opening,
      (found) => {
        this.#adopt(found);
        opened('recovered');
      },
      (error) => {
        this.#checkCorruption(error, 'refuses to open');
        coverage.reach('damaged storage refused');
        opened('refused');
      },
    );
  }

  save(write: DurableWrite | undefined, saved: () => void): void {
    const save: Save = { write, saved, isConfirmed: write === undefined };
    this.#saves.push(save);
    if (write === undefined || this.#storage === undefined) return;
    this.#unconfirmed.push(write);
    this.#afterSettled(
      this.#storage.save(write),
      () => this.#confirm(save),
      (error) => this.#fail(error),
    );
  }

  storeSnapshot(snapshot: StoredSnapshot, done: (outcome: SnapshotOutcome) => void): void {
    if (this.#storage === undefined) return done('failed');
    this.#attempted.push(snapshot);
    this.#storing.add(done);
    const end = (outcome: SnapshotOutcome) => {
      if (this.#storing.delete(done)) done(outcome);
    };
    this.#afterSettled(
      writeSnapshot(this.#storage, snapshot),
      () => {
        const isNewer = (this.disk.snapshot?.meta.index ?? 0) < snapshot.meta.index;
        this.disk.store(snapshot);
        end(isNewer ? 'stored' : 'superseded');
      },
      (error) => {
        // Closing the storage aborts pending snapshots.
        if (!this.#isClosing) this.#checkCause(error, 'SNAPSHOT_FAILED');
        this.#owner.coverage.reach('snapshot not stored');
        end('failed');
      },
    );
  }

  readSnapshot(use: (snapshot: StoredSnapshot | undefined) => void): void {
    if (this.#storage === undefined) return use(undefined);
    this.#afterSettled(
      readStored(this.#storage),
      (found) => {
        const known = [this.disk.snapshot, ...this.#attempted];
        check(
          found !== undefined &&
            known.some((snapshot) => snapshot !== undefined && isSameSnapshot(snapshot, found)),
          'acknowledged writes recovered',
          () =>
            `${this.#owner.id} reads a snapshot at index ${found?.meta.index ?? 'none'} that it never stored`,
        );
        use(found);
      },
      (error) => {
        if (this.#isClosing) return;
        this.#checkCorruption(error, 'cannot read its snapshot');
        this.#owner.coverage.reach('damaged snapshot not sent');
        use(undefined);
      },
    );
  }

  close(closed: () => void): void {
    const storage = this.#opened;
    if (storage === undefined) return closed();
    this.#isClosing = true;
    this.#afterSettled(storage.close(), closed, (error) => this.#fail(error));
  }

  end(reason: StopReason): void {
    const { random, coverage } = this.#owner;
    if (reason === 'shut down')
      check(
        this.#unconfirmed.length === 0,
        'storage contract',
        () =>
          `the storage of ${this.#owner.id} was closed with ${this.#unconfirmed.length} unacknowledged writes`,
      );
    this.#opened = undefined;
    this.#isClosing = false;
    this.#storage = undefined;
    this.#saves = [];
    const waiting = [...this.#storing];
    this.#storing.clear();
    if (reason === 'failed' || random.chance(processCrashShare)) this.#drive.kill();
    else if (this.#drive.crash()) coverage.reach('write torn by a crash');
    for (const done of waiting) done('failed');
  }

  corrupt(): boolean {
    if (this.#drive.corruptBit() === undefined) return false;
    this.isCorrupted = true;
    return true;
  }

  #adopt({ storage, state, snapshot }: Opening): void {
    const { id, coverage } = this.#owner;
    const { own } = storage.incarnations;
    check(
      this.#identity === undefined || (this.#identity === own && storage.incarnations.admitted),
      'acknowledged writes recovered',
      () =>
        `${id} restarts with storage ${own}, but before it had storage ${this.#identity}, which was admitted`,
    );
    const kept = matchRecovered(id, this.disk, { state, snapshot }, this.#unconfirmed, this.#attempted);
    if (kept > 0) coverage.reach('crash kept unacknowledged writes');
    if (kept < this.#unconfirmed.length) coverage.reach('crash lost writes');
    this.#unconfirmed = [];
    this.#attempted = [];
    this.#identity = own;
    this.disk.replace(state, snapshot);
    this.#opened = storage;
    this.#storage = storage.group(group);
  }

  #confirm(save: Save): void {
    save.isConfirmed = true;
    const { id, settle } = this.#owner;
    check(
      this.#saves.find(({ write }) => write !== undefined) === save,
      'storage contract',
      () => `the storage of ${id} acknowledges a write before an earlier one`,
    );
    for (let first = this.#saves[0]; first?.isConfirmed === true; first = this.#saves[0]) {
      this.#saves.shift();
      if (first.write !== undefined) {
        this.disk.apply(first.write);
        this.#unconfirmed.shift();
      }
      first.saved();
    }
    settle();
  }

  /** Handles an error after which the storage accepts no more writes. */
  #fail(error: unknown): void {
    const { coverage, stop } = this.#owner;
    this.#checkCause(error, 'STORAGE_FAILED');
    check(
      this.#diskFault !== 'disk full' || this.#opened?.space === undefined,
      'storage contract',
      () =>
        `the storage of ${this.#owner.id} fails on a full disk, although it supports waiting for free space: ${error}`,
    );
    if (this.#diskFault === 'fails') coverage.reach('sync failed');
    if (this.#diskFault === 'disk full') coverage.reach('disk full');
    stop('failed');
  }

  /** Checks that an error has the specified code, and is explained by a disk fault or a corrupted bit. */
  #checkCause(error: unknown, code: string): void {
    if (
      isSynodError(error) &&
      this.#diskFault !== 'succeeds' &&
      (error.code === code || error.code === 'STORAGE_FAILED')
    )
      return;
    this.#checkCorruption(error, 'fails');
  }

  #checkCorruption(error: unknown, what: string): void {
    const typed = isSynodError(error) && ['STORAGE_CORRUPT', 'STORAGE_VERSION'].includes(error.code);
    const describeError = () => (error instanceof Error ? error.message : String(error));
    check(
      typed && this.isCorrupted,
      'storage contract',
      () =>
        `the storage of ${this.#owner.id} ${what}, ${this.isCorrupted ? 'but not with the error code for corrupted data' : 'although its disk is intact'}: ${describeError()}`,
    );
  }

  #pace(operation: DriveOperation, done: () => void): void {
    this.#activity.occurred = true;
    const { random, later, meanSyncUs, stop } = this.#owner;
    const reachesDisk = operation === 'dataSync' || operation === 'syncDirectory';
    const tookUs = reachesDisk ? 20 + exponential(random, meanSyncUs()) : 1 + exponential(random, callUs);
    if (operation === 'dataSync' && this.#nextSync === 'crashes') {
      this.#nextSync = 'succeeds';
      return later(tookUs / 2, () => stop('crashed'));
    }
    later(tookUs, () => {
      this.#activity.occurred = true;
      done();
    });
  }

  /** Calls a callback in a separate event when a promise has settled, unless the process has restarted. */
  #afterSettled<Value>(
    promise: Promise<Value>,
    onSuccess: (value: Value) => void,
    onError: (error: unknown) => void,
  ): void {
    this.#activity.occurred = true;
    const { later } = this.#owner;
    promise.then(
      (value) => later(0, () => onSuccess(value)),
      (error: unknown) => later(0, () => onError(error)),
    );
  }
}
