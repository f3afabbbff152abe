/**
 * Smooth weighted round robin, as in nginx (`ngx_http_upstream_round_robin.c`, since 1.3.1). At each turn every
 * candidate's credit grows by its weight. The candidate with the most credit is picked, and the sum of all weights is
 * subtracted from its credit. The credit of endpoints that are not candidates does not change.
 *
 * Credit is relative to the sum of weights: a credit of 1000 is worth half a pick when the weights sum to 2000, and a
 * hundred picks when they sum to 10. So when the sum changes, all credits are scaled by the same factor.
 */
import type { EndpointView } from './endpoint-view.js';
import { numbersFor } from './endpoint-view.js';
import type { PickExplanation } from './pick-explanation.js';
import { noSlot, type Slot } from './slot.js';

/** Credit of each endpoint. */
export class SmoothTurns {
  #credits: Float64Array = new Float64Array(0);
  /** Weight of each endpoint in the current turn. */
  #weights: Float64Array = new Float64Array(0);
  /** Sum of the weights of the last turn. */
  #total = 1;

  /**
   * Ensures room for new endpoints. New endpoints start with a credit of 0, so the existing credits are shifted to a
   * mean of 0. Otherwise the mean would drift as endpoints leave, and a new endpoint could wait a long time for its
   * first pick.
   *
   * @param view - The endpoints.
   */
  update(view: EndpointView): void {
    this.#credits = numbersFor(this.#credits, view);
    this.#weights = numbersFor(this.#weights, view);
    const added = new Set(view.added);
    const stayed = view.slots.filter((slot) => !added.has(slot));
    const sum = stayed.reduce((total, slot) => total + (this.#credits[slot] ?? 0), 0);
    if (sum === 0) return;
    for (const slot of stayed) this.#credits[slot] = (this.#credits[slot] ?? 0) - sum / stayed.length;
  }

  /**
   * Picks the next endpoint.
   *
   * @param view - The endpoints.
   * @param weightOf - Returns the weight of an endpoint in this turn; 0 leaves it out.
   * @param explanation - Receives the credit of each endpoint.
   */
  next(view: EndpointView, weightOf: (slot: Slot) => number, explanation?: PickExplanation): Slot {
    const { slots } = view;
    const credits = this.#credits;
    const weights = this.#weights;
    let total = 0;
    for (let place = 0; place < slots.length; place++) {
      const slot = slots[place] ?? noSlot;
      const weight = weightOf(slot);
      weights[slot] = weight;
      total += weight;
    }
    if (!(total > 0)) return noSlot;
    if (total !== this.#total) this.#scale(slots, total);
    let most = Number.NEGATIVE_INFINITY;
    let chosen = noSlot;
    for (let place = 0; place < slots.length; place++) {
      const slot = slots[place] ?? noSlot;
      const weight = weights[slot] ?? 0;
      if (weight === 0) continue;
      const credit = (credits[slot] ?? 0) + weight;
      credits[slot] = credit;
      explanation?.consider(slot, credit);
      if (credit > most) {
        most = credit;
        chosen = slot;
      }
    }
    credits[chosen] = most - total;
    return chosen;
  }

  #scale(slots: readonly Slot[], total: number): void {
    const factor = total / this.#total;
    for (let place = 0; place < slots.length; place++) {
      const slot = slots[place] ?? noSlot;
      this.#credits[slot] = (this.#credits[slot] ?? 0) * factor;
    }
    this.#total = total;
  }
}
