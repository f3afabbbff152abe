/**
 * Reads keys, history and leases from the local state of a store. The methods named `...InSteps` are generators that
 * yield about once per millisecond, so that other work, including commands, can run between their steps.
 */
import { ByteReader, type Bytes, InvalidArgumentError, type LogIndex, type Steps } from '@synod/core';
import { invariant, parseInteger } from '@synod/core/toolkit';
import { finishSteps } from '@synod/node/internal/tasks';
import { encodeTransaction } from './commands/command.js';
import { CommandRefusal, readFields } from './commands/command-reader.js';
import type { Lease } from './commands/control-command.js';
import { CommandRefusedError, type RangeResponse, type TransactionResult } from './commands/result.js';
import type { RangeRequest, Transaction } from './commands/transaction.js';
import { bytesOf, isOneKey, type KeyText, keyOf, keyOfText, textOf } from './key-range.js';
import { type ByteSource, type KeyValue, type RevisionChanges, readKeyValue } from './key-value.js';
import { listOf } from './long-lists.js';
import type { KeyValueStore } from './store/key-value-store.js';
import { queryLockKeys } from './store/lock-keys.js';
import { PositionList } from './store/position-list.js';
import { executeRange, readOneKey } from './store/range-query.js';
import { hasOperation } from './store/transaction-plan.js';
import { versionsOf } from './versions/segment.js';
import { isLarge, versionAt } from './versions/versioned-keys.js';

const rangeNumbers = [
  'limit',
  'minModRevision',
  'maxModRevision',
  'minCreateRevision',
  'maxCreateRevision',
] as const;

/**
 * The queries of a {@link KvStateMachine}. They read this node's state, so for a linearizable result, call them after the
 * node's read barrier.
 *
 * @remarks A list of more than 4096 keys or changes is a read-only proxy of an array, which decodes an element each time
 * that it is read.
 */
export abstract class KvQueries {
  protected abstract store: KeyValueStore;

  /**
   * Reads one key from this node's state.
   *
   * @param key - The key: at least 1 byte.
   * @returns The key with its value and revisions, or `undefined` if it does not exist.
   * @throws InvalidArgumentError when the key is empty.
   */
  get(key: ByteSource): KeyValue | undefined {
    return this.store.keys.get(textOf(keyOf(key)), this.store.revision);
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
    return finishSteps(this.rangeInSteps(request));
  }

  /**
   * Like {@link range}, but runs in steps. The result reflects the state at the first step, even if the store is
   * changed, compacted or restored between the steps.
   */
  *rangeInSteps(request: RangeRequest): Steps<RangeResponse> {
    const { keys, revision } = this.store;
    const range = this.#checkedRange(request);
    if (isOneKey(range)) return readOneKey(keys, range, revision);
    return yield* keys.log.pinned(executeRange(keys, range, revision));
  }

  /**
   * Runs a read-only transaction in steps. Commands that are applied between the steps do not affect the data that it
   * reads. However, a compaction can cause a range with a `revision` to be refused.
   *
   * @param transaction - Compares, ranges and nested transactions.
   * @throws {@link CommandRefusedError} when it would be refused as a command.
   * @throws InvalidArgumentError when it contains a write, or {@link encodeTransaction} would throw.
   */
  *queryInSteps(transaction: Transaction): Steps<TransactionResult> {
    const query = checkedQuery(transaction);
    if (hasOperation(query, 'put') || hasOperation(query, 'deleteRange'))
      throw new InvalidArgumentError('a query contains a put or a deletion: propose it as a command instead');
    const result = yield* this.store.keys.log.pinned(this.store.execute(query));
    if (typeof result === 'string') throw new CommandRefusedError(result);
    return result;
  }

  /**
   * Like {@link queryInSteps}, for a query that lists the keys under a lock's prefix. The result may omit keys that do
   * not represent a holder or a waiter of the lock.
   */
  *lockQueryInSteps(transaction: Transaction<Uint8Array>): Steps<TransactionResult> {
    const { store } = this;
    return yield* store.keys.log.pinned(
      queryLockKeys(store, transaction, (query) => this.queryInSteps(query)),
    );
  }

  /**
   * Iterates lazily over past changes, in the order of their revisions. Do not use the iterator after the next `apply`.
   *
   * @param revision - The first revision; may be in the future.
   * @param mayMatter - Filters changes by key before they are decoded, so a revision may be yielded with no changes.
   * This is only an optimization: the filter is ignored if a revision has very many or very large changes.
   * @throws {@link CommandRefusedError} `COMPACTED` when `revision` is below {@link KvStateMachine.compactRevision}.
   */
  changesSince(revision: number, mayMatter?: (key: Uint8Array) => boolean): Iterable<RevisionChanges> {
    if (parseInteger(revision, 'revision', 0) < this.store.keys.log.compactRevision)
      throw new CommandRefusedError('COMPACTED');
    return this.store.keys.changesBetween(revision, this.store.revision, mayMatter);
  }

