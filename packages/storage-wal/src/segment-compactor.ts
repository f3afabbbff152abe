/**
 * Creates new segments and deletes old ones. An old segment is still needed if it contains live entries, or the newest
 * hard state, identity or discard position of some group. These three records are small and are simply written again.
 * Entries are moved to the end of the log only when the log has several segments and at least half of the log is
 * obsolete. Moving entries ensures that an idle group cannot prevent the deletion of old segments forever (like the
 * cleaner of a log-structured file system, Rosenblum & Ousterhout 1992, §3.4).
 */
import { ByteWriter, type FileSystem, type GroupId, type Incarnation, isSynodError } from '@synod/core';
import { beginBatch, decodeBatch } from './batch.js';
import { StorageCorruptError } from './errors.js';
import type { GroupLog } from './group-log.js';
import { LiveEntries } from './live-entries.js';
import { encodeLogBegins, encodeWrite } from './record.js';
import { segmentPath, segmentSalt } from './segment.js';
import type { SegmentChain } from './segment-chain.js';
import { SegmentReader } from './segment-reader.js';
import type { WalLimits } from './wal-options.js';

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
