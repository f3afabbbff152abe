/**
 * Tracks where on disk the current state of one group is stored. Does not contain the entries themselves, which the
 * engine keeps in memory. Updated when a batch is written to its segment, not before.
 */
import { type GroupId, type GroupIdentity, type LogPosition, logStart } from '@synod/core';
import { LiveExtents } from './live-extents.js';
import type { LogChange } from './record.js';

/** Approximate number of bytes that an entry takes on disk in addition to its data. */
const entryFieldBytes = 8;

/** Locations of one group's durable state. */
export class GroupLog {
  /** The group. */
  readonly group: GroupId;
  /** Segments that contain the group's live entries: those that were not overwritten, truncated or discarded. */
  readonly extents = new LiveExtents();
  #discarded: LogPosition = logStart;
  #hardState: Uint8Array | undefined;
  #discardSegment: number | undefined;
  #hardStateSegment: number | undefined;
  #identity: GroupIdentity | undefined;
  #identitySegment: number | undefined;

  /** @param group - The group. */
  constructor(group: GroupId) {
    this.group = group;
  }

  /** Position up to which the log was discarded. */
  get discarded(): LogPosition {
    return this.#discarded;
  }

  /**
   * Oldest segment that is still needed for the group's current hard state, identity or discard position; `undefined`
   * if none of them was saved.
   */
  get oldestStateSegment(): number | undefined {
    const oldest = Math.min(
      this.#discardSegment ?? Number.POSITIVE_INFINITY,
      this.#hardStateSegment ?? Number.POSITIVE_INFINITY,
      this.#identitySegment ?? Number.POSITIVE_INFINITY,
    );
    return oldest === Number.POSITIVE_INFINITY ? undefined : oldest;
  }

  /**
   * Records that a change was written to a segment.
   *
   * @param change - The change.
   * @param segment - Number of the segment.
   */
  apply(change: LogChange, segment: number): void {
    const { discardThrough, truncateFrom, entries, hardState, identity } = change;
    if (discardThrough !== undefined && discardThrough.index >= this.#discarded.index) {
      this.#discarded = discardThrough;
      this.#discardSegment = segment;
      this.extents.discardThrough(discardThrough.index);
    }
    if (truncateFrom !== undefined) this.extents.truncateFrom(truncateFrom);
    if (hardState !== undefined) {
      this.#hardState = keep(this.#hardState, hardState);
      this.#hardStateSegment = segment;
    }
    if (identity !== undefined) {
      this.#identity = identity;
      this.#identitySegment = segment;
    }
    let position = 0;
    while (position < entries.length) position = this.#putRun(change, position, segment);
  }

  /** Returns a change that, when applied, restores the group's hard state, identity and discard position. */
  state(): LogChange {
    return {
      entries: [],
      ...(this.#discardSegment === undefined ? {} : { discardThrough: this.#discarded }),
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
function keep(before: Uint8Array | undefined, bytes: Uint8Array): Uint8Array {
  if (before === undefined || before.length !== bytes.length) return new Uint8Array(bytes);
  before.set(bytes);
  return before;
}
