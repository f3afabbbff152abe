/**
 * Creates new segments (log files) and deletes old ones. A segment is needed while it contains live entries: those that
 * were not overwritten, truncated or discarded.
 *
 * A segment may also hold the current version of three small records: the hard state, the identity (which engine wrote
 * the log), and the position up to which the log was discarded. These are written again before the segment is deleted.
 *
 * A few live entries could prevent the deletion of old segments forever. So when the log has several segments and at
 * least half of it is obsolete, live entries are moved from the oldest segment to the end of the log (like the
 * cleaner of a log-structured file system, Rosenblum & Ousterhout 1992, §3.4).
 */

import { ByteWriter, type Entry, type FileSystem, type Incarnation, type LogIndex } from '@synod/core';
import { StorageCorruptError } from '../errors.js';
import { withFile } from '../files/file-operations.js';
import type { WalLimits } from '../wal-options.js';
import { beginBatch, encodeLogBegins, encodeWrite } from './batch.js';
import type { LogLocations } from './log-locations.js';
import { decodeStored } from './recovery.js';
import { segmentPath, segmentSalt } from './segment.js';
import type { SegmentChain } from './segment-chain.js';
import { SegmentReader } from './segment-reader.js';

/** Maximum share of a segment that moved entries may take, so that most of the segment remains free for new entries. */
const movedShareMax = 1 / 4;
/** Share of the log that must be obsolete before moving entries is worth its cost. */
const obsoleteShareMin = 1 / 2;

/** Maximum size of the moved entries in one batch in bytes, unless a single entry is longer. */
const partBytesMax = 1 << 20;

/** When the disk is full, the log is compacted early only if it has at least this many bytes. */
const compactBytesMin = 1 << 16;

/** Options of a {@link SegmentCompactor}. */
export interface SegmentCompactorInit {
  /** File system of the storage. */
  readonly fileSystem: FileSystem;
  /** Incarnation (random id) of the storage. */
  readonly incarnation: Incarnation;
  /** The open log. */
  readonly chain: SegmentChain;
  /** Locations of the recovered state. */
  readonly locations: LogLocations;
  /** Limits and event listener. */
  readonly limits: WalLimits;
}

/** Limits the length and the number of segments. */
export class SegmentCompactor {
  /** Locations of the live state. Whoever appends a write to the log records it here. */
  readonly locations: LogLocations;
  readonly #init: SegmentCompactorInit;
  readonly #chain: SegmentChain;
  readonly #writer = new ByteWriter(1 << 12);

  /** @param init - Options. */
  constructor(init: SegmentCompactorInit) {
    this.#init = init;
    this.#chain = init.chain;
    this.locations = init.locations;
  }

  /** Starts a new segment, and removes the old ones that are no longer needed. */
  async rotate(): Promise<void> {
    await this.#roll();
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
      if (!chain.lastIsEmpty) await this.#roll();
      if (this.#oldestEntries() === chain.first) await this.#moveEntries();
    }
    await this.#removeOldSegments();
  }

  async #roll(): Promise<void> {
    await this.#chain.roll();
    this.#init.limits.emit({ type: 'segmentCreated', file: segmentPath(this.#chain.last) });
  }

  #shouldMoveEntries(): boolean {
    if (this.#chain.last - this.#chain.first < this.#init.limits.segmentsBeforeMove) return false;
    if (this.#oldestEntries() > this.#chain.first) return false;
    return this.#isHalfObsolete();
  }

  #isHalfObsolete(): boolean {
    return this.locations.extents.bytes <= this.#chain.bytes * (1 - obsoleteShareMin);
  }

  /** Copies live entries of the oldest segment to the end of the log. */
  async #moveEntries(): Promise<void> {
    const oldest = this.#chain.first;
    const file = segmentPath(oldest);
    const waiting = await this.#readLive(oldest);
    let budget = Math.floor(this.#init.limits.segmentBytesMax * movedShareMax);
    let moved = 0;
    let bytes = 0;
    while (waiting.length > 0 && budget > 0) {
      const change = { entries: takePart(waiting, Math.min(budget, partBytesMax)) };
      beginBatch(this.#writer);
      encodeWrite(this.#writer, change);
      await this.#chain.append(this.#writer);
      this.locations.apply(change, this.#chain.last);
      moved += change.entries.length;
      bytes += this.#writer.length;
      budget -= this.#writer.length;
    }
    this.#init.limits.emit({ type: 'entriesMoved', file, entries: moved, bytes });
  }

  /** Returns copies of a segment's live entries, ascending. Of two entries for one index, only the later is live. */
  async #readLive(sequence: number): Promise<Entry[]> {
    const live = new Map<LogIndex, Entry>();
    const add = (entry: Entry) => {
      if (this.locations.extents.segmentOf(entry.index) === sequence)
        live.set(entry.index, { ...entry, data: new Uint8Array(entry.data) });
    };
    const path = segmentPath(sequence);
    const expected = 'an acknowledged batch';
    await withFile(this.#init.fileSystem, path, 'existing', async (file) => {
      const reader = new SegmentReader(
        file,
        await file.size(),
        segmentSalt(this.#init.incarnation, sequence),
      );
      for (let frame = await reader.next(); frame.type !== 'end'; frame = await reader.next()) {
        const { offset } = frame;
        if (frame.type === 'broken') throw new StorageCorruptError(path, offset, expected, frame.found);
        for (const record of decodeStored(path, offset, frame.payload, expected).records)
          if (record.type === 'write') for (const entry of record.change.entries) add(entry);
      }
    });
    return [...live.values()].sort((left, right) => left.index - right.index);
  }

  /**
   * Deletes the oldest segments if they contain no live entries. First copies the hard state, identity and discard
   * position to the end of the log, and records the log's new start.
   */
  async #removeOldSegments(): Promise<void> {
    const chain = this.#chain;
    const logStart = this.#oldestEntries();
    if (logStart === chain.first) return;
    const { locations } = this;
    const state = (locations.oldestStateSegment ?? logStart) < logStart ? locations.state() : undefined;
    beginBatch(this.#writer);
    if (state !== undefined) encodeWrite(this.#writer, state);
    encodeLogBegins(this.#writer, logStart);
    await chain.append(this.#writer);
    if (state !== undefined) locations.apply(state, chain.last);
    for (const sequence of await chain.removeBefore(logStart)) {
      this.#init.limits.emit({ type: 'segmentRemoved', file: segmentPath(sequence) });
    }
  }

  #oldestEntries(): number {
    return this.locations.extents.oldestSegment ?? this.#chain.last;
  }
}

/** Removes and returns the first entries of `waiting`, up to a total of `bytesMax` bytes of data, but at least one. */
function takePart(waiting: Entry[], bytesMax: number): Entry[] {
  let count = 0;
  let bytes = 0;
  for (const { data } of waiting) {
    bytes += data.length;
    if (count > 0 && bytes > bytesMax) break;
    count++;
  }
  return waiting.splice(0, count);
}
