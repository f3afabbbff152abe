/**
 * Deletes the data in a range, but not the keys that say who holds a lock. The store cannot delete keys by a pattern,
 * so the client finds the keys to spare, and deletes the ranges between them.
 */
import type { Deadline } from '../cancellation.js';
import type { Connection } from '../connection/connection.js';
import { EtcdError } from '../errors.js';
import { scheduleKeys } from '../jobs/schedule-record.js';
import { sharePrefix } from '../jobs/share.js';
import { isLockKey, type KeyRange, readPages, type Stored } from './ranges.js';
import { type Compare, operationsMax, revisionIs } from './transaction.js';

/** A request to delete the data in a range. */
export interface Clearing {
  readonly connection: Connection;
  readonly range: KeyRange;
  /** The caller's conditions. */
  readonly conditions: readonly Compare[];
  /** Whether to spare nothing. */
  readonly includeLocks: boolean;
  readonly deadline: Deadline;
  /** Returns the error for a condition that is false. */
  conditionFailed(): Error;
}

/** Number of attempts to delete all data in one revision, while others create keys in the range. */
const attemptsMax = 10;
/** Values of the enums of `Compare`. */
const leaseTarget = 4;
const less = 2;
const noValue = new Uint8Array();
/** A key with a lease under these prefixes names the owner of a run, of a schedule's expression or of a part of a share. */
const ownerPrefixes = [scheduleKeys.run, scheduleKeys.author, sharePrefix];

/** Deletes in one revision, and returns the number of deleted keys. Rejects with `REFUSED` if that is not possible. */
export async function clearData(clearing: Clearing): Promise<number> {
  const { range, conditions, includeLocks } = clearing;
  const hasNoLease = { ...range, target: leaseTarget, lease: 0n };
  let deleted = await deleteIf(clearing, [range], includeLocks ? [] : [hasNoLease]);
  for (let attempt = 1; deleted === undefined; attempt++) {
    if (attempt > attemptsMax)
      throw refusal('others keep creating keys under the prefix, which could be locks');
    const { kvs, revision } = await readKeys(clearing, true);
    const ranges = rangesAround(range, kvs.filter(isSpared));
    // etcd counts the conditions of the nested transaction towards the same limit.
    if (ranges.length + conditions.length > operationsMax)
      throw refusal('the prefix has more keys of locks than one transaction can spare');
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

function isSpared(kv: Stored): boolean {
  if (kv.lease === 0n) return false;
  const name = Buffer.from(kv.key).toString();
  return isLockKey(kv) || ownerPrefixes.some((prefix) => name.startsWith(prefix));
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

function refusal(reason: string): EtcdError {
  const remedy = 'keep locks under another prefix than data, and call clear({ includeLocks: true })';
  return new EtcdError('REFUSED', `clear has deleted nothing, because ${reason}: ${remedy}`);
}
