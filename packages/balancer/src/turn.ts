/** Position of a round-robin strategy in the list of endpoints. It stays correct when the list changes. */
import type { Random } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import type { Slot } from './slot.js';
import { checkRandom } from './value-checks.js';

/**
 * Position in the slots of a view. The initial position is random, so that clients do not all pick the same endpoints
 * at the same time.
 */
export class Turn {
  readonly #random: Random;
  #slots: readonly Slot[] = [];
  #next = 0;

  /** @param random - Random source for the first position. */
  constructor(random: Random) {
    checkRandom(random);
    this.#random = random;
  }

  /** Index of the next slot; less than the number of slots, or 0 when there are none. */
  get next(): number {
    return this.#next;
  }

  /**
   * Moves to the slot after an index.
   *
   * @param place - Index of the slot that was picked.
   */
  passed(place: number): void {
    this.#next = place + 1 >= this.#slots.length ? 0 : place + 1;
  }

  /**
   * Adjusts the position to a changed list. The rotation continues in the old order, with the next endpoint that is
   * still in the list.
   *
   * @param view - The endpoints.
   */
  update(view: EndpointView): void {
    const places = new Map(view.slots.map((slot, place) => [slot, place]));
    for (const slot of view.added) places.delete(slot);
    const old = this.#slots;
    let next: number | undefined;
    for (let step = 0; step < old.length && next === undefined; step++) {
      next = places.get(old[(this.#next + step) % old.length] ?? 0);
    }
    this.#slots = view.slots;
    this.#next = next ?? (view.slots.length === 0 ? 0 : this.#random.integer(0, view.slots.length));
  }
}
