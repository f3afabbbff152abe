/**
 * Weighted round robin by earliest deadline first, as in Envoy and gRPC (gRFC A58). An endpoint of weight w is due once
 * every 1/w units of time, and a heap finds the endpoint that is due next. A pick costs O(log n), which suits sets of
 * thousands.
 */
import type { Random } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import { numbersFor } from './endpoint-view.js';
import type { PickContext } from './pick.js';
import { noSlot, type Slot } from './slot.js';
import { SlotHeap } from './slot-heap.js';
import type { Strategy } from './strategy.js';
import { checkRandom } from './value-checks.js';

/** Settings of {@link EarliestDeadline}. */
export interface EarliestDeadlineOptions {
  /**
   * Randomizes the first deadline of each endpoint within its period (1 / weight), as gRFC A58 requires. This keeps
   * clients from all picking the same endpoints at the same time. Default: the first deadline is at the end of the
   * period.
   */
  readonly random?: Random;
}

/**
 * Gives each endpoint w/W of the requests, where w is its weight and W the sum of all weights. Uses
 * earliest-deadline-first scheduling.
 *
 * @remarks Assume that the weights are integers, the start is not randomized, and the n endpoints and their health do
 *   not change. Then each endpoint gets exactly w picks in every cycle of W picks. At any moment an endpoint is less
 *   than one pick behind its share, and at most (n - 1) w/W picks ahead of it. `SmoothWeightedRoundRobin` distributes
 *   more evenly, but costs O(n) per pick.
 */
export class EarliestDeadline implements Strategy {
  readonly name = 'earliest deadline';
  readonly scoreMeaning = 'deadline, the lowest wins';
  readonly #random: Random | undefined;
  readonly #heap = new SlotHeap();
  /**
   * A deadline is computed as base + picks / weight. Repeated addition would accumulate rounding errors and break ties
   * wrongly.
   */
  #bases: Float64Array = new Float64Array(0);
  #turns: Float64Array = new Float64Array(0);
  /** Weight from which the deadline was computed; 0 for an endpoint that is not in the heap. */
  #weights: Float64Array = new Float64Array(0);
  readonly #excluded: Slot[] = [];
  /** Deadline of the endpoint that was picked last. */
  #now = 0;
  #version = -1;
  #view: EndpointView | undefined;

  /** @param options - Settings. */
  constructor({ random }: EarliestDeadlineOptions = {}) {
    if (random !== undefined) checkRandom(random);
    this.#random = random;
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#view = view;
    this.#bases = numbersFor(this.#bases, view);
    this.#turns = numbersFor(this.#turns, view);
    this.#weights = numbersFor(this.#weights, view);
    this.#heap.clear(view.capacity);
    for (const slot of view.slots) if (this.#weights[slot] !== 0) this.#heap.push(slot, this.#deadline(slot));
    this.#version = -1;
  }

  /** {@inheritDoc Strategy.choose} */
  choose({ explanation }: PickContext): Slot {
    const view = this.#view;
    if (view === undefined) return noSlot;
    if (view.version !== this.#version) this.#applyChanges(view);
    let chosen = noSlot;
    while (chosen === noSlot && this.#heap.size > 0) {
      const slot = this.#heap.pop();
      if (view.weight(slot) > 0) chosen = slot;
      else if (view.excluded.includes(slot)) this.#excluded.push(slot);
      else this.#weights[slot] = 0;
    }
    if (chosen !== noSlot) {
      this.#now = this.#deadline(chosen);
      explanation?.consider(chosen, this.#now);
      this.#turns[chosen] = (this.#turns[chosen] ?? 0) + 1;
      this.#heap.push(chosen, this.#deadline(chosen));
    }
    for (const slot of this.#excluded) this.#requeue(slot);
    this.#excluded.length = 0;
    return chosen;
  }

  /**
   * Puts an excluded endpoint back into the heap. If its deadline has passed, the endpoint is due immediately, but does
   * not catch up on the picks that it missed.
   */
  #requeue(slot: Slot): void {
    if (this.#deadline(slot) < this.#now) {
      this.#bases[slot] = this.#now - 1 / (this.#weights[slot] ?? 1);
      this.#turns[slot] = 1;
    }
    this.#heap.push(slot, this.#deadline(slot));
  }

  /** Applies changes of weights and of the set since the last pick. */
  #applyChanges(view: EndpointView): void {
    // Excluded endpoints have the weight 0 during this pick, and `view.version` does not change when their weight is
    // restored. So the next pick must check again.
    this.#version = view.excluded.length === 0 ? view.version : -1;
    const { slots } = view;
    let isReweighted = false;
    for (let place = 0; place < slots.length && !isReweighted; place++) {
      const slot = slots[place] ?? noSlot;
      const weight = view.weight(slot);
      isReweighted = weight !== 0 && this.#weights[slot] !== 0 && weight !== this.#weights[slot];
    }
    if (isReweighted) this.#updateWeights(view);
    for (let place = 0; place < slots.length; place++) {
      const slot = slots[place] ?? noSlot;
      if (this.#weights[slot] === 0 && view.weight(slot) > 0) this.#add(slot, view.weight(slot));
    }
  }

  /**
   * Recomputes all deadlines for new weights. Each endpoint keeps the remaining fraction of its period, because a
   * deadline computed from old weights can be thousands of picks away. The scheduler's virtual time is reset to 0,
   * because endpoints with small weights can make that time very large. The short periods of heavily weighted endpoints
   * would then be lost in rounding.
   */
  #updateWeights(view: EndpointView): void {
    this.#heap.clear(view.capacity);
    for (const slot of view.slots) {
      const before = this.#weights[slot] ?? 0;
      if (before === 0) continue;
      const left = Math.min(1, Math.max(0, (this.#deadline(slot) - this.#now) * before));
      const weight = view.weight(slot) || before;
      this.#weights[slot] = weight;
      this.#bases[slot] = (left - 1) / weight;
      this.#turns[slot] = 1;
      this.#heap.push(slot, this.#deadline(slot));
    }
    this.#now = 0;
  }

  /** Adds an endpoint that is new or can be picked again. It is due one period from now. */
  #add(slot: Slot, weight: number): void {
    const offset = this.#random === undefined ? 0 : this.#random.float() / weight;
    this.#weights[slot] = weight;
    this.#bases[slot] = this.#now - offset;
    this.#turns[slot] = 1;
    this.#heap.push(slot, this.#deadline(slot));
  }

  #deadline(slot: Slot): number {
    return (this.#bases[slot] ?? 0) + (this.#turns[slot] ?? 0) / (this.#weights[slot] ?? 1);
  }
}
