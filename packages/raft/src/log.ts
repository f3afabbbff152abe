/**
 * The in-memory log (Raft §5.3, §7): the entries after the discarded prefix, and the index up to which they are
 * durable. The runtime writes changes to disk in batches ("saves"), and confirms each durable save with a receipt. If
 * an entry is replaced while its save is in progress, that save's receipt does not count for the new entry. The new
 * entry is durable only when its own save is confirmed.
 */

import {
  type Bytes,
  type DurableWrite,
  type Entry,
  InvariantViolation,
  type LogIndex,
  type LogPosition,
  type SaveReceipt,
  type Term,
} from '@synod/core';
import type { FieldVisitor } from '@synod/core/toolkit';
import { entryBytes as entryBytesOf, invariant } from '@synod/core/toolkit';
import { appendEntriesMax } from './messages.js';
import { NumberPairs } from './number-pairs.js';

/** Consecutive entries for one append. */
export interface LogSlice {
  readonly from: LogIndex;
  readonly through: LogIndex;
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

/** A contiguous log with a discarded prefix. */
export class RaftLog {
  #discarded: LogPosition;
  #entries: Entry[];
  #durableIndex: LogIndex;
  /** First index that is not part of any save yet. */
  #unsavedFrom: LogIndex;
  #truncateFrom: LogIndex | undefined;
  #discardThrough: LogPosition | undefined;
  /** For each save without a receipt: its sequence number, and the last index that its receipt will prove durable. */
  #savesUnderWay = new NumberPairs();
  #saveSequence = 0;
  /** Upper bound on the size of the unsaved entries, in bytes. It is not reduced by a truncation or a partial save. */
  #unsavedBytes = 0;
  /** Cache of the latest result of `slice` that reached the end of the log. */
  #lastSlice: LogSlice | undefined;

  /**
   * @param discarded - The last discarded position.
   * @param entries - The durable, contiguous entries after it.
   */
  constructor(discarded: LogPosition, entries: readonly Entry[]) {
    this.#discarded = discarded;
    this.#entries = [...entries];
    for (const [offset, entry] of entries.entries()) {
      invariant(
        entry.index === discarded.index + 1 + offset,
        `recovered entry ${entry.index} must be directly after the previous one`,
      );
    }
    this.#durableIndex = this.lastIndex;
    this.#unsavedFrom = this.lastIndex + 1;
  }

  /** Returns the total size of the entries. */
  logBytes(): number {
    return this.#entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
  }

  /** Exposes the private fields for writing or reading a checkpoint (the engine's serialized state). */
  visitFields(visit: FieldVisitor): void {
    this.#discarded = visit(this.#discarded);
    this.#entries = visit(this.#entries);
    this.#durableIndex = visit(this.#durableIndex);
    this.#unsavedFrom = visit(this.#unsavedFrom);
    this.#truncateFrom = visit(this.#truncateFrom);
    this.#discardThrough = visit(this.#discardThrough);
    this.#savesUnderWay = visit(this.#savesUnderWay);
    this.#saveSequence = visit(this.#saveSequence);
    this.#unsavedBytes = visit(this.#unsavedBytes);
  }

  get discarded(): LogPosition {
    return this.#discarded;
  }

  get firstIndex(): LogIndex {
    return this.#discarded.index + 1;
  }

  get lastIndex(): LogIndex {
    return this.#discarded.index + this.#entries.length;
  }

  get lastTerm(): Term {
    return this.#entries[this.#entries.length - 1]?.term ?? this.#discarded.term;
  }

  /** Highest index up to which this log is durable. */
  get durableIndex(): LogIndex {
    return this.#durableIndex;
  }

  entryAt(index: LogIndex): Entry | undefined {
    return this.#entries[index - this.#discarded.index - 1];
  }

  /** Returns the term at an index, or `undefined` if the log does not know it. */
  termAt(index: LogIndex): Term | undefined {
    return index === this.#discarded.index ? this.#discarded.term : this.entryAt(index)?.term;
  }

