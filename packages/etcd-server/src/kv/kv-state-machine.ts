/**
 * The state machine: applies commands and returns the same results on every node. Handles sessions, so that retried
 * commands are applied only once (Raft dissertation §6.3); everything else is in {@link KeyValueStore}.
 */

import {
  ByteReader,
  type Bytes,
  DecodeError,
  type Fingerprint,
  InvalidArgumentError,
  type LogIndex,
  type StateMachine,
  type StateMachineRestore,
  type Steps,
} from '@synod/core';
import { CallbackGuard, finishSteps, invariant, listOf, parseInteger, parseKnown } from '@synod/core/toolkit';
import { encodeTransaction } from './commands/command.js';
import { type CommandTag, splitTag } from './commands/command-format.js';
import { type Command, CommandRefusal, readFields } from './commands/command-reader.js';
import type { Alarm, ControlCommand, Lease } from './commands/control-command.js';
import { hasDuplicateKey } from './commands/duplicate-keys.js';
import { type RefusalCode, refusalReason } from './commands/refusal.js';
import {
  CommandRefusedError,
  type KvResult,
  type RangeResponse,
  type RefusedResult,
  readTransaction,
  type TransactionResult,
} from './commands/result.js';
import type {
  Compare,
  Operation,
  RangeRequest,
  SessionSequence,
  Transaction,
  TransactionCommand,
} from './commands/transaction.js';
import { bytesOf, isOneKey, type KeyText, keyOf, keyOfText, textOf } from './key-range.js';
import {
  type ByteSource,
  type Change,
  type KeyValue,
  type RevisionChanges,
  readKeyValue,
} from './key-value.js';
import { type KvLimits, limitNames, resolveLimits } from './limits.js';
import { KeyValueStore, reclaimStepBytes } from './store/key-value-store.js';
import { executeRange, readOneKey, resolveSort } from './store/range-query.js';
import { resultToStore, SessionTable, type StoredResult } from './store/session-table.js';
import { digestOf, type RestoredState, SnapshotReader, type State, snapshotOf } from './store/snapshot.js';
import { type KvContents, StoreBuilder, setupRecords } from './store/store-builder.js';
import { hasOperation } from './store/transaction-plan.js';
import { type BlockStore, memoryBlocks, versionsOf } from './versions/segment.js';
import { isLarge } from './versions/versioned-keys.js';

/** Options of a store. */
export interface KvOptions extends Partial<KvLimits> {
  /**
   * Where the versions are kept. The nodes of one group may use different kinds of block stores. Default: in memory.
   */
  readonly blocks?: BlockStore | undefined;
  /**
   * Called with errors that listeners throw. By default, such errors are ignored: a listener on one node must not
   * affect a command that all nodes apply.
   */
  readonly onListenerError?: (error: unknown) => void;
}

/** Callbacks for {@link KvStateMachine.subscribe}. Called synchronously on every node; they must not call `apply`. */
export interface KvListener {
  /** Called for each new revision, with the changes in the order of the operations. */
  onChange?(revision: number, changes: readonly Change[]): void;
  /** Called when the whole state has been replaced. The other callbacks do not report these changes. */
  onRestore?(): void;
  /** Called with the result of a command from {@link encodeTagged}, after the other callbacks. */
  onResult?(origin: number, request: number, result: KvResult): void;
  /** Called when a lease is granted or revoked. For a revocation, `ttlSeconds` is `undefined`. */
  onLease?(id: bigint, ttlSeconds: number | undefined): void;
  /** Called after each command that sets metadata. */
  onMetadata?(): void;
}

/** Result of {@link KvStateMachine.hashAt}. */
export interface RevisionHash {
  /** Unsigned 32-bit hash of the keys that existed at the requested revision. */
  readonly hash: number;
  /** Current revision of the store. */
  readonly revision: number;
  /** Revision of the last compaction; 0 if there was none. */
  readonly compactRevision: number;
}

/** Statistics of a store, for monitoring. */
export interface KvStats {
  /** Revision of the last change; 1 if there was none. */
  readonly revision: number;
  /** Number of keys. */
  readonly keys: number;
  /** Total size of all keys and values in bytes. */
  readonly bytes: number;
  /**
   * Size of the store in bytes, including history, leases, metadata and an overhead of about 65 bytes per version. The
   * same on every node.
   */
  readonly totalBytes: number;
  /** Number of open sessions. */
  readonly sessions: number;
}

