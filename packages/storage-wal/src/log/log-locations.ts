/**
 * Tracks which segment (log file) holds each part of the durable state, so that unneeded segments can be deleted. The
 * entries themselves are not kept here. A change is tracked only after it has been written to its segment.
 */
import { type Bytes, type LogIdentity, type LogIndex, type LogPosition, logStart } from '@synod/core';
import type { LogChange } from './batch.js';

/** Approximate number of bytes that an entry takes on disk in addition to its data. */
const entryFieldBytes = 8;

/** Locations of the durable state. */
export class LogLocations {
  /** Segments that contain the live entries: those that were not overwritten, truncated or discarded. */
  readonly extents = new LiveExtents();
  #discarded: LogPosition = logStart;
  #hardState: Bytes | undefined;
  /** The segment with the newest record of each kind. */
  readonly #segments = new Map<'discard' | 'hardState' | 'identity', number>();
  #identity: LogIdentity | undefined;

  /** Position up to which the log was discarded. */
  get discarded(): LogPosition {
    return this.#discarded;
  }

  /**
   * Oldest segment that holds the current hard state, discard position or identity (which engine wrote the log).
   * `undefined` if none of the three was saved.
   */
  get oldestStateSegment(): number | undefined {
    return this.#segments.size === 0 ? undefined : Math.min(...this.#segments.values());
  }

  /** Records that a change was written to a segment. */
  apply(change: LogChange, segment: number): void {
    const { discardThrough, truncateFrom, entries, hardState, identity } = change;
    if (discardThrough !== undefined && discardThrough.index >= this.#discarded.index) {
      this.#discarded = discardThrough;
      this.#segments.set('discard', segment);
      this.extents.discardThrough(discardThrough.index);
    }
    if (truncateFrom !== undefined) this.extents.truncateFrom(truncateFrom);
    if (hardState !== undefined) {
      this.#hardState = keep(this.#hardState, hardState);
      this.#segments.set('hardState', segment);
    }
    if (identity !== undefined) {
      this.#identity = identity;
      this.#segments.set('identity', segment);
    }
    let position = 0;
    while (position < entries.length) position = this.#putRun(change, position, segment);
  }

