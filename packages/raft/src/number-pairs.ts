/**
 * A queue of number pairs, for pending saves and appends. These queues are emptied very often. A normal array would
 * release its memory whenever `shift` empties it, and then allocate it again.
 */
import type { FieldVisitor } from '@synod/core/toolkit';

/** Initial capacity in pairs. */
const initialCapacity = 4;

/** A first-in, first-out queue of number pairs, stored in a growing ring buffer. */
export class NumberPairs {
  /** The numbers of all pairs, alternating first and second. The capacity is a power of two. */
  #ring: number[] = new Array<number>(initialCapacity * 2).fill(0);
  #oldest = 0;
  #length = 0;

  /** Exposes the private fields for writing or reading a checkpoint (the engine's serialized state). */
  visitFields(visit: FieldVisitor): void {
    this.#ring = visit(this.#ring);
    this.#oldest = visit(this.#oldest);
    this.#length = visit(this.#length);
  }

  /** Number of pairs. */
  get length(): number {
    return this.#length;
  }

  /** Returns the first number of the pair at a position, counted from the oldest, or 0 if there is none. */
  first(position: number): number {
    return position < this.#length ? (this.#ring[this.#slot(position)] ?? 0) : 0;
  }

  /** Returns the second number of the pair at a position, counted from the oldest, or 0 if there is none. */
  second(position: number): number {
    return position < this.#length ? (this.#ring[this.#slot(position) + 1] ?? 0) : 0;
  }

  /** Replaces the second number of the pair at a position. */
  replaceSecond(position: number, second: number): void {
    if (position < this.#length) this.#ring[this.#slot(position) + 1] = second;
  }

  /** Appends a pair. */
  push(first: number, second: number): void {
    if (this.#length * 2 === this.#ring.length) this.#grow();
    const slot = this.#slot(this.#length++);
    this.#ring[slot] = first;
    this.#ring[slot + 1] = second;
  }

  /** Removes the oldest pair. */
  shift(): void {
    if (this.#length === 0) return;
    this.#oldest = (this.#oldest + 2) & (this.#ring.length - 1);
    this.#length--;
  }

  /** Removes all pairs. */
  clear(): void {
    this.#oldest = 0;
    this.#length = 0;
  }

  #slot(position: number): number {
    return (this.#oldest + position * 2) & (this.#ring.length - 1);
  }

  #grow(): void {
    const inOrder = [...this.#ring.slice(this.#oldest), ...this.#ring.slice(0, this.#oldest)];
    this.#ring = inOrder.concat(new Array<number>(inOrder.length).fill(0));
    this.#oldest = 0;
  }
}
