/**
 * Plans a transaction: evaluates its compares, selects the operations to execute, and checks whether it must be
 * refused. All of this uses the state before the first change, as in etcd, so a refused transaction needs no rollback.
 */

import { isTrue } from './compare.js';
import { textOf } from './key-text.js';
import type { LeaseTable } from './lease-table.js';
import { ReadBudget } from './read-budget.js';
import type { RefusalCode } from './refusal.js';
import type { Compare, Operation, PutOperation, Transaction } from './transaction.js';
import type { VersionedKeys } from './versions/versioned-keys.js';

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
