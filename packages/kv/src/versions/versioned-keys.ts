/**
 * Keys with their history. Two trees map each key to its last version in the log, and each version refers to the one
 * before it. Deleted keys have their own tree, so that they do not slow down reads of the current revision.
 */
import { ByteReader, ByteWriter } from '@synod/core';
import { invariant } from '@synod/core/internal';
import { type KeyInterval, type KeyText, keyOfText, textOf } from '../key-range.js';
import {
  type Change,
  type KeyValue,
  type RevisionChanges,
  readKeyValue,
  writeKeyValue,
} from '../key-value.js';
import { hashOf } from '../store/state-digest.js';
import { KeyTree } from './key-tree.js';
import { type BlockStore, columns } from './segment.js';
import { type Position, VersionLog } from './version-log.js';

/** The keys that exist at one revision. */
export interface KeyView {
  get(key: KeyText): KeyValue | undefined;
  count(interval: KeyInterval): number;
  /** Returns the stored size of the first `countMax` keys of an interval. */
  bytesIn(interval: KeyInterval, countMax: number): number;
  /** Visits the keys of an interval in ascending order, until the visitor returns `false`. */
  visit(interval: KeyInterval, visitor: (kv: KeyValue) => boolean): void;
}

// Ids are divided into spans of this length. A version's `skip` is the key's last version in an earlier span.
const skipSpan = 1024;
const emptyValue = new Uint8Array(0);
const scratch = new ByteWriter();

/** All versions of all keys. As a {@link KeyView}, it shows the latest versions. */
export class VersionedKeys implements KeyView {
  readonly log: VersionLog;
  /** Total size of the existing keys and their values in bytes. */
  bytes = 0;
  /** Sum of the hashes of the existing keys. The sum does not depend on the history. */
  hash = 0;
  /** Number of tombstones that were added. */
  deletions = 0;
  #hashAtCompaction = 0;
  readonly #existing = new KeyTree();
  readonly #deleted = new KeyTree();

  constructor(blocks: BlockStore) {
    this.log = new VersionLog(blocks);
  }

  /** Number of existing keys. */
  get size(): number {
    return this.#existing.size;
  }

