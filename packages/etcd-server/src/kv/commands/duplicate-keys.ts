/**
 * Checks that a transaction changes each key at most once (etcd: "duplicate key given in txn request"). The `success`
 * and `failure` operations of the same transaction may change the same key, because only one of the lists is executed.
 * Deletions may overlap. Takes O(n log n) for each level of nesting.
 */
import type { Steps } from '@synod/core';
import { addWork, isStepFull } from '@synod/node/internal/tasks';
import { contains, intervalOf, type KeyInterval } from '../key-range.js';
import type { Operation, Transaction } from './transaction.js';

/** A put or a deletion. */
interface Write extends KeyInterval {
  readonly isPut: boolean;
  /** The item of the list being checked that makes this write: the write itself, or a transaction containing it. */
  owner: Operation<Uint8Array>;
}

/** Returns whether operations that can be executed together put the same key twice, or put and delete it. */
export function* hasDuplicateKey(transaction: Required<Transaction<Uint8Array>>): Steps<boolean> {
  return (yield* writesOf(transaction)) === undefined;
}

// Returns the writes of both lists, or `undefined` when a duplicate was found.
function* writesOf({ success = [], failure = [] }: Transaction<Uint8Array>): Steps<Write[] | undefined> {
  let all: Write[] = [];
  for (const operations of [success, failure]) {
    const writes: Write[] = [];
    for (const owner of operations) {
      if (owner.type === 'transaction') {
        const nested = yield* writesOf(owner);
        if (nested === undefined) return undefined;
        for (const write of nested) {
          write.owner = owner;
          addWork(write.first.length);
          writes.push(write);
        }
      } else if (owner.type !== 'range') {
        const { first, end } = intervalOf(owner);
        writes.push({ first, end, isPut: owner.type === 'put', owner });
      }
      if (isStepFull()) yield;
    }
    if (operations.length > 1 && hasConflict(writes.sort(byKey))) return undefined;
    all = all.concat(writes);
  }
  return all;
}

// Sorts by first key. If a deletion and a put start at the same key, the deletion comes first.
function byKey(left: Write, right: Write): number {
  if (left.first === right.first) return Number(left.isPut) - Number(right.isPut);
  return left.first < right.first ? -1 : 1;
}

// Returns whether a put overlaps a write with a different `owner`. Of the writes visited so far, `furthest` is the one
// whose key range ends last. `second` is the one that ends last among those whose owner is not `furthest.owner`.
function hasConflict(sorted: readonly Write[]): boolean {
  let furthest: Write | undefined;
  let second: Write | undefined;
  for (const write of sorted) {
    const other = write.owner === furthest?.owner ? second : furthest;
    if (write.isPut && other !== undefined && contains(other, write.first)) return true;
    if (endsAfter(write, furthest)) {
      furthest = write;
      second = other;
    } else if (write.owner !== furthest?.owner && endsAfter(write, second)) second = write;
  }
  return false;
}

function endsAfter({ end }: Write, other: Write | undefined): boolean {
  return other === undefined || (other.end !== undefined && (end === undefined || end > other.end));
}
