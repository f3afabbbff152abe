/**
 * In-memory storage that follows the contract of durable storage: writes become durable in order, writes that are
 * pending at the same time share one sync, and a crash loses everything that was not synced.
 */

import { parseKnown } from '../checks/arguments.js';
import { describeValue } from '../checks/describe-value.js';
import type { Defer } from '../contracts/clock.js';
import type {
  DurableWrite,
  GroupStorage,
  IncarnationRegister,
  NodeIdentity,
  NodeStorage,
  RecoveredState,
  SnapshotMeta,
  SnapshotReader,
  SnapshotWriter,
} from '../contracts/durable.js';
import { DurableState } from '../contracts/durable-state.js';
import { entryBytes } from '../engine/entry.js';
import { InvalidArgumentError, SynodError } from '../errors.js';
import { type GroupId, type Incarnation, isIncarnation, type NodeId } from '../ids.js';
import { deferMicrotask } from './scheduling.js';

/** Size of a write in addition to its entries and hard state. */
const fixedBytes = 64;

/** Options of a {@link MemoryNodeStorage}. */
export interface MemoryNodeStorageOptions {
  /** Schedules each simulated sync. Default: in a microtask. */
  readonly defer?: Defer;
  /** Maximum length of one write in bytes, counted as for {@link NodeStorage.writeBytesMax}. Default: unlimited. */
  readonly writeBytesMax?: number;
}

/** Counters of a {@link MemoryNodeStorage} since it was opened. */
export interface MemoryStorageStats {
  /** Number of `save` calls that became durable. */
  readonly saves: number;
  /** Number of entries in these saves. */
  readonly entries: number;
  /** Number of simulated syncs: all saves that are pending at the same time share one. */
  readonly syncs: number;
}

/** State that survives a crash. */
interface Disk {
  readonly incarnation: Incarnation;
  admitted: boolean;
  identity: NodeIdentity | undefined;
  readonly peers: Map<NodeId, Incarnation>;
  readonly marks: Map<string, string>;
  readonly groups: Map<GroupId, GroupDisk>;
}

interface GroupDisk {
  readonly state: DurableState;
  snapshot: { readonly meta: SnapshotMeta; readonly bytes: Uint8Array } | undefined;
}

/**
 * A {@link NodeStorage} in memory.
 *
 * @example A restart finds what was durable.
 * ```ts
 * const storage = new MemoryNodeStorage('00000000000000000000000000000001');
 * await storage.group(0).save({ receipt: { sequence: 1, last: undefined }, entries: [], hardState: new Uint8Array([7]) });
 * const afterRestart = storage.reopen();
 * afterRestart.group(0).recover().hardState; // Uint8Array [7]
 * ```
 */
export class MemoryNodeStorage implements NodeStorage {
  #disk: Disk;
  #register: IncarnationRegister;
  readonly #defer: Defer;
  /** See {@link NodeStorage.writeBytesMax}. */
  readonly writeBytesMax: number;
  readonly #groups = new Map<GroupId, MemoryGroupStorage>();
  readonly #syncer: Syncer;

