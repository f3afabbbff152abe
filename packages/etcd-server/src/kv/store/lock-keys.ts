/** Finds the holders and waiters of a lock by their leases, so that data under the lock's name costs nothing. */
import type { Steps } from '@synod/core';
import { isStepFull } from '@synod/node/internal/tasks';
import type { TransactionResult } from '../commands/result.js';
import type { Transaction } from '../commands/transaction.js';
import { intervalOf } from '../key-range.js';
import type { KeyValue } from '../key-value.js';
import { sortInSteps } from '../long-lists.js';
import type { KeyValueStore } from './key-value-store.js';
import { matchesFilter, withoutValue } from './range-query.js';

/** A scan of the range is fast enough with fewer keys, and faster with more leases for each key. */
const worthwhile = { keysMin: 256, leasesPerKeyMax: 4 };

/**
 * Runs a query. If it lists the keys of one large range, newest first, the result has only the keys that consist of the start of
 * the range and the id of their own lease. The log must be pinned.
 *
 * @param run - Runs a query on the state that the store has at its first step.
 */
export function* queryLockKeys(
  { keys, leases }: KeyValueStore,
  query: Transaction<Uint8Array>,
  run: (query: Transaction<Uint8Array>) => Steps<TransactionResult>,
): Steps<TransactionResult> {
  const range = query.success?.length === 1 ? query.success[0] : undefined;
  if (range?.type !== 'range' || !range.keysOnly || range.countOnly || range.revision)
    return yield* run(query);
  const { first, end } = intervalOf(range);
  const keysMin = Math.max(worthwhile.keysMin, leases.granted.size / worthwhile.leasesPerKeyMax);
  const isNewestFirst = range.sort?.target === 'createRevision' && range.sort.order === 'descending';
  if (!isNewestFirst || keys.existing.count({ first, end }) < keysMin) return yield* run(query);

  // Taken in the step that starts the query, so it has the lease of every key at that revision.
  const granted = leases.granted.values();
  const result = yield* run({ ...query, success: [{ ...range, countOnly: true }] });
  const [counted] = result.responses;
  if (!result.succeeded || counted?.type !== 'range') return result;
  const found: KeyValue[] = [];
  for (const { id } of granted) {
    const key = first + id.toString(16);
    const position = end === undefined || key < end ? keys.find(key, result.revision) : undefined;
    const kv = position && withoutValue(position);
    if (kv?.lease === id && matchesFilter(kv, range)) found.push(kv);
    if (isStepFull(key.length)) yield;
  }
  const sorted = yield* sortInSteps(found, (left, right) => right.createRevision - left.createRevision);
  const kvs = sorted.slice(0, range.limit || undefined);
  return { ...result, responses: [{ ...counted, kvs, more: kvs.length < sorted.length }] };
}