/** A command after decoding, and before the search for duplicate keys. */
interface Decoded {
  readonly command: Uint8Array;
  readonly tag: CommandTag | undefined;
  readonly read: Command | RefusedResult;
}

/** Larger commands, and transactions with a longer list, are applied in steps. */
const shortMax = { bytes: 8192, operations: 4 };
const rangeNumbers = [
  'limit',
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
] as const;

/**
 * A replicated key-value store. Pass it to a replica as its state machine, propose commands made by the encoders of
 * this package, and query it locally; for linearizable results, query it after the replica's read barrier.
 *
 * @remarks Revisions are the same as in etcd: an empty store has revision 1, and every command that changes something
 * adds exactly 1. A list of more than 4096 keys or changes is a read-only proxy of an array, which decodes an element
 * each time that it is read.
 * @example
 * ```ts
 * const machine = new KvStateMachine();
 * machine.subscribe({ onChange: (revision, changes) => console.log(revision, changes.length) });
 * const result = await replica.propose(encodePut({ key: 'colour', value: 'green' }));
 * await replica.read(() => machine.get('colour'));
 * ```
 */
export class KvStateMachine implements StateMachine<KvResult> {
  /** Commands are not modified, and the parts that are kept are copied. */
  readonly readsCommandsInPlace = true;
  /** Versions are immutable, so a snapshot can be read while commands are applied. */
  readonly hasLazySnapshots = true;
  readonly #limits: KvLimits;
  readonly #options: KvOptions;
  readonly #guard = new CallbackGuard(({ error }) => this.#options.onListenerError?.(error));
  #changes = 0;
  #deletions = 0;
  #listeners: readonly KvListener[] = [];
  #store: KeyValueStore;
  #sessions: SessionTable;
  /** The digest from before the command that is being applied in steps, if there is one. */
  #digestBefore: string | undefined;
  /** The last command that {@link applyInSteps} has left to {@link apply}, so that it is not decoded twice. */
  #short: Decoded | undefined;

  /**
   * @param options - Limits, which must be the same on every node, and local options.
   * @throws InvalidArgumentError when a limit is out of range.
   */
  constructor(options: KvOptions = {}) {
    parseKnown(options, 'options', ['blocks', 'onListenerError', ...limitNames]);
    this.#limits = resolveLimits(options);
    this.#options = options;
    this.#store = this.#emptyStore();
    this.#sessions = new SessionTable(this.#limits.sessionsMax);
  }

  /** Revision of the last change; 1 if there was none. */
  get revision(): number {
    return this.#store.revision;
  }

  /** Revision of the last compaction, or 0 if there was none. Older revisions cannot be read. */
  get compactRevision(): number {
    return this.#store.keys.log.compactRevision;
  }

  /** Maximum size of the history in bytes: see {@link encodeSetHistoryLimit}. */
  get historyLimit(): number {
    return this.#store.historyLimit;
  }

  /** A small replicated table outside the keys and revisions, for data such as users. A restore replaces the map. */
  get metadata(): ReadonlyMap<string, string> {
    return this.#store.metadata.entries;
  }

  /** Grows by 1 with each command from {@link encodeSetMetadata}. */
  get metadataVersion(): number {
    return this.#store.metadata.version;
  }

  /**
   * Whether a command from {@link applyInSteps} has begun and not ended. Reads and {@link digest} then see the state
   * before it. {@link snapshot} and {@link hash} throw, and statistics and the keys of leases may be ahead.
   */
  get isApplying(): boolean {
    return this.#digestBefore !== undefined;
  }

  /** The active alarms. */
  get alarms(): readonly Alarm[] {
    return this.#store.alarms;
  }

  /**
   * Adds a listener.
   *
   * @returns A function that removes it.
   */
  subscribe(listener: KvListener): () => void {
    this.#listeners = [...this.#listeners, listener];
    return () => {
      this.#listeners = this.#listeners.filter((other) => other !== listener);
    };
  }

  /**
   * Applies one committed command.
   *
   * @param index - Index of the command in the log. If the command opens a session, this becomes the session id.
   * @param command - A command encoded by this package. Parts that are kept are copied.
   * @returns The result, the same on every node. An invalid command gives a result too: `refused`.
   */
  apply(index: LogIndex, command: Uint8Array): KvResult {
    const short = this.#short;
    this.#short = undefined;
    const decoded = short?.command === command ? short : this.#decode(command);
    return this.#applySimple(decoded) ?? finishSteps(this.#apply(index, decoded));
  }

