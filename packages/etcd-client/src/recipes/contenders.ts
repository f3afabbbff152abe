/** The keys of a lock's contenders (holders and waiters): how they are recognized, and what their values hold. */
import { hostname } from 'node:os';
import { ownCopy } from '@synod/core/toolkit';
import type { CallOptions } from '../cancellation.js';
import type { Connection } from '../connection/connection.js';
import type { Prefix, Stored } from '../keys/ranges.js';
import { operationsMax } from '../keys/transaction.js';

/** What a contender has asked for. */
export interface ContenderValue {
  readonly limit: number;
  /** The option `value`. */
  readonly text: string;
}

/** A value without this header has a limit of 1, like the keys that etcd's own locks and elections write. */
const header = /^\0limit=(\d+)\0/;
const headerBytesMax = 32;
/** A lease id that a store has generated, in hexadecimal. Shorter names are common for data. */
const leaseName = /^([1-9a-f][0-9a-f]{11,14}|[1-7][0-9a-f]{15})$/;

/** Returns the name under which this process holds locks and runs jobs, unless the application gives another. */
export function ownProcessName(): string {
  return `${hostname()}:${process.pid}`;
}

/**
 * Returns the value of a key that names its process. It always has the header, which tells it from the key of a
 * candidate in an election, whose value is the application's data.
 */
export function encodeProcess(limit: number): Uint8Array {
  return ownCopy(Buffer.from(`\0limit=${limit}\0${ownProcessName()}`));
}

/** Returns whether a value has the header, so that its key belongs to a lock or a semaphore of this client. */
export function hasLockHeader(value: Uint8Array): boolean {
  return header.test(Buffer.from(value.subarray(0, headerBytesMax)).toString());
}

/** Returns the value of a contender's key. */
export function encodeContender({ limit, text }: ContenderValue): Uint8Array {
  return ownCopy(Buffer.from(limit === 1 && !header.test(text) ? text : `\0limit=${limit}\0${text}`));
}

/** Reads the value of a contender's key. */
export function decodeContender(value: Uint8Array): ContenderValue {
  const text = Buffer.from(value).toString();
  const [found = '', limit = '1'] = header.exec(text) ?? [];
  return { limit: Number(limit), text: text.slice(found.length) };
}

/** Returns whether a key is named after its own lease. Data and nested locks can share the prefix. */
export function isAttached(prefix: Prefix, { key, lease }: Stored): boolean {
  return lease !== 0n && prefix.nameOf(key) === lease.toString(16);
}

/**
 * Returns whether a key belongs to a contender. A key that was rewritten without its lease, as etcd's `Proclaim` can do,
 * counts while the lease in its name exists, because its owner still takes itself for a contender.
 */
export async function isContender(
  connection: Connection,
  prefix: Prefix,
  kv: Stored,
  options: CallOptions,
): Promise<boolean> {
  if (isAttached(prefix, kv)) return true;
  const name = prefix.nameOf(kv.key);
  if (kv.modRevision === kv.createRevision || !leaseName.test(name)) return false;
  const request = { ID: BigInt(`0x${name}`) };
  const { grantedTTL } = await connection.call('LeaseTimeToLive', request, {
    isRepeatable: true,
    ...options,
  });
  return grantedTTL > 0;
}

/** Returns the lowest limit of the given contenders, leaving out those that have left meanwhile. */
export async function readLowestLimit(
  connection: Connection,
  contenders: readonly Stored[],
  options: CallOptions,
): Promise<number> {
  let lowest = Number.POSITIVE_INFINITY;
  for (let at = 0; at < contenders.length; at += operationsMax) {
    const success = contenders
      .slice(at, at + operationsMax)
      .map(({ key, createRevision }) => ({ requestRange: { key, maxCreateRevision: createRevision } }));
    const { responses } = await connection.call('Txn', { success }, { isRepeatable: true, ...options });
    for (const { value } of responses.flatMap(({ responseRange }) => responseRange?.kvs ?? []))
      lowest = Math.min(lowest, decodeContender(value).limit);
  }
  return lowest;
}
