/**
 * Plans a transaction: evaluates its compares, selects the operations to execute, and checks whether it must be
 * refused. All of this uses the state before the first change, as in etcd, so a refused transaction needs no rollback.
 */

import { compareBytes } from '@synod/core';
import { unreachable } from '@synod/core/internal';
import type { RefusalCode } from '../commands/refusal.js';
import type {
  Compare,
  CompareResult,
  DeleteRangeOperation,
  KeyRange,
  Operation,
  PutOperation,
  RangeOperation,
  Transaction,
} from '../commands/transaction.js';
import { intervalOf, isOneKey, type KeyText, textOf } from '../key-range.js';
import type { KeyValue } from '../key-value.js';
import { repeatedBytesMax } from '../limits.js';
import type { KeyView, VersionedKeys } from '../versions/versioned-keys.js';
import type { LeaseTable } from './lease-table.js';
import { sortsOrFilters } from './range-query.js';

/**
 * Whether the compares succeeded, for the transaction and for each nested transaction that will be executed. An outer
 * transaction comes before its nested ones, which follow in operation order.
 */
export type Choices = readonly boolean[];

/** The parts of a store that a plan depends on. */
interface PlannedStore {
  readonly keys: VersionedKeys;
  readonly leases: LeaseTable;
  refusalOfRead(revision: number): RefusalCode | undefined;
}

/** Plans a transaction, or returns the reason to refuse it. */
export function planTransaction(
  store: PlannedStore,
  transaction: Transaction<Uint8Array>,
  scannedKeysMax: number,
): Choices | RefusalCode {
  const planner = new Planner(store, scannedKeysMax);
  return planner.plan(transaction) ?? planner.choices;
}

/** Returns the list of operations that a compare result selects. */
export function chosen(
  transaction: Transaction<Uint8Array>,
  succeeded: boolean,
): readonly Operation<Uint8Array>[] {
  return (succeeded ? transaction.success : transaction.failure) ?? [];
}

/** Returns whether a transaction contains an operation of the given type, in either branch and at any depth. */
export function hasOperation(transaction: Transaction<Uint8Array>, type: 'put' | 'deleteRange'): boolean {
  return [...chosen(transaction, true), ...chosen(transaction, false)].some((operation) =>
    operation.type === 'transaction' ? hasOperation(operation, type) : operation.type === type,
  );
}

class Planner {
  readonly choices: boolean[] = [];
  readonly #store: PlannedStore;
  readonly #budget: ReadBudget;

  constructor(store: PlannedStore, scannedKeysMax: number) {
    this.#store = store;
    this.#budget = new ReadBudget(store.keys, scannedKeysMax);
  }

