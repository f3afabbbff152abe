/**
 * Stores the visited states of an exploration: 64-bit hashes in typed arrays, each with the state from which it was
 * first reached. Needs about twenty bytes per state.
 */
import { invariant } from '@synod/core';

/** Marks an initial state, which was not reached from another state. */
export const noState = 0xffffffff;

/** Visited states by hash, numbered from 0 in the order of their discovery. */
export class VisitedStates {
  #lows = new Int32Array(1024);
  #highs = new Int32Array(1024);
  #parents = new Uint32Array(1024);
  /** State number plus one, or 0 for an empty slot. Open addressing, at most half full. */
  #slots = new Uint32Array(4096);
  #size = 0;

  /** Number of states. */
  get size(): number {
    return this.#size;
  }

  /**
   * Adds a state unless it is already present.
   *
   * @returns Whether it is new. Its number is then `size - 1`.
   */
  add(low: number, high: number, parent: number): boolean {
    let slot = this.#slotOf(low, high);
    if (this.#slots[slot] !== 0) return false;
    if (this.#size === this.#lows.length) this.#growStates();
    if (2 * (this.#size + 1) > this.#slots.length) {
      this.#growSlots();
      slot = this.#slotOf(low, high);
    }
    this.#lows[this.#size] = low;
    this.#highs[this.#size] = high;
    this.#parents[this.#size] = parent;
    this.#slots[slot] = ++this.#size;
    return true;
  }

  /** Whether a state has this hash. */
  is(state: number, low: number, high: number): boolean {
    return this.#lows[state] === low && this.#highs[state] === high;
  }

  /** Returns the states on the shortest path from an initial state to a state. */
  pathTo(state: number): readonly number[] {
    const path: number[] = [];
    for (let at = state; at !== noState; ) {
      path.push(at);
      const parent = this.#parents[at];
      invariant(
        parent !== undefined && path.length <= this.#size,
        'every state must have a path from an initial state',
      );
      at = parent;
    }
    return path.reverse();
  }

  /** Returns the slot that contains a hash, or the empty slot where the hash would be inserted. */
  #slotOf(low: number, high: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let slot = (low ^ Math.imul(high, 0x9e3779b9)) & mask; ; slot = (slot + 1) & mask) {
      const held = slots[slot] ?? 0;
      if (held === 0 || (this.#lows[held - 1] === low && this.#highs[held - 1] === high)) return slot;
    }
  }

  #growStates(): void {
    this.#lows = grown(this.#lows, new Int32Array(2 * this.#lows.length));
    this.#highs = grown(this.#highs, new Int32Array(2 * this.#highs.length));
    this.#parents = grown(this.#parents, new Uint32Array(2 * this.#parents.length));
  }

  #growSlots(): void {
    this.#slots = new Uint32Array(2 * this.#slots.length);
    for (let state = 0; state < this.#size; state++) {
      this.#slots[this.#slotOf(this.#lows[state] ?? 0, this.#highs[state] ?? 0)] = state + 1;
    }
  }
}

function grown<Words extends Int32Array | Uint32Array>(from: Words, to: Words): Words {
  to.set(from);
  return to;
}
