/** Random sample of distinct endpoints, for the strategies that compare only a few endpoints. */
import { describeValue, InvalidArgumentError, type Random } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import { noSlot, type Slot } from './slot.js';
import { checkRandom } from './value-checks.js';

/**
 * Maximum number of random draws before falling back to a linear search. The fallback is needed only when most
 * endpoints cannot be picked.
 */
const drawsMost = 8;

/** Draws from the endpoints that can be picked. */
export class Sample {
  readonly #random: Random;
  readonly #choices: number;
  /** Slots of the last sample. Only the first n elements are valid, where n is the result of {@link draw}. */
  readonly slots: Slot[] = [];

  /**
   * @param random - Random source.
   * @param choices - Number of endpoints to draw.
   * @throws InvalidArgumentError when `choices` is not a whole number from 1 to 100.
   */
  constructor(random: Random, choices: number) {
    if (!(Number.isInteger(choices) && choices >= 1 && choices <= 100)) {
      throw new InvalidArgumentError(
        `choices is ${describeValue(choices)}: it must be a whole number from 1 to 100`,
      );
    }
    checkRandom(random);
    this.#random = random;
    this.#choices = choices;
  }

  /**
   * Draws a new sample uniformly.
   *
   * @param view - The endpoints.
   * @returns Number of endpoints drawn: less than requested only when too few endpoints can be picked.
   */
  draw(view: EndpointView): number {
    let count = 0;
    while (count < this.#choices) {
      const slot = this.#another(view, count);
      if (slot === noSlot) break;
      this.slots[count] = slot;
      count += 1;
    }
    return count;
  }

  #another(view: EndpointView, count: number): Slot {
    const { slots } = view;
    for (let draw = 0; draw < drawsMost; draw++) {
      const slot = slots[Math.floor(this.#random.float() * slots.length)] ?? noSlot;
      if (slot !== noSlot && this.#isNew(view, slot, count)) return slot;
    }
    const start = Math.floor(this.#random.float() * slots.length);
    for (let step = 0; step < slots.length; step++) {
      const slot = slots[(start + step) % slots.length] ?? noSlot;
      if (this.#isNew(view, slot, count)) return slot;
    }
    return noSlot;
  }

  #isNew(view: EndpointView, slot: Slot, count: number): boolean {
    if (!(view.weight(slot) > 0)) return false;
    for (let place = 0; place < count; place++) if (this.slots[place] === slot) return false;
    return true;
  }
}
