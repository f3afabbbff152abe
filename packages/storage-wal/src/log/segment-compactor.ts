/**
 * Creates new segments and deletes old ones. An old segment is still needed if it contains live entries, or the newest
 * hard state, identity or discard position of some group. These three records are small and are simply written again.
 * Entries are moved to the end of the log only when the log has several segments and at least half of the log is
 * obsolete. Moving entries ensures that an idle group cannot prevent the deletion of old segments forever (like the
 * cleaner of a log-structured file system, Rosenblum & Ousterhout 1992, §3.4).
 */
import {
  ByteWriter,
  type Entry,
  type FileSystem,
  type GroupId,
  type Incarnation,
  isSynodError,
  type LogIndex,
} from '@synod/core';
import { StorageCorruptError } from '../errors.js';
import type { WalLimits } from '../wal-options.js';
import { beginBatch, decodeBatch, encodeLogBegins, encodeWrite, type LogChange } from './batch.js';
import type { GroupLog } from './group-log.js';
import { segmentPath, segmentSalt } from './segment.js';
import type { SegmentChain } from './segment-chain.js';
import { SegmentReader } from './segment-reader.js';

/** Maximum share of a segment that moved entries may take, so that most of the segment remains free for new entries. */
const movedShareMax = 1 / 4;
/** Share of the log that must be dead before moving entries is worth its cost. */
const obsoleteShareMin = 1 / 2;

/** When the disk is full, the log is compacted early only if it has at least this many bytes. */
const compactBytesMin = 1 << 16;

/** Options of a {@link SegmentCompactor}. */
export interface SegmentCompactorInit {
  /** File system of the storage. */
  readonly fileSystem: FileSystem;
  /** Incarnation of the storage. */
  readonly incarnation: Incarnation;
  /** The open log. */
  readonly chain: SegmentChain;
  /** All groups that were ever saved. */
  readonly groups: ReadonlyMap<GroupId, GroupLog>;
  /** Limits and event listener. */
  readonly limits: WalLimits;
}

/** Limits the length and the number of segments. */
export class SegmentCompactor {
  readonly #fileSystem: FileSystem;
  readonly #incarnation: Incarnation;
  readonly #chain: SegmentChain;
  readonly #groups: ReadonlyMap<GroupId, GroupLog>;
  readonly #limits: WalLimits;
  readonly #writer = new ByteWriter(1 << 12);

  /** @param init - Options. */
  constructor(init: SegmentCompactorInit) {
    this.#fileSystem = init.fileSystem;
    this.#incarnation = init.incarnation;
    this.#chain = init.chain;
    this.#groups = init.groups;
    this.#limits = init.limits;
  }

