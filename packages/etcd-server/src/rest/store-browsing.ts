/**
 * Queries of the REST interface for keys, history, changes and leases. Each query limits its work and the size
 * of its response.
 */

import type {
  ChangeDocument,
  ChangesDocument,
  HistoryDocument,
  KeyName,
  KeyValueDocument,
  LeasesDocument,
  RangeDocument,
} from '@synod/telemetry/internal';
import { type KeyValue, type KvStateMachine, keysWith } from '../kv/index.js';
import { keysIn } from './job-queries.js';
import { base64Of, textOf } from './key-encoding.js';

/** Selects up to `limit` keys or changes. An empty prefix stands for all keys. */
interface Query {
  readonly prefix: Uint8Array;
  readonly limit: number;
}

/** Number of versions after which a query stops reading. */
const scannedMax = 20_000;
const keysPerLeaseMax = 10;
/** Maximum size of the keys and values in a list. */
const rangeBytesMax = 4 * 1024 * 1024;

/** Lists the keys that follow `after`. Reads in pages, so that the limit on bytes is enforced without reading everything first. */
export function rangeOf(
  machine: KvStateMachine,
  { prefix, after, limit, keysOnly }: Query & { readonly after: Uint8Array; readonly keysOnly: boolean },
): RangeDocument {
  const all = keysWith(prefix);
  const next = Buffer.concat([after, Uint8Array.of(0)]);
  const range = { ...all, key: next.compare(all.key) > 0 ? next : all.key };
  const { revision, count } = machine.range({ ...range, countOnly: true });
  const keys: RangeDocument['keys'][number][] = [];
  let bytes = 0;
  for (const keyValue of keysIn(machine, range, keysOnly)) {
    bytes += keyValue.key.length + keyValue.value.length;
    if (keys.length >= (bytes > rangeBytesMax ? 1 : limit)) break;
    keys.push(keysOnly ? keyDocument(keyValue) : keyValueDocument(keyValue));
  }
  return { keys, count, more: keys.length < count, revision };
}

/**
 * Returns the most recent versions and deletions of a key. Versions that a compaction has discarded are not included.
 */
export function historyOf(machine: KvStateMachine, key: Uint8Array, limit: number): HistoryDocument {
  const { revision, compactRevision } = machine;
  const page = new ChangePage(limit);
  for (const kv of machine.history(key)) {
    if (!page.add(kv.version === 0 ? kv.key : kv, kv.modRevision)) {
      return { changes: page.changes, more: true, revision, compactRevision };
    }
  }
  return { changes: page.changes, more: false, revision, compactRevision };
}

/**
 * Returns the changes from the revision `since` onwards. With 0, it starts after the current revision.
 *
 * @throws CommandRefusedError `COMPACTED` when the first revision is no longer kept.
 */
export function changesOf(
  machine: KvStateMachine,
  { prefix, since, limit }: Query & { readonly since: number },
): ChangesDocument {
  const page = new ChangePage(limit);
  const document = (next: number, truncated = false) => ({
    changes: page.changes,
    next,
    truncated,
    revision: machine.revision,
  });
  let scanned = 0;
  for (const { revision, changes } of since === 0 ? [] : machine.changesSince(since)) {
    const earlier = page.changes.length;
    for (const change of changes) {
      const { key } = change.type === 'put' ? change.kv : change;
      if (!prefix.every((byte, at) => key[at] === byte)) continue;
      if (page.add(change.type === 'put' ? change.kv : key, revision)) continue;
      if (earlier === 0) return document(revision + 1, true);
      page.changes.length = earlier;
      return document(revision);
    }
    scanned += changes.length;
    if (scanned >= scannedMax) return document(revision + 1);
  }
  return document(Math.max(since, machine.revision + 1));
}

/** Returns the oldest leases with some of their keys. */
export function leasesOf(machine: KvStateMachine, limit: number): LeasesDocument {
  const leases: LeasesDocument['leases'][number][] = [];
  let bytes = 0;
  let more = false;
  for (const lease of machine.leaseIds()) {
    more = leases.length === limit || bytes > rangeBytesMax;
    if (more) break;
    const id = lease.toString(16);
    const keys = [...machine.leaseKeys(lease, keysPerLeaseMax + 1)];
    const moreKeys = keys.splice(keysPerLeaseMax).length > 0;
    leases.push({ id, ttlSeconds: machine.leaseTtl(lease) ?? 0, keys: keys.map(keyName), moreKeys });
    for (const key of keys) bytes += key.length;
  }
  return { leases, more, revision: machine.revision };
}

/** Collects changes, up to a maximum count and a maximum total size. */
class ChangePage {
  readonly changes: ChangeDocument[] = [];
  readonly #limit: number;
  #bytes = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  /**
   * Adds a new version or a deleted key. Returns `false` if it does not fit; the first change on a page always fits.
   */
  add(change: KeyValue | Uint8Array, modRevision: number): boolean {
    const isDeletion = change instanceof Uint8Array;
    this.#bytes += isDeletion ? change.length : change.key.length + change.value.length;
    if (this.changes.length >= (this.#bytes > rangeBytesMax ? 1 : this.#limit)) return false;
    this.changes.push(
      isDeletion
        ? { type: 'delete', ...keyName(change), modRevision }
        : { type: 'put', ...keyValueDocument(change) },
    );
    return true;
  }
}

/** Converts a key and its value to a JSON document. */
export function keyValueDocument(keyValue: KeyValue): KeyValueDocument {
  const value = textOf(keyValue.value);
  return {
    ...keyDocument(keyValue),
    ...(value === undefined ? {} : { value }),
    valueBase64: base64Of(keyValue.value),
  };
}

function keyName(key: Uint8Array): KeyName {
  const text = textOf(key);
  return text === undefined ? { keyBase64: base64Of(key) } : { key: text, keyBase64: base64Of(key) };
}

function keyDocument({ key, value: _, lease, ...numbers }: KeyValue) {
  return { ...keyName(key), ...numbers, ...(lease !== 0n && { lease: lease.toString(16) }) };
}