  plan(transaction: Transaction<Uint8Array>): RefusalCode | undefined {
    const compares = transaction.compares ?? [];
    for (const compare of compares) this.#budget.scan(compare);
    if (this.#budget.isExceeded) return 'TOO_MANY_KEYS';
    const succeeded = this.#areAllTrue(compares);
    this.choices.push(succeeded);
    for (const operation of chosen(transaction, succeeded)) {
      const refusal = this.#refusalOf(operation);
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  #areAllTrue(compares: readonly Compare<Uint8Array>[]): boolean {
    for (const compare of compares) {
      if (!isTrue(this.#store.keys, compare)) return false;
    }
    return true;
  }

  #refusalOf(operation: Operation<Uint8Array>): RefusalCode | undefined {
    if (operation.type === 'transaction') return this.plan(operation);
    if (operation.type === 'range') {
      const refusal = this.#store.refusalOfRead(operation.revision ?? 0);
      if (refusal !== undefined) return refusal;
      this.#budget.read(operation);
    } else this.#budget.write(operation);
    if (this.#budget.isExceeded) return 'TOO_MANY_KEYS';
    return operation.type === 'put' ? this.#refusalOfPut(operation) : undefined;
  }

  // No other operation of the transaction may change the same key, so the put will see the current state.
  #refusalOfPut(put: PutOperation<Uint8Array>): RefusalCode | undefined {
    const { lease = 0n } = put;
    if (lease !== 0n && !this.#store.leases.granted.has(lease)) return 'LEASE_NOT_FOUND';
    if (put.ignoreValue !== true && put.ignoreLease !== true) return undefined;
    return this.#store.keys.get(textOf(put.key)) === undefined ? 'KEY_NOT_FOUND' : undefined;
  }
}

/**
 * Evaluates compares like etcd (Compare in rpc.proto): with a range, the condition must be true for all keys. The
 * version, revisions and lease of an absent key count as 0.
 */
function isTrue(keys: KeyView, compare: Compare<Uint8Array>): boolean {
  if (isOneKey(compare)) return isTrueFor(keys.get(textOf(compare.key)), compare);
  const interval = intervalOf(compare);
  // If the range contains no keys, compare an absent key instead, like etcd.
  if (keys.count(interval) === 0) return isTrueFor(undefined, compare);
  let all = true;
  keys.visit(interval, (kv) => {
    all = isTrueFor(kv, compare);
    return all;
  });
  return all;
}

function isTrueFor(kv: KeyValue | undefined, compare: Compare<Uint8Array>): boolean {
  if (compare.target === 'lease') return isResult(Number((kv?.lease ?? 0n) - compare.value), compare.result);
  if (compare.target !== 'value')
    return isResult((kv?.[compare.target] ?? 0) - compare.value, compare.result);
  return kv !== undefined && isResult(compareBytes(kv.value, compare.value), compare.result);
}

function isResult(difference: number, result: CompareResult): boolean {
  switch (result) {
    case 'equal':
      return difference === 0;
    case 'greater':
      return difference > 0;
    case 'less':
      return difference < 0;
    case 'not-equal':
      return difference !== 0;
    default:
      return unreachable(result);
  }
}

/**
 * The limit on history lookups per transaction, as a multiple of `scannedKeysMax`. Lookups have a higher limit than
 * scanned keys because they need no memory.
 */
const lookupsPerKey = 4;

/**
 * Limits what one transaction reads. Every node applies a command, and applies it again after a restart, so a small
 * command that reads the same data thousands of times could otherwise stop a group permanently. Adds up upper bounds
 * for the reads of a transaction before it is executed. The same on every node.
 */
class ReadBudget {
  readonly #keys: VersionedKeys;
  #keysLeft: number;
  #lookupsLeft: number;
  #bytesLeft: number;
  /**
   * Write operations since the last range operation. Their size is computed only if another range operation follows,
   * which is rare.
   */
  readonly #writes: (PutOperation<Uint8Array> | DeleteRangeOperation<Uint8Array>)[] = [];
  #putSizes: Map<KeyText, number> | undefined;
  #putBytes = 0;
  #deletedKeys = 0;

  constructor(keys: VersionedKeys, scannedKeysMax: number) {
    this.#keys = keys;
    this.#keysLeft = scannedKeysMax;
    this.#lookupsLeft = lookupsPerKey * scannedKeysMax;
    this.#bytesLeft = keys.log.bytes + repeatedBytesMax;
  }

  get isExceeded(): boolean {
    return this.#keysLeft < 0 || this.#lookupsLeft < 0 || this.#bytesLeft < 0;
  }

  /** Counts all keys of a range as they were before the transaction. */
  scan(range: KeyRange<Uint8Array>, view: KeyView = this.#keys): void {
    if (this.isExceeded) return;
    const interval = intervalOf(range);
    if (!isOneKey(range)) this.#keysLeft -= view.count(interval);
    if (!this.isExceeded) this.#bytesLeft -= view.bytesIn(interval, Number.POSITIVE_INFINITY);
  }

  /** Counts a write, because later range operations can read the written data. */
  write(operation: PutOperation<Uint8Array> | DeleteRangeOperation<Uint8Array>): void {
    this.#writes.push(operation);
    if (operation.type === 'deleteRange' && operation.prevKv === true) this.scan(operation);
  }

  /** Counts a range operation, whose revision must be readable. */
  read(range: RangeOperation<Uint8Array>): void {
    const { revision = 0, limit = 0 } = range;
    const interval = intervalOf(range);
    const putSizes = this.#measureWrites();
    if (revision > 0) {
      // At a past revision, even a request for only the count has to visit every key, including those that were created
      // later.
      if (!isOneKey(range)) this.#lookupsLeft -= this.#keys.countWithDeleted(interval) + putSizes.size;
      this.scan(range, this.#keys.at(revision));
    } else if (isOneKey(range)) {
      this.#bytesLeft -= putSizes.get(interval.first) ?? this.#keys.bytesIn(interval, 1);
    } else if (range.countOnly !== true) {
      const keysMax =
        limit > 0 && !sortsOrFilters(range) ? limit + this.#deletedKeys : Number.POSITIVE_INFINITY;
      this.#keysLeft -= Math.min(keysMax, this.#keys.count(interval) + putSizes.size);
      if (!this.isExceeded) this.#bytesLeft -= this.#keys.bytesIn(interval, keysMax + 1) + this.#putBytes;
    }
  }

  #measureWrites(): ReadonlyMap<KeyText, number> {
    this.#putSizes ??= new Map();
    for (const write of this.#writes.splice(0)) {
      if (write.type === 'deleteRange') this.#deletedKeys += this.#keys.count(intervalOf(write));
      else {
        const bytes = write.key.length + (write.value?.length ?? this.#keys.bytesIn(intervalOf(write), 1));
        this.#putSizes.set(textOf(write.key), bytes);
        this.#putBytes += bytes;
      }
    }
    return this.#putSizes;
  }
}