  /**
   * Creates an empty storage, as on a new disk.
   *
   * @param incarnation - Random id of the storage; must be different for each storage.
   * @throws InvalidArgumentError when the incarnation is not 32 lower-case hexadecimal digits.
   */
  constructor(incarnation: Incarnation, options: MemoryNodeStorageOptions = {}) {
    parseKnown(options, 'options', ['defer', 'writeBytesMax']);
    if (!isIncarnation(incarnation)) {
      throw new InvalidArgumentError(
        `incarnation ${describeValue(incarnation)} is not 32 lower-case hexadecimal digits`,
      );
    }
    this.#disk = {
      incarnation,
      admitted: false,
      identity: undefined,
      peers: new Map(),
      marks: new Map(),
      groups: new Map(),
    };
    this.#defer = options.defer ?? deferMicrotask;
    this.writeBytesMax = options.writeBytesMax ?? Number.MAX_SAFE_INTEGER;
    this.#syncer = new Syncer(this.#defer);
    this.#register = new MemoryIncarnationRegister(this.#disk, this.#syncer);
  }

  /** Incarnations of this node and its peers. */
  get incarnations(): IncarnationRegister {
    return this.#register;
  }

  /** Returns the storage of one group, creating it on first use. */
  group(group: GroupId): GroupStorage {
    let storage = this.#groups.get(group);
    if (storage === undefined) {
      let disk = this.#disk.groups.get(group);
      if (disk === undefined) {
        disk = { state: new DurableState(), snapshot: undefined };
        this.#disk.groups.set(group, disk);
      }
      storage = new MemoryGroupStorage(group, disk, this.#syncer, this.writeBytesMax);
      this.#groups.set(group, storage);
    }
    return storage;
  }

  /** Returns the counters since this storage was opened. */
  stats(): MemoryStorageStats {
    const { saves, entries, syncs } = this.#syncer;
    return { saves, entries, syncs };
  }

  /**
   * Simulates a crash and a restart: returns a storage with everything that is durable now. This storage can no longer
   * be used, and its pending writes are rejected.
   */
  reopen(): MemoryNodeStorage {
    this.#syncer.fail(storageFailed('the storage was reopened'));
    const reopened = new MemoryNodeStorage(this.#disk.incarnation, {
      defer: this.#defer,
      writeBytesMax: this.writeBytesMax,
    });
    reopened.#disk = this.#disk;
    reopened.#register = new MemoryIncarnationRegister(this.#disk, reopened.#syncer);
    return reopened;
  }

  /**
   * Makes all pending and future saves fail, like a broken disk.
   *
   * @param reason - Reason, for the message.
   */
  fail(reason: string): void {
    this.#syncer.fail(storageFailed(reason));
  }

  /** Completes pending writes; later ones are rejected. */
  close(): Promise<void> {
    return this.#syncer.close();
  }
}

interface Waiting {
  readonly apply: () => void;
  readonly resolve: () => void;
  readonly reject: (cause: SynodError) => void;
}

/** Makes changes durable in the order of their submission. All pending changes share one simulated sync. */
class Syncer {
  saves = 0;
  entries = 0;
  syncs = 0;
  #waiting: Waiting[] = [];
  #failure: SynodError | undefined;
  #planned = false;
  readonly #defer: Defer;

  constructor(defer: Defer) {
    this.#defer = defer;
  }

  get failure(): SynodError | undefined {
    return this.#failure;
  }

  submit(apply: () => void): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ apply, resolve, reject });
      if (this.#planned) return;
      this.#planned = true;
      this.#defer(() => this.#sync());
    });
  }

  fail(cause: SynodError): void {
    this.#failure ??= cause;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const { reject } of waiting) reject(cause);
  }

  close(): Promise<void> {
    if (this.#failure !== undefined) return Promise.resolve();
    const last = this.submit(() => undefined);
    this.#failure = storageFailed('the storage is closed');
    return last;
  }

  #sync(): void {
    this.#planned = false;
    const waiting = this.#waiting;
    if (waiting.length === 0) return;
    this.#waiting = [];
    for (const { apply } of waiting) apply();
    this.syncs++;
    for (const { resolve } of waiting) resolve();
  }
}

function storageFailed(reason: string): SynodError {
  return new SynodError({
    code: 'STORAGE_FAILED',
    message: `memory storage accepts no writes: ${reason}`,
    effect: 'unknown',
  });
}

class MemoryIncarnationRegister implements IncarnationRegister {
  readonly #disk: Disk;
  readonly #syncer: Syncer;

  constructor(disk: Disk, syncer: Syncer) {
    this.#disk = disk;
    this.#syncer = syncer;
  }

  get own(): Incarnation {
    return this.#disk.incarnation;
  }

  get admitted(): boolean {
    return this.#disk.admitted;
  }

  get identity(): NodeIdentity | undefined {
    return this.#disk.identity;
  }

  known(peer: NodeId): Incarnation | undefined {
    return this.#disk.peers.get(peer);
  }