  /** Returns a change that, when applied, restores the hard state, identity and discard position. */
  state(): LogChange {
    return {
      entries: [],
      ...(this.#segments.has('discard') && { discardThrough: this.#discarded }),
      ...(this.#hardState === undefined ? {} : { hardState: this.#hardState }),
      ...(this.#identity === undefined ? {} : { identity: this.#identity }),
    };
  }

  #putRun({ entries }: LogChange, start: number, segment: number): number {
    const first = entries[start];
    if (first === undefined) return start + 1;
    let last = first.index;
    let bytes = first.data.length + entryFieldBytes;
    let position = start + 1;
    for (
      let entry = entries[position];
      entry !== undefined && entry.index === last + 1;
      entry = entries[position]
    ) {
      last = entry.index;
      bytes += entry.data.length + entryFieldBytes;
      position++;
    }
    const from = Math.max(first.index, this.#discarded.index + 1);
    if (from <= last) this.extents.put(from, last, segment, bytes);
    return position;
  }
}

/** Copies the caller's bytes. Reuses the previous buffer if the length is the same. */
function keep(before: Bytes | undefined, bytes: Uint8Array): Bytes {
  if (before === undefined || before.length !== bytes.length) return new Uint8Array(bytes);
  before.set(bytes);
  return before;
}

interface Extent {
  from: LogIndex;
  to: LogIndex;
  segment: number;
  /**
   * Size of its entries in bytes. Once a range has been split, this is only an estimate. It is used to decide whether
   * compaction should move the live entries out of an old segment.
   */
  bytes: number;
}

/**
 * Records, for every index, the segment that contains its live entry. An entry is live until it is
 * overwritten, truncated or discarded; then it is dead. The mapping is stored as ranges of indexes. A segment can be
 * deleted when no range refers to it (as in a log-structured file system: Rosenblum & Ousterhout, "The Design and
 * Implementation of a Log-Structured File System", 1992, §3).
 */
export class LiveExtents {
  /** The ranges, ascending and without overlaps. There are nearly always only one or two. */
  #extents: Extent[] = [];

  /** Estimated size of all live entries in bytes. */
  get bytes(): number {
    let bytes = 0;
    for (const extent of this.#extents) bytes += extent.bytes;
    return bytes;
  }

  /** Oldest segment that contains a live entry, or `undefined` when there are none. */
  get oldestSegment(): number | undefined {
    let oldest: number | undefined;
    for (const { segment } of this.#extents) {
      if (oldest === undefined || segment < oldest) oldest = segment;
    }
    return oldest;
  }

  /**
   * Returns the segment that contains the live entry of an index.
   *
   * @returns `undefined` when the index has no live entry.
   */
  segmentOf(index: LogIndex): number | undefined {
    let low = 0;
    let high = this.#extents.length - 1;
    while (low <= high) {
      const middle = (low + high) >>> 1;
      const extent = this.#extents[middle];
      if (extent === undefined) return undefined;
      if (index < extent.from) high = middle - 1;
      else if (index > extent.to) low = middle + 1;
      else return extent.segment;
    }
    return undefined;
  }

  /**
   * Records that entries were stored. Earlier entries at the same indexes are dead from now on.
   *
   * @param from - First index of a contiguous range.
   * @param to - Last index of the range.
   * @param segment - Segment that contains them.
   * @param bytes - Their size in the segment.
   */
  put(from: LogIndex, to: LogIndex, segment: number, bytes: number): void {
    const last = this.#extents.at(-1);
    if (last !== undefined && from <= last.to) {
      this.#cut(from, to);
      this.#insert({ from, to, segment, bytes });
    } else if (last !== undefined && last.to + 1 === from && last.segment === segment) {
      last.to = to;
      last.bytes += bytes;
    } else {
      this.#extents.push({ from, to, segment, bytes });
    }
  }

  /**
   * Records that all entries up to and including an index are dead.
   *
   * @param index - Last dead index.
   */
  discardThrough(index: LogIndex): void {
    this.#cut(0, index);
  }

  /**
   * Records that all entries from an index on are dead.
   *
   * @param index - First dead index.
   */
  truncateFrom(index: LogIndex): void {
    this.#cut(index, Number.MAX_SAFE_INTEGER);
  }

  #cut(from: LogIndex, to: LogIndex): void {
    const kept: Extent[] = [];
    for (const extent of this.#extents) {
      if (extent.to < from || extent.from > to) {
        kept.push(extent);
        continue;
      }
      if (extent.from < from) kept.push(part(extent, extent.from, from - 1));
      if (extent.to > to) kept.push(part(extent, to + 1, extent.to));
    }
    this.#extents = kept;
  }

  #insert(added: Extent): void {
    const position = this.#extents.findIndex((extent) => extent.from > added.to);
    const after = position === -1 ? this.#extents.length : position;
    this.#extents.splice(after, 0, added);
    this.#joinAt(after + 1);
    this.#joinAt(after);
  }

  /** Merges the range at a position with the previous one if they are adjacent and in the same segment. */
  #joinAt(position: number): void {
    const before = this.#extents[position - 1];
    const extent = this.#extents[position];
    if (before === undefined || extent === undefined) return;
    if (before.to + 1 !== extent.from || before.segment !== extent.segment) return;
    before.to = extent.to;
    before.bytes += extent.bytes;
    this.#extents.splice(position, 1);
  }
}

function part(extent: Extent, from: LogIndex, to: LogIndex): Extent {
  const share = (to - from + 1) / (extent.to - extent.from + 1);
  return { from, to, segment: extent.segment, bytes: Math.round(extent.bytes * share) };
}
