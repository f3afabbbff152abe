/**
 * Smooth weighted round robin: endpoints take turns in proportion to their weights, and the picks of one endpoint are
 * spread out instead of consecutive.
 */
import type { Random } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import type { PickContext } from './pick.js';
import { noSlot, type Slot } from './slot.js';
import { SmoothTurns } from './smooth-turns.js';
import type { Strategy } from './strategy.js';
import { checkRandom } from './value-checks.js';

/** Settings of {@link SmoothWeightedRoundRobin}. */
export interface SmoothWeightedRoundRobinOptions {
  /**
   * Chooses a random starting point in the cycle, so that clients do not all pick the same endpoints at the same time.
   * By default, the cycle starts at its beginning, as in nginx. Endpoints with the weights 5, 1, 1 are then picked in
   * the order `a a b a c a a`.
   */
  readonly random?: Random;
}

/**
 * Maximum number of turns that a random start skips. It is high enough to desynchronize clients, and it bounds the cost
 * for large sets.
 */
const skippedMost = 128;

/**
 * Gives each endpoint w/W of the requests, where w is its weight and W the sum of all weights. The picks of an endpoint
 * are spread as evenly as possible.
 *
 * @remarks
 * With integer weights whose sum is W, and while the set and its health do not change, each endpoint gets exactly w of
 * the W picks of a cycle. In sets of up to nine endpoints, each is always less than 1.5 picks away from its share. A
 * pick visits all endpoints; for thousands of them, use `EarliestDeadline`.
 *
 * @example
 * ```ts
 * const endpoints = [{ id: 'a', weight: 5 }, { id: 'b' }, { id: 'c' }];
 * const balancer = new Balancer({ endpoints, strategy: new SmoothWeightedRoundRobin() }); // a a b a c a a
 * ```
 */
export class SmoothWeightedRoundRobin implements Strategy {
  readonly name = 'smooth weighted round robin';
  readonly scoreMeaning = 'current weight, the highest wins';
  readonly #random: Random | undefined;
  readonly #turns = new SmoothTurns();
  readonly #weightOf = (slot: Slot): number => this.#view?.weight(slot) ?? 0;
  #view: EndpointView | undefined;
  #began = false;

  /** @param options - Settings. */
  constructor({ random }: SmoothWeightedRoundRobinOptions = {}) {
    if (random !== undefined) checkRandom(random);
    this.#random = random;
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#view = view;
    this.#turns.update(view);
    if (view.slots.length === 0) this.#began = false;
    else if (!this.#began) this.#begin(view);
  }

  /** {@inheritDoc Strategy.choose} */
  choose({ explanation }: PickContext): Slot {
    const view = this.#view;
    return view === undefined ? noSlot : this.#turns.next(view, this.#weightOf, explanation);
  }

  #begin(view: EndpointView): void {
    this.#began = true;
    const skipped = this.#random?.integer(0, skippedMost) ?? 0;
    for (let turn = 0; turn < skipped; turn++) this.#turns.next(view, this.#weightOf);
  }
}