  /**
   * Iterates lazily over the kept versions and tombstones of a key, newest first. Do not use the iterator after the
   * next `apply`.
   *
   * @param key - The key: at least 1 byte.
   * @throws InvalidArgumentError when the key is empty.
   */
  *history(key: ByteSource): Iterable<KeyValue> {
    const { revision, keys } = this.store;
    for (const kv of keys.historyOf(textOf(keyOf(key)))) if (kv.modRevision <= revision) yield kv;
  }

  /**
   * Returns all kept versions and tombstones in the order of their revisions. Later commands do not affect the result.
   */
  versions(): Iterable<KeyValue> {
    const { revision, keys } = this.store;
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
    for (const { id } of this.store.leases.granted) yield id;
  }

  /** Returns all leases, in the same order. Later commands do not affect the result. */
  leases(): readonly Lease[] {
    return this.store.leases.granted.values();
  }

  /** Returns the granted time to live of a lease in seconds, or `undefined` if the lease does not exist. */
  leaseTtl(id: bigint): number | undefined {
    return this.store.leases.granted.get(id)?.ttlSeconds;
  }

  /** Returns how much of a lease's TTL had elapsed when the leader last stored this time (`checkpointLeases`), or 0. */
  leaseUsedMs(id: bigint): number {
    return this.store.leases.granted.get(id)?.usedMs ?? 0;
  }

  /**
   * Returns the log index at which a lease was granted (0 after {@link KvStateMachine.load}), or `undefined` if the lease does not
   * exist.
   */
  leaseIndex(id: bigint): LogIndex | undefined {
    return this.store.leases.granted.get(id)?.index;
  }

  /** Returns the keys of a lease in ascending order: at most `countMax`, and none below the key `first`. */
  leaseKeys(id: bigint, countMax?: number, first?: KeyText): readonly Bytes[] {
    return keyList(this.store.leases.keysOf(id, countMax, first));
  }

  /**
   * Returns the keys of a lease in ascending order, as they are when the generator starts. Do not start it while
   * {@link KvStateMachine.isApplying} is true, because a partly applied command may still have keys to attach.
   */
  *leaseKeysInSteps(id: bigint): Steps<readonly Bytes[]> {
    const { keys, leases, revision } = this.store;
    const found = new PositionList();
    const add = (key: KeyText) => {
      const position = keys.find(key, revision);
      invariant(position !== undefined, 'the keys of a lease must exist');
      found.push(position);
    };
    yield* keys.log.pinned(leases.visitKeys(id, add));
    return found.decoded((position) => versionAt(position).key);
  }

  /**
   * Returns an unsigned 32-bit hash of all keys, values and their revisions as they were at one revision. It is equal on
   * all nodes, does not change with a compaction, and takes O(log n).
   *
   * @param revision - The revision; 0 for the current one.
   * @throws {@link CommandRefusedError} `COMPACTED` or `FUTURE_REVISION` when the store does not have the revision.
   */
  hashAt(revision = 0): number {
    return this.store.keys.hashAt(this.#readable(revision) || this.store.revision);
  }

  #checkedRange(request: RangeRequest): RangeRequest<Uint8Array> {
    const { key, rangeEnd } = request;
    this.#readable(request.revision ?? 0);
    for (const name of rangeNumbers) parseInteger(request[name] ?? 0, name, 0);
    const first = keyOf(key);
    const end = rangeEnd === undefined ? undefined : bytesOf(rangeEnd);
    if (first === key && end === rangeEnd) return request as RangeRequest<Uint8Array>;
    return { ...request, key: first, rangeEnd: end ?? new Uint8Array(0) };
  }

  #readable(revision: number): number {
    const refusal = this.store.refusalOfRead(parseInteger(revision, 'revision', 0));
    if (refusal !== undefined) throw new CommandRefusedError(refusal);
    return revision;
  }
}

function keyList(keys: readonly KeyText[]): readonly Bytes[] {
  let bytes = 0;
  const isLazy = keys.some((key) => {
    bytes += key.length;
    return isLarge(keys.length, bytes);
  });
  return listOf(keys.length, (index) => keyOfText(keys[index] ?? ''), isLazy);
}

/** Checks a transaction against the limits of a command, and converts its keys and values to bytes. */
function checkedQuery(transaction: Transaction): Required<Transaction<Uint8Array>> {
  try {
    const command = readFields(encodeTransaction(transaction));
    invariant(command.type === 'transaction', 'an encoded transaction must be decoded as a transaction');
    return command.transaction;
  } catch (error) {
    throw error instanceof CommandRefusal ? new CommandRefusedError(error.refusal) : error;
  }
}
