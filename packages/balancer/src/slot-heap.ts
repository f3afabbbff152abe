/**
 * Binary heap of slots, ordered by deadline and then by slot. It allocates nothing during use: deadlines are stored in
 * an array by slot, because V8 boxes floating-point numbers that are passed between functions.
 */
import { noSlot, type Slot } from './slot.js';

/** Priority queue of slots by deadline. */
export class SlotHeap {
  #slots = new Int32Array(0);
  /** Deadlines by slot. */
  #deadlines = new Float64Array(0);
  #size = 0;

  /** Number of slots in the heap. */
  get size(): number {
    return this.#size;
  }

  /**
   * Removes all slots and ensures the capacity.
   *
   * @param capacity - Upper bound (exclusive) of the slots.
   */
  clear(capacity: number): void {
    this.#size = 0;
    if (this.#slots.length >= capacity) return;
    this.#slots = new Int32Array(capacity);
    this.#deadlines = new Float64Array(capacity);
  }

  /**
   * Adds a slot that is not in the heap.
   *
   * @param slot - The slot.
   * @param deadline - Its deadline.
   */
  push(slot: Slot, deadline: number): void {
    this.#deadlines[slot] = deadline;
    this.#rise(slot);
  }

  /** Removes and returns the slot with the earliest deadline; {@link noSlot} when the heap is empty. */
  pop(): Slot {
    if (this.#size === 0) return noSlot;
    const first = this.#slots[0] ?? noSlot;
    this.#size -= 1;
    const slot = this.#slots[this.#size] ?? noSlot;
    let place = 0;
    for (let child = 1; child < this.#size; child = 2 * place + 1) {
      if (child + 1 < this.#size && this.#isBefore(this.#at(child + 1), this.#at(child))) child += 1;
      if (this.#isBefore(slot, this.#at(child))) break;
      this.#slots[place] = this.#at(child);
      place = child;
    }
    this.#slots[place] = slot;
    return first;
  }

  #rise(slot: Slot): void {
    let place = this.#size;
    this.#size += 1;
    while (place > 0) {
      const parent = (place - 1) >> 1;
      if (!this.#isBefore(slot, this.#at(parent))) break;
      this.#slots[place] = this.#at(parent);
      place = parent;
    }
    this.#slots[place] = slot;
  }

  #at(place: number): Slot {
    return this.#slots[place] ?? noSlot;
  }

  #isBefore(left: Slot, right: Slot): boolean {
    const difference = (this.#deadlines[left] ?? 0) - (this.#deadlines[right] ?? 0);
    return difference < 0 || (difference === 0 && left < right);
  }
}