  /**
   * Starts a new segment if a batch does not fit into the current one.
   *
   * @param batchBytes - Length of the batch in bytes.
   */
  async rotateIfFull(batchBytes: number): Promise<void> {
    const chain = this.#chain;
    if (chain.lastIsEmpty || chain.lastBytes + batchBytes <= this.#limits.segmentBytesMax) return;
    await chain.roll();
    this.#limits.emit({ type: 'segmentCreated', file: segmentPath(chain.last) });
    if (this.#shouldMoveEntries()) await this.#moveEntries();
    await this.#removeOldSegments();
  }

  /**
   * Compacts the log earlier than usual, because the disk is full.
   *
   * @throws {@link StorageFullError} when there is not even space for a new segment.
   */
  async compact(): Promise<void> {
    const chain = this.#chain;
    if (chain.bytes >= compactBytesMin && this.#isHalfObsolete()) {
      if (!chain.lastIsEmpty) {
        await chain.roll();
        this.#limits.emit({ type: 'segmentCreated', file: segmentPath(chain.last) });
      }
      if (this.#oldestEntries() === chain.first) await this.#moveEntries();
    }
    await this.#removeOldSegments();
  }

  #shouldMoveEntries(): boolean {
    if (this.#chain.last - this.#chain.first < this.#limits.segmentsBeforeMove) return false;
    if (this.#oldestEntries() > this.#chain.first) return false;
    return this.#isHalfObsolete();
  }

  #isHalfObsolete(): boolean {
    let live = 0;
    for (const group of this.#groups.values()) live += group.extents.bytes;
    return live <= this.#chain.bytes * (1 - obsoleteShareMin);
  }

  /** Copies live entries of the oldest segment to the end of the log. */
  async #moveEntries(): Promise<void> {
    const oldest = this.#chain.first;
    const file = segmentPath(oldest);
    const live = await this.#readLive(oldest);
    let budget = Math.floor(this.#limits.segmentBytesMax * movedShareMax);
    let moved = 0;
    let bytes = 0;
    for (let part = live.take(budget); part !== undefined && budget > 0; part = live.take(budget)) {
      beginBatch(this.#writer);
      encodeWrite(this.#writer, part.group.group, part.change);
      await this.#chain.append(this.#writer);
      part.group.apply(part.change, this.#chain.last);
      moved += part.change.entries.length;
      bytes += this.#writer.length;
      budget -= this.#writer.length;
    }
    this.#limits.emit({ type: 'entriesMoved', file, entries: moved, bytes });
  }

  async #readLive(sequence: number): Promise<LiveEntries> {
    const live = new LiveEntries(this.#groups, sequence);
    const path = segmentPath(sequence);
    const file = await this.#fileSystem.open(path, 'existing');
    try {
      const reader = new SegmentReader(file, await file.size(), segmentSalt(this.#incarnation, sequence));
      for (let frame = await reader.next(); frame.type !== 'end'; frame = await reader.next()) {
        if (frame.type === 'broken') throw damaged(path, frame.offset, frame.found);
        addBatch(live, path, frame.offset, frame.payload);
      }
    } finally {
      await file.close();
    }
    return live;
  }

  /**
   * Deletes the oldest segments if they contain no live entries. First copies their hard states, identities and discard
   * positions to the end of the log, and records the log's new start.
   */
  async #removeOldSegments(): Promise<void> {
    const chain = this.#chain;
    const logStart = this.#oldestEntries();
    if (logStart === chain.first) return;
    const rewritten = [...this.#groups.values()].filter(
      (group) => (group.oldestStateSegment ?? logStart) < logStart,
    );
    beginBatch(this.#writer);
    for (const group of rewritten) encodeWrite(this.#writer, group.group, group.state());
    encodeLogBegins(this.#writer, logStart);
    await chain.append(this.#writer);
    for (const group of rewritten) group.apply(group.state(), chain.last);
    for (const sequence of await chain.removeBefore(logStart)) {
      this.#limits.emit({ type: 'segmentRemoved', file: segmentPath(sequence) });
    }
  }

  #oldestEntries(): number {
    let oldest = this.#chain.last;
    for (const group of this.#groups.values())
      oldest = Math.min(oldest, group.extents.oldestSegment ?? oldest);
    return oldest;
  }
}

function addBatch(live: LiveEntries, path: string, offset: number, payload: Uint8Array): void {
  try {
    for (const record of decodeBatch(payload).records) {
      if (record.type === 'write') live.add(record.group, record.change);
    }
  } catch (error) {
    if (!isSynodError(error) || error.code !== 'DECODE_FAILED') throw error;
    throw damaged(path, offset, error.message);
  }
}

function damaged(file: string, offset: number, found: string): StorageCorruptError {
  return new StorageCorruptError({ file, offset, expected: 'an acknowledged batch', found });
}

/** Maximum size of one part in bytes, unless a single entry is longer. */
const partBytesMax = 1 << 20;

/** Some live entries of one group. */
export interface LivePart {
  /** The group. */
  readonly group: GroupLog;
  /** A change that stores the entries again. */
  readonly change: LogChange;
}

/** Collects the live entries of one segment, so that they can be written again at the end of the log. */
class LiveEntries {
  readonly #groups: ReadonlyMap<GroupId, GroupLog>;
  readonly #segment: number;
  readonly #entries = new Map<GroupLog, Map<LogIndex, Entry>>();

  /** @param groups - All groups. */
  constructor(groups: ReadonlyMap<GroupId, GroupLog>, segment: number) {
    this.#groups = groups;
    this.#segment = segment;
  }

  /**
   * Adds the live entries of a change. If a segment contains two entries for one index, only the later one is live, so
   * add all changes before taking any part.
   *
   * @param change - The change. Its bytes are copied.
   */
  add(id: GroupId, change: LogChange): void {
    const group = this.#groups.get(id);
    if (group === undefined) return;
    for (const entry of change.entries) {
      if (group.extents.segmentOf(entry.index) !== this.#segment) continue;
      let entries = this.#entries.get(group);
      if (entries === undefined) {
        entries = new Map();
        this.#entries.set(group, entries);
      }
      entries.set(entry.index, { ...entry, data: new Uint8Array(entry.data) });
    }
  }

  /**
   * Removes and returns some entries of one group in ascending order.
   *
   * @param bytesMax - Maximum size of their data in bytes, unless a single entry is longer.
   * @returns `undefined` when no entries are left.
   */
  take(bytesMax: number): LivePart | undefined {
    for (const [group, waiting] of this.#entries) {
      const part: Entry[] = [];
      let bytes = 0;
      for (const index of [...waiting.keys()].sort((left, right) => left - right)) {
        const entry = waiting.get(index);
        if (entry === undefined) continue;
        if (part.length > 0 && bytes + entry.data.length > Math.min(bytesMax, partBytesMax)) break;
        bytes += entry.data.length;
        part.push(entry);
        waiting.delete(index);
      }
      if (waiting.size === 0) this.#entries.delete(group);
      if (part.length > 0) return { group, change: { entries: part } };
    }
    return undefined;
  }
}