  /**
   * Whether the log has an entry with this index and term. If so, all entries before it match too (log matching
   * property, §5.3).
   */
  matches(position: LogPosition): boolean {
    return this.termAt(position.index) === position.term;
  }

  /**
   * Returns the highest index up to `from` whose term is at most `term`. If another log has `term` at index `from`, the
   * entries that this search skips cannot match that log. Uses a binary search, because terms never decrease along a
   * log. The search stops at the discarded prefix.
   */
  lastIndexWithTermAtMost(term: Term, from: LogIndex): LogIndex {
    let most = Math.min(from, this.lastIndex);
    let least = Math.min(most, this.#discarded.index);
    while (least < most) {
      const middle = Math.ceil((least + most) / 2);
      if ((this.termAt(middle) ?? 0) > term) most = middle - 1;
      else least = middle;
    }
    return least;
  }

  /**
   * Returns consecutive entries, starting at `from`. Stops at `bytesMax` bytes, but always includes the first entry.
   */
  slice(from: LogIndex, bytesMax: number): LogSlice {
    const last = this.#lastSlice;
    // Reuse the last slice, because all up-to-date followers receive the same entries.
    if (last !== undefined && last.from === from && last.through === this.lastIndex) return last;
    const start = from - this.#discarded.index - 1;
    const most = Math.min(this.#entries.length, start + appendEntriesMax);
    let bytes = 0;
    let end = start;
    for (; end < most; end++) {
      const more = entryBytes(this.#entries[end]);
      if (bytes + more > bytesMax && end > start) break;
      bytes += more;
    }
    const entries = sliceOf(this.#entries, start, end);
    const slice = { from, through: from + entries.length - 1, entries, bytes };
    if (slice.through === this.lastIndex) this.#lastSlice = slice;
    return slice;
  }

  /** Returns the entries between two indexes, both included. Both must be in the log. */
  between(from: LogIndex, through: LogIndex): readonly Entry[] {
    invariant(
      from > this.#discarded.index && through <= this.lastIndex,
      'the requested entries must be in the log',
    );
    return sliceOf(this.#entries, from - this.#discarded.index - 1, through - this.#discarded.index);
  }

  append(entry: Entry): void {
    if (entry.index !== this.lastIndex + 1)
      throw new InvariantViolation(
        `appended entry ${entry.index} must be directly after the last one, ${this.lastIndex}`,
      );
    this.#entries.push(entry);
    this.#unsavedBytes += entry.data.length + overheadBytes;
  }

  /** Removes and returns the entry at `from` and all later entries. */
  truncate(from: LogIndex): readonly Entry[] {
    invariant(from > this.#discarded.index, `truncation at ${from} must not affect the discarded prefix`);
    this.#lastSlice = undefined;
    const dropped = this.#entries.splice(from - this.#discarded.index - 1);
    if (from < this.#unsavedFrom) {
      this.#truncateFrom = Math.min(from, this.#truncateFrom ?? from);
      this.#unsavedFrom = from;
    }
    this.#distrustFrom(from);
    return dropped;
  }

  /**
   * Discards the entries up to an index that a snapshot covers. Returns the last discarded position, or `undefined` if
   * there was nothing to discard.
   */
  discardThrough(index: LogIndex): LogPosition | undefined {
    const term = this.termAt(index);
    if (term === undefined || index <= this.#discarded.index) return undefined;
    // Remove the entries in place. After a copy, the old array would keep all its entries alive until the next major
    // garbage collection. In a measurement, copying the array here halved the commit rate of a busy group.
    this.#entries.splice(0, index - this.#discarded.index);
    this.#discarded = { index, term };
    this.#discardThrough = this.#discarded;
    return this.#discarded;
  }

  /** Replaces the whole log by a snapshot and returns the removed entries. */
  reset(to: LogPosition): readonly Entry[] {
    this.#lastSlice = undefined;
    const dropped = this.#entries;
    this.#entries = [];
    this.#discarded = to;
    this.#discardThrough = to;
    this.#truncateFrom = to.index + 1;
    this.#distrustFrom(to.index + 1);
    this.#durableIndex = to.index;
    this.#unsavedFrom = to.index + 1;
    return dropped;
  }

  /** Whether the log has changes that are not part of a save yet. */
  hasUnsaved(): boolean {
    return (
      this.#unsavedFrom <= this.lastIndex ||
      this.#truncateFrom !== undefined ||
      this.#discardThrough !== undefined
    );
  }

  /**
   * Returns the last index of the next save. The save holds at most `bytesMax` bytes of entries, but always at least
   * one entry.
   */
  savedThrough(bytesMax: number): LogIndex {
    const { lastIndex } = this;
    if (this.#unsavedBytes <= bytesMax) return lastIndex;
    const from = Math.max(this.#unsavedFrom, this.firstIndex);
    if (from >= lastIndex) return lastIndex;
    let bytes = entryBytes(this.entryAt(from));
    for (let index = from + 1; index <= lastIndex; index++) {
      bytes += entryBytes(this.entryAt(index));
      if (bytes > bytesMax) return index - 1;
    }
    return lastIndex;
  }

  /**
   * Returns the next save and marks its content as being saved.
   *
   * @param hardState - Hard state to include in the save.
   * @param through - Index of the last entry to include.
   */
  takeUnsaved(hardState?: Bytes, through = this.lastIndex): DurableWrite {
    const entries = this.#unsavedEntries(through);
    const receipt: SaveReceipt = { sequence: ++this.#saveSequence };
    // A plain literal, because spreading optional fields would cost microseconds per save.
    const unsaved = {
      receipt,
      discardThrough: this.#discardThrough,
      truncateFrom: this.#truncateFrom,
      entries,
      hardState,
    };
    this.#savesUnderWay.push(receipt.sequence, entries[entries.length - 1]?.index ?? 0);
    this.#unsavedFrom = through + 1;
    if (through === this.lastIndex) this.#unsavedBytes = 0;
    this.#truncateFrom = undefined;
    this.#discardThrough = undefined;
    return unsaved;
  }

  #unsavedEntries(through: LogIndex): readonly Entry[] {
    const from = Math.max(this.#unsavedFrom, this.firstIndex);
    const last = this.#lastSlice;
    // A leader usually saves the entries that it has just sent, so this slice is reused.
    if (last !== undefined && last.from === from && last.through === through) return last.entries;
    return this.between(from, through);
  }

  /** Marks a save and all earlier ones as durable. */
  saved(sequence: number): void {
    const saves = this.#savesUnderWay;
    for (; saves.length > 0 && saves.first(0) <= sequence; saves.shift()) {
      if (saves.second(0) > this.#durableIndex) this.#durableIndex = saves.second(0);
    }
  }

  #distrustFrom(from: LogIndex): void {
    if (this.#durableIndex >= from) this.#durableIndex = from - 1;
    for (let save = 0; save < this.#savesUnderWay.length; save++) {
      if (this.#savesUnderWay.second(save) >= from) this.#savesUnderWay.replaceSecond(save, from - 1);
    }
  }
}

const overheadBytes = entryBytesOf(0);

/** Returns an entry's size in bytes as counted towards the size limits, or 0 for `undefined`. */
export function entryBytes(entry: Entry | undefined): number {
  return entry === undefined ? 0 : entry.data.length + overheadBytes;
}

/** Like `entries.slice(start, end)`, but faster for a single entry, which is the usual case under light load. */
function sliceOf(entries: readonly Entry[], start: number, end: number): Entry[] {
  const only = end === start + 1 ? entries[start] : undefined;
  return only === undefined ? entries.slice(start, end) : [only];
}