  /** Like {@link apply}, for a replica. Returns `undefined` for a short command, which must be passed to `apply` next. */
  applyInSteps(index: LogIndex, command: Uint8Array): Steps<KvResult> | undefined {
    const decoded = command.length <= shortMax.bytes ? this.#decode(command) : undefined;
    this.#short = decoded !== undefined && this.#isShort(decoded.read) ? decoded : undefined;
    return this.#short === undefined ? this.#applyLong(index, command) : undefined;
  }

  /** Returns whether a command with this tag is refused with `METADATA_CHANGED`, now and at any later time. */
  isOutdated({ ifMetadataVersion, fences }: Pick<CommandTag, 'ifMetadataVersion' | 'fences'>): boolean {
    if (ifMetadataVersion === undefined || ifMetadataVersion >= this.metadataVersion) return false;
    return fences?.some((name) => Number(this.metadata.get(name)) > ifMetadataVersion) ?? true;
  }

  /**
   * Checks whether a command would be refused regardless of the state, because it is malformed, exceeds a limit or
   * changes a key twice. Changes nothing. Use it to refuse a command before proposing it.
   *
   * @param command - A command encoded by this package.
   * @param limits - Limits to check instead of the store's own.
   * @returns The refusal, or `undefined` if the result depends on the state.
   */
  check(command: Uint8Array, limits?: Partial<KvLimits>): RefusedResult | undefined {
    const resolved = limits === undefined ? this.#limits : resolveLimits(limits, this.#limits);
    const read = finishSteps(this.#checkKeys(this.#decode(command, resolved)));
    return read.type === 'refused' ? read : undefined;
  }

  /**
   * Reads one key from this node's state.
   *
   * @param key - The key: at least 1 byte.
   * @returns The key with its value and revisions, or `undefined` if it does not exist.
   * @throws InvalidArgumentError when the key is empty.
   */
  get(key: ByteSource): KeyValue | undefined {
    return this.#store.keys.get(textOf(keyOf(key)), this.revision);
  }

  /**
   * Reads keys from this node's state.
   *
   * @param request - Range, revision, limit, filters and order.
   * @returns The keys and their number.
   * @throws {@link CommandRefusedError} `COMPACTED` or `FUTURE_REVISION` when the store does not have the revision.
   * @throws InvalidArgumentError when the key is empty or a number is out of range.
   * @example All keys that begin with user/, newest first.
   * ```ts
   * machine.range({
   *   key: 'user/',
   *   rangeEnd: prefixRangeEnd('user/'),
   *   sort: { target: 'createRevision', order: 'descending' },
   * });
   * ```
   */
  range(request: RangeRequest): RangeResponse {
    const range = this.#checkedRange(request);
    if (isOneKey(range)) return readOneKey(this.#store.keys, range, this.revision);
    return finishSteps(executeRange(this.#store.keys, range, this.revision));
  }

  /**
   * Like {@link range}, in steps. The result is the one at the time of the first step, whatever is applied, compacted
   * or restored between the steps.
   */
  *rangeInSteps(request: RangeRequest): Steps<RangeResponse> {
    const { keys, revision } = this.#store;
    const range = this.#checkedRange(request);
    if (isOneKey(range)) return readOneKey(keys, range, revision);
    return yield* keys.log.pinned(executeRange(keys, range, revision));
  }

  /**
   * Runs a transaction without writes on this node's state.
   *
   * @param transaction - Compares, ranges and nested transactions.
   * @throws {@link CommandRefusedError} when it would be refused as a command.
   * @throws InvalidArgumentError when it contains a write, or {@link encodeTransaction} would throw.
   */
  query(transaction: Transaction): TransactionResult {
    return finishSteps(this.queryInSteps(transaction));
  }

  /** Like {@link query}, in steps. The whole transaction sees one state, whatever is applied between the steps. */
  *queryInSteps(transaction: Transaction): Steps<TransactionResult> {
    const read = yield* this.#checkKeys(this.#decode(encodeTransaction(transaction)));
    if (read.type === 'refused') throw this.#error(read.code);
    invariant(read.type === 'transaction', 'an encoded transaction must be decoded as a transaction');
    if (hasOperation(read.transaction, 'put') || hasOperation(read.transaction, 'deleteRange')) {
      throw new InvalidArgumentError('a query contains a put or a deletion: propose it as a command instead');
    }
    return readTransaction(yield* this.#store.keys.log.pinned(this.#run(read)));
  }

  /**
   * Iterates lazily over past changes, in the order of their revisions. Do not use the iterator after the next `apply`.
   *
   * @param revision - The first revision; may be in the future.
   * @param mayMatter - Selects changes by their key before they are decoded, which may leave a revision without
   * changes. Only an optimization: a large revision always has all its changes.
   * @throws {@link CommandRefusedError} `COMPACTED` when it is below {@link compactRevision}.
   */
  changesSince(revision: number, mayMatter?: (key: Uint8Array) => boolean): Iterable<RevisionChanges> {
    if (parseInteger(revision, 'revision', 0) < this.compactRevision) throw this.#error('COMPACTED');
    return this.#store.keys.changesBetween(revision, this.revision, mayMatter);
  }

  /**
   * Iterates lazily over the kept versions and tombstones of a key, newest first. Do not use the iterator after the
   * next `apply`.
   *
   * @param key - The key: at least 1 byte.
   * @throws InvalidArgumentError when the key is empty.
   */
  history(key: ByteSource): Iterable<KeyValue> {
    return upTo(this.revision, this.#store.keys.historyOf(textOf(keyOf(key))));
  }

  /**
   * Returns all kept versions and tombstones in the order of their revisions. Later commands do not affect the result.
   */
  versions(): Iterable<KeyValue> {
    const { revision, keys } = this.#store;
    const frozen = keys.log.freeze();
    return {
      *[Symbol.iterator]() {
        for (const encoded of versionsOf(frozen)) {
          const kv = readKeyValue(new ByteReader(encoded));
          if (kv.modRevision <= revision) yield kv;
        }
      },
    };
  }

  /** Returns the ids of all leases, in the order in which they were granted. */
  *leaseIds(): Iterable<bigint> {
    for (const { id } of this.#store.leases.granted) yield id;
  }

  /** Returns all leases, in the same order. Later commands do not affect the result. */
  leases(): readonly Lease[] {
    return this.#store.leases.granted.values();
  }

  /** Returns the granted time to live of a lease in seconds, or `undefined` if the lease does not exist. */
  leaseTtl(id: bigint): number | undefined {
    return this.#store.leases.granted.get(id)?.ttlSeconds;
  }

  /** Returns the last checkpoint of a lease (see {@link encodeCheckpointLeases}), or 0 if it has none. */
  leaseUsedMs(id: bigint): number {
    return this.#store.leases.granted.get(id)?.usedMs ?? 0;
  }

  /**
   * Returns the log index at which a lease was granted (0 after {@link load}), or `undefined` if the lease does not
   * exist.
   */
  leaseIndex(id: bigint): LogIndex | undefined {
    return this.#store.leases.granted.get(id)?.index;
  }

  /** Returns the keys of a lease in ascending order: at most `countMax`, and none below the key `first`. */
  leaseKeys(id: bigint, countMax?: number, first?: KeyText): readonly Bytes[] {
    const keys = this.#store.leases.keysOf(id, countMax, first);
    let bytes = 0;
    const isLazy = keys.some((key) => {
      bytes += key.length;
      return isLarge(keys.length, bytes);
    });
    return listOf(keys.length, (index) => keyOfText(keys[index] ?? ''), isLazy);
  }

  /**
   * Returns a hash of all keys, values and their revisions as they were at one revision. It is equal on all nodes, does
   * not change with a compaction, and takes O(log n).
   *
   * @param revision - The revision; 0 for the current one.
   * @throws {@link CommandRefusedError} `COMPACTED` or `FUTURE_REVISION` when the store does not have the revision.
   */
  hashAt(revision = 0): RevisionHash {
    const hash = this.#store.keys.hashAt(this.#readable(revision) || this.revision);
    return { hash, revision: this.revision, compactRevision: this.compactRevision };
  }

  /**
   * Spends up to about ten milliseconds freeing the space of compacted versions. Every command also frees some
   * space, so this call is needed only for an idle store. The call affects only this node and does not change the
   * replicated state.
   *
   * @returns Whether there may be more to free.
   */
  reclaim(): boolean {
    return this.#store.keys.reclaim(reclaimStepBytes);
  }

  /**
   * Returns a digest of the whole logical state, including sessions. Equal on nodes that have applied the same
   * commands. Reads every byte of the state, so its duration is proportional to the size.
   */
  hash(): Fingerprint {
    return finishSteps(this.hashInSteps());
  }

  /** Like {@link hash}, in steps. The result is the one at the time of this call. */
  hashInSteps(): Steps<Fingerprint> {
    return digestOf(this.#state());
  }

  /** Limits that influence the results of commands. Nodes compare them, and refuse peers with different ones. */
  get settings(): Readonly<Record<string, number>> {
    return { ...this.#limits };
  }

  /**
   * Returns a digest for comparing replicas while they run. Cheap, because it is updated with every change. Covers the
   * current keys, leases and metadata, but only the sizes of history, alarms and sessions; {@link hash} covers
   * everything.
   */
  digest(): string {
    if (this.#digestBefore !== undefined) return this.#digestBefore;
    const { revision, keys, leases, metadata, alarms, totalBytes } = this.#store;
    const sizes = [totalBytes, this.historyLimit, alarms.length, this.#sessions.size];
    return [
      revision,
      this.compactRevision,
      keys.hash,
      leases.hash,
      metadata.hash,
      metadata.version,
      ...sizes,
    ].join(' ');
  }

  /** Returns statistics for monitoring. Cheap: nothing needs to be computed. */
  stats(): KvStats {
    const { revision, keys, totalBytes } = this.#store;
    return { revision, bytes: keys.bytes, totalBytes, keys: keys.size, sessions: this.#sessions.size };
  }

  /**
   * Numbers of keys that commands have written and deleted in this process. They are not part of the replicated state.
   */
  get changeCounts(): Readonly<Record<Change['type'], number>> {
    return { put: this.#changes - this.#deletions, delete: this.#deletions };
  }

  /**
   * Returns the current state as bytes, in chunks of at most 64 KiB that the caller may keep, but must not modify.
   *
   * @remarks Taken immediately and without copying the keys. Commands that are applied while the snapshot is read do
   * not affect it.
   * @returns The chunks in order; can be iterated more than once.
   */
  snapshot(): Iterable<Bytes> {
    const state = this.#state();
    return { [Symbol.iterator]: () => snapshotOf(state) };
  }

  /**
   * Starts to replace the whole state with a snapshot.
   *
   * @returns An object that receives the bytes. Its `write` and `finish` throw DecodeError when the snapshot is damaged
   * or truncated, and {@link LimitsDifferError} when it is from a store with other limits. The old state remains until
   * `finish` succeeds.
   */
  restore(): StateMachineRestore {
    const reader = new SnapshotReader(this.#limits, this.#emptyStore());
    return { write: (chunk) => reader.write(chunk), finish: () => this.#replace(reader.finish()) };
  }

  /**
   * Replaces the whole state with data from another system. This is not replicated: use a machine without a replica,
   * and start a group from its {@link snapshot}.
   *
   * @param contents - Versions, revisions, leases and metadata.
   * @throws DecodeError when they are inconsistent, InvalidArgumentError when a number is out of range. The old state
   * then remains.
   */
  load(contents: KvContents): void {
    const store = this.#emptyStore();
    const builder = new StoreBuilder(store);
    for (const record of setupRecords(contents)) builder.setUp(record);
    for (const kv of contents.versions) builder.add(kv);
    builder.finish(
      parseInteger(contents.revision, 'revision', 1),
      parseInteger(contents.compactRevision, 'compactRevision', 0),
    );
    this.#replace({ store, sessions: new SessionTable(this.#limits.sessionsMax) });
  }

  /**
   * Raises the revision and compacts the history, so that a store from a backup does not use lost revisions again and
   * cancels the watches of earlier ones. Like {@link load}, this is not replicated.
   *
   * @param count - Number of revisions to leave out.
   * @throws InvalidArgumentError when it is not an integer from 1, or the revision would exceed 2^52.
   */
  skipRevisions(count: number): void {
    this.#store.revision += parseInteger(count, 'count', 1, 2 ** 52 - this.revision);
    finishSteps(this.#store.keys.compact(this.revision));
  }

  #emptyStore(): KeyValueStore {
    return new KeyValueStore(this.#limits, this.#options.blocks ?? memoryBlocks);
  }

  #replace({ store, sessions }: RestoredState): void {
    this.#store = store;
    this.#sessions = sessions;
    this.#notify((listener) => listener.onRestore?.());
  }

  #isShort(read: Decoded['read']): boolean {
    if (read.type === 'revokeLease') return this.#store.leases.keysOf(read.id, 1).length === 0;
    if (read.type !== 'transaction') return read.type !== 'compact';
    const { compares, success, failure } = read.transaction;
    return isShortList(compares) && isShortList(success) && isShortList(failure);
  }

  *#applyLong(index: LogIndex, command: Uint8Array): Steps<KvResult> {
    this.#digestBefore = this.digest();
    const result = yield* this.#apply(index, this.#decode(command), true);
    this.#digestBefore = undefined;
    return result;
  }

  /** Applies a command without generators if {@link KeyValueStore.executeSimple} can. Otherwise changes nothing. */
  #applySimple({ tag, read }: Decoded): KvResult | undefined {
    if (read.type !== 'transaction' || read.sequence !== undefined) return undefined;
    if (tag !== undefined && this.#refusalOfTag(tag, read) !== undefined) return undefined;
    const store = this.#store;
    const { bytes } = store.keys.log;
    const result = store.executeSimple(read.transaction);
    if (result === undefined) return undefined;
    this.#reportChanges();
    this.#changes++;
    if (store.needsMaintenance) finishSteps(store.maintain(store.keys.log.bytes - bytes));
    return this.#reportResult(tag, result);
  }

  *#apply(index: LogIndex, decoded: Decoded, isLong = false): Steps<KvResult> {
    const { tag } = decoded;
    const read = yield* this.#checkKeys(decoded);
    const { revision, keys } = this.#store;
    const { deletions } = keys;
    const { lastId, bytes } = keys.log;
    const steps = this.#execute(index, read);
    const result = (tag && this.#refusalOfTag(tag, read)) ?? (yield* isLong ? keys.log.pinned(steps) : steps);
    // Do this before enforcing the history limit, which may discard the previous versions.
    if (this.revision > revision) this.#reportChanges();
    this.#changes += keys.log.lastId - lastId;
    this.#deletions += keys.deletions - deletions;
    yield* this.#store.maintain(read.type === 'compact' ? 2 * reclaimStepBytes : keys.log.bytes - bytes);
    return this.#reportResult(tag, result);
  }

  #decode(command: Uint8Array, limits = this.#limits): Decoded {
    let tag: CommandTag | undefined;
    try {
      const parts = splitTag(command);
      tag = parts.tag;
      return { command, tag, read: readFields(parts.body, limits) };
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      const code = error instanceof CommandRefusal ? error.refusal : 'MALFORMED_COMMAND';
      return { command, tag, read: this.#refused(code, limits) };
    }
  }

  *#checkKeys({ read }: Decoded): Steps<Decoded['read']> {
    const isRefused = read.type === 'transaction' && (yield* hasDuplicateKey(read.transaction));
    return isRefused ? this.#refused('DUPLICATE_KEY') : read;
  }

  #refusalOfTag(tag: CommandTag, read: Decoded['read']): RefusedResult | undefined {
    const { ifMetadataVersion = this.metadataVersion, quotaBytes } = tag;
    const isStrict = tag.fences === undefined || read.type === 'setMetadata';
    if (isStrict ? ifMetadataVersion !== this.metadataVersion : this.isOutdated(tag))
      return this.#refused('METADATA_CHANGED');
    return quotaBytes !== undefined && this.#store.totalBytes > quotaBytes
      ? this.#refused('NO_SPACE')
      : undefined;
  }

  *#execute(index: LogIndex, read: Command | RefusedResult): Steps<KvResult> {
    if (read.type === 'transaction') {
      return yield* read.sequence === undefined ? this.#run(read) : this.#runInSession(read, read.sequence);
    }
    if (read.type === 'openSession') {
      this.#sessions.open(index);
      return { type: 'session', id: index };
    }
    if (read.type === 'closeSession') {
      return this.#sessions.close(read.session)
        ? { type: 'session', id: read.session }
        : this.#refused('SESSION_EXPIRED');
    }
    return read.type === 'refused' ? read : yield* this.#control(index, read);
  }

  *#runInSession(
    command: TransactionCommand,
    { session: id, sequence }: SessionSequence,
  ): Steps<StoredResult> {
    const session = this.#sessions.get(id);
    if (session === undefined) return this.#refused('SESSION_EXPIRED');
    if (sequence <= session.sequence) {
      this.#sessions.set(session);
      if (sequence < session.sequence) return this.#refused('SEQUENCE_STALE');
      invariant(session.result !== undefined, 'a session with an applied command must have a result');
      return session.result;
    }
    // Refusals are stored too. Otherwise a delayed duplicate of a refused command could still be applied later.
    const result = yield* this.#run(command);
    this.#sessions.set({ id, sequence, result: resultToStore(result, this.#limits.sessionResultBytesMax) });
    return result;
  }

  *#run(command: TransactionCommand): Steps<StoredResult> {
    const result = yield* this.#store.execute(command.transaction);
    return typeof result === 'string' ? this.#refused(result) : result;
  }

  *#control(index: LogIndex, command: ControlCommand): Steps<KvResult> {
    const refusal = yield* this.#store.control(index, command);
    if (refusal !== undefined) return this.#refused(refusal);
    this.#notify((listener) => {
      if (command.type === 'grantLease')
        return listener.onLease?.(command.lease.id, command.lease.ttlSeconds);
      if (command.type === 'revokeLease') return listener.onLease?.(command.id, undefined);
      return command.type === 'setMetadata' ? listener.onMetadata?.() : undefined;
    });
    return { type: 'done', revision: this.revision };
  }

  #reportChanges(): void {
    if (!this.#listeners.some((listener) => listener.onChange !== undefined)) return;
    for (const { revision, changes } of this.#store.keys.changesBetween(this.revision, this.revision)) {
      this.#notify((listener) => listener.onChange?.(revision, changes));
    }
  }

  #reportResult(tag: CommandTag | undefined, result: KvResult): KvResult {
    if (tag !== undefined) this.#notify((listener) => listener.onResult?.(tag.origin, tag.request, result));
    return result;
  }

  /** Calls all listeners. Their errors must not affect this node. */
  #notify(call: (listener: KvListener) => unknown): void {
    for (const listener of this.#listeners) this.#guard.run('listener', () => call(listener));
  }

  #checkedRange(request: RangeRequest): RangeRequest<Uint8Array> {
    const { key, rangeEnd } = request;
    this.#readable(request.revision ?? 0);
    for (const name of rangeNumbers) parseInteger(request[name] ?? 0, name, 0);
    if (request.sort !== undefined) resolveSort(request.sort);
    const [first, end] = [keyOf(key), rangeEnd === undefined ? undefined : bytesOf(rangeEnd)];
    if (first === key && end === rangeEnd) return request as RangeRequest<Uint8Array>;
    return { ...request, key: first, rangeEnd: end ?? new Uint8Array(0) };
  }

  #readable(revision: number): number {
    const refusal = this.#store.refusalOfRead(parseInteger(revision, 'revision', 0));
    if (refusal !== undefined) throw this.#error(refusal);
    return revision;
  }

  #refused(code: RefusalCode, limits = this.#limits): RefusedResult {
    return { type: 'refused', code, reason: refusalReason(code, limits) };
  }

  #error(code: RefusalCode): CommandRefusedError {
    return new CommandRefusedError(code, refusalReason(code, this.#limits));
  }

  #state(): State {
    invariant(!this.isApplying, 'the whole state must not be read between the steps of a command');
    const { revision, keys, leases, metadata, alarms, historyLimit } = this.#store;
    return {
      limits: this.#limits,
      revision,
      compactRevision: this.compactRevision,
      historyLimit,
      alarms,
      leases: leases.granted.values(),
      metadata: [...metadata.entries],
      metadataVersion: metadata.version,
      sessions: this.#sessions.list(),
      keyCount: keys.size,
      versions: keys.log.freeze(),
    };
  }
}

function isShortList(items: readonly (Compare<Uint8Array> | Operation<Uint8Array>)[]): boolean {
  return items.length <= shortMax.operations && items.every((item) => 'key' in item && isOneKey(item));
}

function* upTo(revision: number, versions: Iterable<KeyValue>): Generator<KeyValue> {
  for (const kv of versions) if (kv.modRevision <= revision) yield kv;
}
