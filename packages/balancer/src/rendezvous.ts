/**
 * Rendezvous hashing (Thaler and Ravishankar, 1998): each endpoint gets a score for the key, and the best score wins.
 * With weights the score is -ln(u) / w, where u is the hash scaled to the range 0 to 1 and w is the weight. Then each
 * endpoint gets keys in proportion to its weight, and a changed weight moves keys only to or from that endpoint. There
 * is no table; a pick computes the scores of all endpoints.
 */
import type { EndpointView } from './endpoint-view.js';
import { hashBoth, hashEndpoint } from './hash.js';
import { Hashing } from './hashing.js';
import type { PickExplanation } from './pick-explanation.js';
import { noSlot, type Slot } from './slot.js';

/**
 * Sends the same key to the same endpoint, and moves only the necessary keys when the set, weights or health change. A
 * slow start moves keys gradually.
 */
export class Rendezvous extends Hashing {
  readonly name = 'rendezvous';
  override readonly scoreMeaning = '-ln(hash) / weight, the lowest below its load limit wins';
  /** Both hashes of each endpoint's id, by slot. */
  #first = new Int32Array(0);
  #second = new Int32Array(0);
  #heaviest = 0;

  /** Hashes the ids of new endpoints. */
  protected override arrange(view: EndpointView): void {
    if (this.#first.length < view.capacity) {
      const [first, second] = [new Int32Array(view.capacity), new Int32Array(view.capacity)];
      first.set(this.#first);
      second.set(this.#second);
      this.#first = first;
      this.#second = second;
    }
    for (const slot of view.added) {
      const { first, second } = hashEndpoint(view.idOf(slot), this.seed);
      this.#first[slot] = first;
      this.#second[slot] = second;
    }
    this.#heaviest = view.slots.reduce((most, slot) => Math.max(most, view.ownWeight(slot)), 0);
  }

  /** Computes the scores of all endpoints. */
  protected override find(view: EndpointView, hash: number, explanation: PickExplanation | undefined): Slot {
    const { slots } = view;
    let chosen = noSlot;
    let least = Number.POSITIVE_INFINITY;
    // An endpoint whose scaled hash is below this value cannot beat the best score so far, whatever its weight.
    // Skipping such endpoints avoids nearly all logarithms.
    let cutoff = 0;
    for (let place = 0; place < slots.length; place++) {
      const slot = slots[place] ?? noSlot;
      // Adds one half, so that the fraction is never 0.
      const drawn = (hashBoth(hash, this.#first[slot] ?? 0, this.#second[slot] ?? 0) >>> 0) + 0.5;
      const fraction = drawn / 2 ** 32;
      if (fraction < cutoff && explanation === undefined) continue;
      if (!this.bound.accepts(view, slot)) continue;
      const score = -Math.log(fraction) / view.weight(slot);
      explanation?.consider(slot, score);
      if (score < least || (score === least && view.idOf(slot) < view.idOf(chosen))) {
        chosen = slot;
        least = score;
        cutoff = Math.exp(-least * this.#heaviest) * (1 - 1e-9);
      }
    }
    return chosen;
  }
}
