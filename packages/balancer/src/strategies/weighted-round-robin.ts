/**
 * Smooth weighted round robin: endpoints take turns in proportion to their weights, and the picks of one endpoint are
 * spread out instead of consecutive.
 */
import type { Random } from '@synod/core';
import { parseKnown } from '@synod/core/toolkit';
import { randomOrDefault } from '../default-random.js';
import { noSlot, type Slot } from '../endpoint.js';
import { type EndpointView, numbersFor } from '../slot-table.js';
import type { RoundRobinOptions } from './round-robin.js';
import type { Strategy } from './strategy.js';

/** Settings of {@link SmoothWeightedRoundRobin}. */
export type SmoothWeightedRoundRobinOptions = RoundRobinOptions;

/**
 * Each client starts by skipping a random number of turns, so that clients do not all pick the same endpoints at the
 * same time. This limit on that number bounds the cost for large sets.
 */
const skippedMax = 128;

/**
 * Gives each endpoint w/W of the requests, where w is its weight and W the sum of all weights. The picks of an endpoint
 * are spread as evenly as possible.
 *
 * @remarks
 * With integer weights whose sum is W, and while the set and its health do not change, each endpoint gets exactly w of
 * any W consecutive picks. The picks repeat in the same cycle as in nginx. With up to nine endpoints, an endpoint's
 * number of picks since the start of the cycle differs from its exact share by less than 2. A pick takes O(n).
 *
 * @example
 * ```ts
 * const endpoints = [{ id: 'a', weight: 5 }, { id: 'b' }, { id: 'c' }];
 * const balancer = new Balancer({ endpoints, strategy: new SmoothWeightedRoundRobin() });
 * // Repeats a a b a c a a, from a random starting point.
 * ```
 */
export class SmoothWeightedRoundRobin implements Strategy {
  readonly name = 'smooth weighted round robin';
  /** {@inheritDoc Strategy.usesKeys} */
  readonly usesKeys = false;
  readonly #turns: SmoothTurns;
  #view: EndpointView | undefined;

  /** @throws InvalidArgumentError when an option is not valid. */
  constructor(options: SmoothWeightedRoundRobinOptions = {}) {
    this.#turns = new SmoothTurns(parseKnown(options, 'options', ['random']).random);
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#view = view;
    this.#turns.update(view);
  }

  /** {@inheritDoc Strategy.choose} */
  choose(): Slot {
    const view = this.#view;
    return view === undefined ? noSlot : this.#turns.next(view);
  }
}

/**
 * The credit of each endpoint, as in nginx (`ngx_http_upstream_round_robin.c`, since 1.3.1). At each turn every
 * candidate's credit grows by its weight. The candidate with the most credit is picked, and the sum of all weights is
 * subtracted from its credit. The credit of endpoints that are not candidates does not change.
 *
 * Credit is relative to the sum of weights: a credit of 1000 is worth half a pick when the weights sum to 2000, and a
 * hundred picks when they sum to 10. So when the sum changes, all credits are scaled by the same factor.
 */
class SmoothTurns {
  readonly #random: Random;
  #credits: Float64Array = new Float64Array(0);
  /** Weight of each endpoint in the current turn. */
  #weights: Float64Array = new Float64Array(0);
  /** Sum of the weights of the last turn. */
  #total = 1;

  /** @param random - Random source for the starting point. */
  constructor(random: Random | undefined) {
    this.#random = randomOrDefault(random);
  }

  /**
   * Ensures room for new endpoints. New endpoints start with a credit of 0, so the existing credits are shifted to a
   * mean of 0. Otherwise the mean would drift as endpoints leave, and a new endpoint could wait a long time for its
   * first pick. A set of only new endpoints starts at a random point of its cycle.
   */
  update(view: EndpointView): void {
    this.#credits = numbersFor(this.#credits, view);
    this.#weights = numbersFor(this.#weights, view);
    const added = new Set(view.added);
    const stayed = view.slots.filter((slot) => !added.has(slot));
    if (stayed.length === 0 && added.size > 0) this.#skipTurns(view);
    const sum = stayed.reduce((total, slot) => total + (this.#credits[slot] ?? 0), 0);
    if (sum === 0) return;
    for (const slot of stayed) this.#credits[slot] = (this.#credits[slot] ?? 0) - sum / stayed.length;
  }

  /** Picks the next endpoint. */
  next(view: EndpointView): Slot {
    const { slots } = view;
    const credits = this.#credits;
    const weights = this.#weights;
    let total = 0;
    for (let place = 0; place < slots.length; place++) {
      const slot = slots[place] ?? noSlot;
      const weight = view.weight(slot);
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
      if (credit > most) {
        most = credit;
        chosen = slot;
      }
    }
    credits[chosen] = most - total;
    return chosen;
  }

  #skipTurns(view: EndpointView): void {
    for (let left = this.#random.integer(0, skippedMax); left > 0; left--) this.next(view);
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
