/** The order in which endpoints take turns. */
import type { Random } from '@synod/core';
import { randomOrDefault } from '../default-random.js';
import { noSlot, type Slot } from '../endpoint.js';
import type { EndpointView } from '../slot-table.js';

/**
 * The endpoints, ordered by their latest pick. One that is passed over keeps its place. With a cursor it would lose its
 * turn, and a periodic load could pass over the same endpoint every time.
 */
export class WaitingLine {
  readonly #random: Random;
  /** A ring of links. A slot has the index slot + 1, and the index 0, that of `noSlot`, joins the ends. */
  #next = Int32Array.of(noSlot);
  #previous = Int32Array.of(noSlot);

  /** @param random - Chooses the first endpoint, so that clients do not all pick the same ones at the same time. */
  constructor(random: Random | undefined) {
    this.#random = randomOrDefault(random);
  }

  /** The slot that has waited longest; `noSlot` if there is none. */
  get first(): Slot {
    return this.after(noSlot);
  }

  /** Returns the slot behind another one; `noSlot` at the end of the line. */
  after(slot: Slot): Slot {
    return this.#next[slot + 1] ?? noSlot;
  }

  /** Moves a slot that was picked to the end of the line, and returns it. */
  toEnd(slot: Slot): Slot {
    this.#link(this.#before(slot), this.after(slot));
    this.#append(slot);
    return slot;
  }

  /** Adjusts the line to a changed list. The endpoints that stay keep their order, and new ones follow them. */
  update({ slots, added, capacity }: EndpointView): void {
    const staying = new Set(slots).difference(new Set(added));
    const line: Slot[] = [];
    for (let slot = this.first; slot !== noSlot; slot = this.after(slot))
      if (staying.has(slot)) line.push(slot);
    const start = line.length === 0 && added.length > 0 ? this.#random.integer(0, added.length) : 0;
    this.#next = new Int32Array(capacity + 1).fill(noSlot);
    this.#previous = this.#next.slice();
    for (const slot of [...line, ...added.slice(start), ...added.slice(0, start)]) this.#append(slot);
  }

  #before(slot: Slot): Slot {
    return this.#previous[slot + 1] ?? noSlot;
  }

  #append(slot: Slot): void {
    this.#link(this.#before(noSlot), slot);
    this.#link(slot, noSlot);
  }

  #link(earlier: Slot, later: Slot): void {
    this.#next[earlier + 1] = later;
    this.#previous[later + 1] = earlier;
  }
}