  get(key: KeyText): KeyValue | undefined {
    const id = this.#existing.get(key);
    return id === undefined ? undefined : versionAt(this.#kept(id));
  }

  count(interval: KeyInterval): number {
    return this.#existing.count(interval);
  }

  visit(interval: KeyInterval, visitor: (kv: KeyValue) => boolean): void {
    this.#existing.visit(interval, (_, id) => visitor(versionAt(this.#kept(id))));
  }

  bytesIn(interval: KeyInterval, countMax: number): number {
    return this.#bytesOf((visitor) => this.#existing.visit(interval, (_, id) => visitor(id)), countMax);
  }

  /**
   * Counts the existing keys in an interval, plus those that were deleted after the compact revision. The same on every
   * node.
   */
  countWithDeleted(interval: KeyInterval): number {
    const [oldest] = this.log.after(this.log.compactRevision);
    const oldestId = oldest?.segment.get(oldest.row, columns.id) ?? Number.POSITIVE_INFINITY;
    let count = this.count(interval);
    this.#deleted.visit(interval, (_, id) => id < oldestId || ++count > 0);
    return count;
  }

  /** Returns the names of the existing keys of an interval, in ascending order. */
  keysIn(interval: KeyInterval): KeyText[] {
    const keys: KeyText[] = [];
    this.#existing.visit(interval, (key) => keys.push(key) > 0);
    return keys;
  }

  /**
   * Adds a new version of a key, which `next` computes from the current version. Returns the replaced version. The
   * bytes are copied.
   */
  put(key: KeyText, next: (before: KeyValue | undefined) => KeyValue): KeyValue | undefined {
    const id = this.#existing.set(key, this.log.lastId + 1);
    return this.#append(id ?? this.#deleted.delete(key), next);
  }

  /** Adds a tombstone, and returns the deleted version. */
  delete(key: KeyText, revision: number): KeyValue | undefined {
    this.deletions++;
    const tombstone = this.#deleted.set(key, this.log.lastId + 1);
    return this.#append(this.#existing.delete(key) ?? tombstone, (before) => ({
      key: before?.key ?? keyOfText(key),
      value: emptyValue,
      createRevision: 0,
      modRevision: revision,
      version: 0,
      lease: 0n,
    }));
  }

  /** Returns the keys at a revision that is not compacted; 0 for the latest. Valid until the next change. */
  at(revision: number): KeyView {
    if (revision === 0) return this;
    const [next] = this.log.after(revision);
    if (next === undefined) return this;
    const end = next.segment.get(next.row, columns.id);
    return {
      get: (key) => putAt(this.log.find(this.#idBefore(this.#lastIdOf(key), end))),
      count: (interval) => {
        let count = 0;
        this.#visitBefore(end, interval, () => ++count > 0);
        return count;
      },
      bytesIn: (interval, countMax) =>
        this.#bytesOf((visitor) => this.#visitBefore(end, interval, visitor), countMax),
      visit: (interval, visitor) =>
        this.#visitBefore(end, interval, (id) => visitor(versionAt(this.#kept(id)))),
    };
  }

  /** Returns {@link hash} as it was at a revision that is not compacted. */
  hashAt(revision: number): number {
    const last = this.log.lastAtMost(columns.revision, revision);
    if (last === undefined || last.segment.get(last.row, columns.revision) <= this.log.compactRevision) {
      return this.#hashAtCompaction;
    }
    return last.segment.get(last.row, columns.hash);
  }

  /** Iterates over the changes of revision `first` and all later revisions. */
  *changesSince(first: number): Generator<RevisionChanges> {
    let revision = first;
    let changes: Change[] = [];
    for (const position of this.log.after(first - 1)) {
      const kv = versionAt(position);
      if (kv.modRevision !== revision && changes.length > 0) {
        yield { revision, changes };
        changes = [];
      }
      revision = kv.modRevision;
      const prevKv = kv.version === 1 ? undefined : putAt(this.#previous(position));
      changes.push(
        kv.version === 0 ? { type: 'delete', key: (prevKv ?? kv).key, prevKv } : { type: 'put', kv, prevKv },
      );
    }
    if (changes.length > 0) yield { revision, changes };
  }

  /** Iterates over the kept versions and tombstones of a key, newest first. */
  *historyOf(key: KeyText): Generator<KeyValue> {
    for (let at = this.log.find(this.#lastIdOf(key)); at !== undefined; at = this.#previous(at)) {
      yield versionAt(at);
    }
  }

  /** Discards the versions that are not needed to read this revision or later ones. */
  compact(revision: number): void {
    this.#hashAtCompaction = this.hashAt(revision);
    this.log.compact(revision);
  }

  /** See {@link VersionLog.reclaim}. */
  reclaim(bytesMax: number): boolean {
    return this.log.reclaim(bytesMax, this.#forgetTombstone);
  }

  readonly #forgetTombstone = (position: Position): void => {
    const { key, version } = versionAt(position);
    if (version > 0) return;
    const text = textOf(key);
    if (this.#deleted.get(text) === position.segment.get(position.row, columns.id))
      this.#deleted.delete(text);
  };

  #append(
    previousId: number | undefined,
    next: (before: KeyValue | undefined) => KeyValue,
  ): KeyValue | undefined {
    const previous = previousId === undefined ? undefined : this.log.find(previousId);
    const before = putAt(previous);
    const kv = next(before);
    scratch.clear();
    writeKeyValue(scratch, kv);
    const position = this.log.append(scratch.view(), kv.modRevision);
    if (previous !== undefined) link(position, previous);
    if (previous !== undefined && before !== undefined) {
      this.log.expire(previous, kv.modRevision);
      this.#account(before, previous.segment.read(previous.row), -1);
    }
    if (kv.version > 0) {
      this.#account(kv, scratch.view(), 1);
    } else {
      // A watch may start at the compact revision, and must see the deletions of that revision.
      this.log.expire(position, kv.modRevision + 1);
      position.segment.hasTombstones = true;
    }
    position.segment.set(position.row, columns.hash, this.hash);
    return before;
  }

  #account(kv: KeyValue, encoded: Uint8Array, sign: 1 | -1): void {
    this.bytes += sign * (kv.key.length + kv.value.length);
    this.hash = (this.hash + sign * hashOf(encoded)) >>> 0;
  }

  #bytesOf(visitIds: (visitor: (id: number) => boolean) => void, countMax: number): number {
    let bytes = 0;
    let count = 0;
    visitIds((id) => {
      const { segment, row } = this.#kept(id);
      bytes += segment.sizeOf(row);
      return ++count < countMax;
    });
    return bytes;
  }

  // Visits, in key order, the keys that existed just before the version with the id `end`. The visitor receives each
  // key's version id.
  #visitBefore(end: number, interval: KeyInterval, visitor: (id: number) => boolean): void {
    let continues = true;
    const visitKey = (_: KeyText, lastId: number) => {
      const id = this.#idBefore(lastId, end);
      if (id === lastId || putAt(this.log.find(id)) !== undefined) continues = visitor(id);
      return continues;
    };
    let { first } = interval;
    this.#deleted.visit(interval, (key, tombstone) => {
      if (tombstone < end) return true;
      this.#existing.visit({ first, end: key }, visitKey);
      first = key;
      return continues && visitKey(key, tombstone);
    });
    if (continues) this.#existing.visit({ first, end: interval.end }, visitKey);
  }

  // Follows a key's history back to its last version with an id below `end`; 0 if there is none.
  #idBefore(lastId: number, end: number): number {
    let id = lastId;
    while (id >= end) {
      const { segment, row } = this.#kept(id);
      const skip = segment.get(row, columns.skip);
      id = skip >= end ? skip : segment.get(row, columns.previous);
    }
    return id;
  }

  #lastIdOf(key: KeyText): number {
    return this.#existing.get(key) ?? this.#deleted.get(key) ?? 0;
  }

  #previous({ segment, row }: Position): Position | undefined {
    return this.log.find(segment.get(row, columns.previous));
  }

  #kept(id: number): Position {
    const position = this.log.find(id);
    invariant(position !== undefined, 'the versions of readable revisions must be kept');
    return position;
  }
}

function link({ segment, row }: Position, previous: Position): void {
  const id = previous.segment.get(previous.row, columns.id);
  const isSameSpan = Math.floor(id / skipSpan) === Math.floor(segment.get(row, columns.id) / skipSpan);
  segment.set(row, columns.previous, id);
  segment.set(row, columns.skip, isSameSpan ? previous.segment.get(previous.row, columns.skip) : id);
}

function versionAt({ segment, row }: Position): KeyValue {
  return readKeyValue(new ByteReader(segment.read(row)));
}

// Returns a version unless it is a tombstone.
function putAt(position: Position | undefined): KeyValue | undefined {
  const kv = position === undefined ? undefined : versionAt(position);
  return kv?.version === 0 ? undefined : kv;
}