  record(peer: NodeId, incarnation: Incarnation): Promise<void> {
    return this.#syncer.submit(() => {
      this.#disk.peers.set(peer, incarnation);
    });
  }

  admit(identity: NodeIdentity): Promise<void> {
    return this.#syncer.submit(() => {
      this.#disk.admitted = true;
      this.#disk.identity = identity;
    });
  }

  get marks(): ReadonlyMap<string, string> {
    return this.#disk.marks;
  }

  mark(name: string, text: string | undefined): Promise<void> {
    return this.#syncer.submit(() => {
      if (text === undefined) this.#disk.marks.delete(name);
      else this.#disk.marks.set(name, text);
    });
  }
}

class MemoryGroupStorage implements GroupStorage {
  readonly group: GroupId;
  readonly #disk: GroupDisk;
  readonly #syncer: Syncer;
  readonly #writeBytesMax: number;

  constructor(group: GroupId, disk: GroupDisk, syncer: Syncer, writeBytesMax: number) {
    this.group = group;
    this.#disk = disk;
    this.#syncer = syncer;
    this.#writeBytesMax = writeBytesMax;
  }

  recover(): RecoveredState {
    return this.#disk.state.recover();
  }

  save(write: DurableWrite): Promise<void> {
    const bytes = writeBytes(write);
    if (bytes > this.#writeBytesMax) {
      return Promise.reject(
        new InvalidArgumentError(`a write has ${bytes} bytes: at most ${this.#writeBytesMax} are allowed`),
      );
    }
    return this.#syncer.submit(() => {
      this.#disk.state.apply(write);
      this.#syncer.saves++;
      this.#syncer.entries += write.entries.length;
    });
  }

  beginSnapshot(meta: SnapshotMeta): Promise<SnapshotWriter> {
    const failure = this.#syncer.failure;
    if (failure !== undefined) return Promise.reject(failure);
    return Promise.resolve(new MemorySnapshotWriter(meta, this.#disk, this.#syncer));
  }

  openSnapshot(): Promise<SnapshotReader | undefined> {
    const stored = this.#disk.snapshot;
    if (stored === undefined) return Promise.resolve(undefined);
    const { meta, bytes } = stored;
    return Promise.resolve({
      meta,
      bytesTotal: bytes.length,
      read: (offset, length) => Promise.resolve(bytes.slice(offset, offset + length)),
      close: () => Promise.resolve(),
    });
  }
}

function writeBytes({ entries, hardState }: DurableWrite): number {
  let bytes = fixedBytes + (hardState?.length ?? 0);
  for (const { data } of entries) bytes += entryBytes(data.length);
  return bytes;
}

/** Applies the fields of a write in the order that {@link DurableWrite} specifies. */
class MemorySnapshotWriter implements SnapshotWriter {
  readonly #meta: SnapshotMeta;
  readonly #disk: GroupDisk;
  readonly #syncer: Syncer;
  #chunks: Uint8Array[] = [];
  #length = 0;
  #ended = false;

  constructor(meta: SnapshotMeta, disk: GroupDisk, syncer: Syncer) {
    this.#meta = meta;
    this.#disk = disk;
    this.#syncer = syncer;
  }

  write(chunk: Uint8Array): Promise<void> {
    if (this.#ended) return Promise.reject(this.#afterEnd());
    this.#chunks.push(new Uint8Array(chunk));
    this.#length += chunk.length;
    return Promise.resolve();
  }

  commit(): Promise<void> {
    if (this.#ended) return Promise.reject(this.#afterEnd());
    this.#ended = true;
    const bytes = new Uint8Array(this.#length);
    let offset = 0;
    for (const chunk of this.#chunks) {
      bytes.set(chunk, offset);
      offset += chunk.length;
    }
    this.#chunks = [];
    return this.#syncer.submit(() => {
      this.#disk.snapshot = { meta: this.#meta, bytes };
      this.#disk.state.snapshot = this.#meta;
    });
  }

  abort(): Promise<void> {
    this.#ended = true;
    this.#chunks = [];
    return Promise.resolve();
  }

  #afterEnd(): SynodError {
    return new InvalidArgumentError('the snapshot is already committed or aborted: begin a new snapshot');
  }
}
