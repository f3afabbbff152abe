/**
 * Deletes the data in a range, but not the keys that say who holds a lock. The store cannot delete keys by a pattern,
 * so the client finds the keys to spare, and deletes the ranges between them.
 */
import { withUnknownEffect } from '@synod/core/toolkit';
import type { Deadline } from '../cancellation.js';
import type { Connection } from '../connection/connection.js';
import { isLockKey, type KeyRange, readPages, type Stored } from './ranges.js';
import { type Compare, operationsMax, revisionIs } from './transaction.js';

/** A request to delete the data in a range. */
export interface Clearing {
  readonly connection: Connection;
  readonly range: KeyRange;
  /** The caller's conditions. */
  readonly conditions: readonly Compare[];
  readonly deadline: Deadline;
  /** Returns the error for a condition that is false. */
  conditionFailed(): Error;
}

/** Number of attempts to delete all data in one revision, while others create keys in the range. */
const attemptsMax = 3;
/** Values of the enums of `Compare`. */
const leaseTarget = 4;
const less = 2;
const noValue = new Uint8Array();

/** Returns the number of deleted keys. They are deleted in one revision, unless the range has many locks or is busy. */
export async function clearData(clearing: Clearing): Promise<number> {
  const { range, conditions } = clearing;
  let deleted = await deleteIf(clearing, [range], [{ ...range, target: leaseTarget, lease: 0n }]);
  for (let attempt = 1; deleted === undefined; attempt++) {
    const { kvs, revision } = await readKeys(clearing, true);
    const ranges = rangesAround(range, kvs.filter(isSpared));
    if (attempt > attemptsMax || ranges.length + conditions.length > operationsMax)
      return await deleteEach(
        clearing,
        kvs.filter((kv) => !isSpared(kv)),
      );
    const hasNoNewKey = {
      ...revisionIs(range.key, 'createRevision', revision + 1).compare,
      ...range,
      result: less,
    };
    deleted = await deleteIf(clearing, ranges, [hasNoNewKey]);
  }
  return deleted;
}

/** Returns the number of deleted keys, or `undefined` if a guard is false. */
async function deleteIf(
  { connection, conditions, deadline, conditionFailed }: Clearing,
  ranges: readonly KeyRange[],
  guards: readonly Compare[],
): Promise<number | undefined> {
  const request = {
    compare: [...conditions, ...guards],
    success: ranges.map((requestDeleteRange) => ({ requestDeleteRange })),
    failure: conditions.length === 0 || guards.length === 0 ? [] : [{ requestTxn: { compare: conditions } }],
  };
  const { succeeded, responses } = await connection.call('Txn', request, deadline.remaining);
  if (succeeded) return responses.reduce((sum, each) => sum + (each.responseDeleteRange?.deleted ?? 0), 0);
  if (guards.length === 0 || responses[0]?.responseTxn?.succeeded === false) throw conditionFailed();
  return undefined;
}

async function readKeys(clearing: Clearing, keysOnly: boolean): Promise<{ kvs: Stored[]; revision: number }> {
  const { connection, range, deadline } = clearing;
  const read = { kvs: [] as Stored[], revision: 0 };
  for await (const page of readPages(connection, { ...range, keysOnly }, 0, deadline.remaining)) {
    for (const kv of page.kvs) read.kvs.push({ ...kv, key: Buffer.from(kv.key), value: noValue });
    read.revision = page.revision;
  }
  // etcd 3.7 leaves the leases out of a read of keys only (etcd#22209).
  return keysOnly && read.kvs.every(({ lease }) => lease === 0n) ? await readKeys(clearing, false) : read;
}

/** The keys with a lease under `synod/` name the owners of runs and of the parts of shares. */
function isSpared(kv: Stored): boolean {
  return isLockKey(kv) || (kv.lease !== 0n && Buffer.from(kv.key).toString().startsWith('synod/'));
}

/** Returns the parts of a range that remain without the given keys, which are in ascending order. */
function rangesAround(range: KeyRange, spared: readonly Stored[]): KeyRange[] {
  const ranges: KeyRange[] = [];
  let { key } = range;
  for (const kv of spared) {
    if (Buffer.compare(key, kv.key) < 0) ranges.push({ key, rangeEnd: kv.key });
    key = Buffer.concat([kv.key, Uint8Array.of(0)]);
  }
  return [...ranges, { ...range, key }];
}

async function deleteEach(clearing: Clearing, kvs: readonly Stored[]): Promise<number> {
  // Each batch checks the conditions, so the keys that they name must stay until the last batch.
  const nameOf = ({ key = noValue }: Compare) => Buffer.from(key).toString('latin1');
  const named = new Set(clearing.conditions.map(nameOf));
  const isNamed = ({ key }: Stored) => named.has(nameOf({ key }));
  const ordered = [...kvs.filter((kv) => !isNamed(kv)), ...kvs.filter(isNamed)];
  let deleted = 0;
  try {
    // The first batch is the short one, so that the last has room for all named keys.
    for (let end = ordered.length % operationsMax; end <= ordered.length; end += operationsMax) {
      const keys = ordered.slice(Math.max(0, end - operationsMax), end).map(({ key }) => ({ key }));
      deleted += (await deleteIf(clearing, keys, [])) ?? 0;
    }
  } catch (error) {
    throw deleted > 0 ? withUnknownEffect(error) : error;
  }
  return deleted;
}
