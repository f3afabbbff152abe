/**
 * Finds the holders and waiters of a lock. Each has a lock key: the lock's prefix followed by the hexadecimal id of the
 * key's own lease. Looking up one key per lease avoids scanning unrelated data under the same prefix.
 */
import type { Steps } from '@synod/core';
import { isStepFull } from '@synod/node/internal/tasks';
import type { TransactionResult } from '../commands/result.js';
import type { Transaction } from '../commands/transaction.js';
import { intervalOf } from '../key-range.js';
import type { KeyValueStore } from './key-value-store.js';
import { Ranking } from './position-list.js';
import { matchesFilter, withoutValue } from './range-query.js';

/**
 * Lookup by lease is worthwhile only if the range has at least `keysMin` keys, and the store has at most
 * `leasesPerKeyMax` leases per key in the range. In other cases the range is scanned.
 */
const worthwhile = { keysMin: 256, leasesPerKeyMax: 4 };

/**
 * Runs a query for the keys of a lock. The lookup by lease is used if the query lists the current keys of one large
 * range with `keysOnly`, newest first. The result then contains only lock keys. Any other query runs normally.
 *
 * Run this inside `keys.log.pinned`, so that a compaction cannot remove the revision that it reads.
 *
 * @param run - Runs a query normally, on the state that the store has when the returned generator starts.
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

  // No command can be applied between this line and the start of the query, so both see the same revision.
  const granted = leases.granted.values();
  const result = yield* run({ ...query, success: [{ ...range, countOnly: true }] });
  const [counted] = result.responses;
  if (!result.succeeded || counted?.type !== 'range') return result;
  const found = new Ranking({ isDescending: true });
  for (const { id } of granted) {
    const key = first + id.toString(16);
    const position = end === undefined || key < end ? keys.find(key, result.revision) : undefined;
    const kv = position && withoutValue(position);
    // A contender's key can have been rewritten without its lease.
    if (kv && (kv.lease === id || kv.modRevision > kv.createRevision) && matchesFilter(kv, range))
      found.add(position, kv.createRevision);
    if (isStepFull(key.length)) yield;
  }
  const limit = range.limit || Number.POSITIVE_INFINITY;
  const more = found.positions.length > limit;
  yield* found.keepFirst(limit);
  const kvs = found.positions.decoded(withoutValue);
  return { ...result, responses: [{ ...counted, kvs, more }] };
}
