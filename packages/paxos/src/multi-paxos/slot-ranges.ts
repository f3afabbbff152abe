/**
 * Sets of slots, stored as disjoint ranges in ascending order. This is compact, because acknowledgements cover many
 * slots at once and rarely have gaps.
 */

import type { LogIndex } from '@synod/core';
import type { FieldVisitor } from '@synod/core/toolkit';

/** A range of slots, including both ends. */
export interface SlotRange {
  readonly from: LogIndex;
  readonly through: LogIndex;
}

/** A set of slots. */
export class SlotRanges {
  #ranges: SlotRange[] = [];

  /** Exposes the private fields for writing or reading a checkpoint. */
  visitFields(visit: FieldVisitor): void {
    this.#ranges = visit(this.#ranges);
  }

  /** Adds a range of slots. Adjacent and overlapping ranges are merged. */
  add(from: LogIndex, through: LogIndex): void {
    const last = this.#ranges[this.#ranges.length - 1];
    if (last === undefined || from > last.through + 1) {
      this.#ranges.push({ from, through });
      return;
    }
    if (from >= last.from) {
      if (through > last.through) this.#ranges[this.#ranges.length - 1] = { from: last.from, through };
      return;
    }
    this.#insert(from, through);
  }

  #insert(from: LogIndex, through: LogIndex): void {
    const before: SlotRange[] = [];
    const after: SlotRange[] = [];
    let low = from;
    let high = through;
    for (const range of this.#ranges) {
      if (range.through + 1 < from) before.push(range);
      else if (range.from > through + 1) after.push(range);
      else {
        low = Math.min(low, range.from);
        high = Math.max(high, range.through);
      }
    }
    this.#ranges = [...before, { from: low, through: high }, ...after];
  }

  has(slot: LogIndex): boolean {
    return this.#through(slot) >= slot;
  }

  /** Returns the end of the contiguous range that contains `slot`, or `slot - 1` if `slot` is not in the set. */
  runFrom(slot: LogIndex): LogIndex {
    return Math.max(slot - 1, this.#through(slot));
  }

  /** Removes ranges that end at or before a slot, because they are no longer needed. */
  forgetThrough(slot: LogIndex): void {
    while ((this.#ranges[0]?.through ?? Number.POSITIVE_INFINITY) <= slot) this.#ranges.shift();
  }

  clear(): void {
    this.#ranges = [];
  }

  /** Removes and returns all ranges. */
  take(): readonly SlotRange[] {
    const taken = this.#ranges;
    this.#ranges = [];
    return taken;
  }

  /** Returns the end of the range that contains a slot, or 0 if there is none. */
  #through(slot: LogIndex): LogIndex {
    for (const range of this.#ranges) {
      if (slot < range.from) return 0;
      if (slot <= range.through) return range.through;
    }
    return 0;
  }
}
