/**
 * The power of two choices (Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing", 2001): compares a
 * few random endpoints. When n balls are thrown into n bins, the fullest bin holds about ln n / ln ln n balls with one
 * random choice per ball, and about ln ln n / ln 2 with two. The cost does not depend on the number of endpoints. The
 * randomness also keeps independent clients from all picking the same least loaded endpoint.
 */
import type { Random } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import { FailurePenalty, type FailurePenaltyOptions } from './failure-penalty.js';
import type { Outcome, PickContext } from './pick.js';
import { Sample } from './sample.js';
import { noSlot, type Slot } from './slot.js';
import type { Strategy } from './strategy.js';
import { busyness, checkBias } from './weighted-least-request.js';

/** Settings of {@link PowerOfChoices}. */
export interface PowerOfChoicesOptions extends FailurePenaltyOptions {
  /** Random source that draws the endpoints to compare. */
  readonly random: Random;
  /** Number of endpoints to compare, 1 to 100. Default 2; more choices improve the balance only slightly. */
  readonly choices?: number;
  /** Influence of requests in flight relative to the weight, 0 to 100. Default 1. */
  readonly bias?: number;
}

/**
 * Draws a few distinct endpoints uniformly and picks the one with the greatest w / (a + f + 1)^bias, where a is the
 * number of requests in flight, f the decaying count of recent failures, and w the weight. This is Envoy's formula
 * (`active_request_bias`). Ties go to the endpoint that was drawn first.
 *
 * @remarks The picked endpoint is the least loaded one in the sample, relative to its weight. Weights affect the
 *   distribution only while endpoints are busy: idle endpoints do not receive requests in proportion to their weights.
 *   For a distribution by weight at low load, use `WeightedLeastRequest`.
 */
export class PowerOfChoices implements Strategy {
  readonly name = 'power of choices';
  readonly scoreMeaning = '(requests in flight + failures + 1)^bias / weight, the lowest wins';
  readonly #sample: Sample;
  readonly #bias: number;
  readonly #penalty: FailurePenalty;
  #view: EndpointView | undefined;

  /**
   * @param options - Settings.
   * @throws InvalidArgumentError when an option is out of range.
   */
  constructor(options: PowerOfChoicesOptions) {
    this.#sample = new Sample(options.random, options.choices ?? 2);
    this.#bias = checkBias(options.bias ?? 1);
    this.#penalty = new FailurePenalty(options);
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#view = view;
    this.#penalty.update(view);
  }

  /** {@inheritDoc Strategy.choose} */
  choose({ explanation }: PickContext, nowMs: number): Slot {
    const view = this.#view;
    if (view === undefined) return noSlot;
    const count = this.#sample.draw(view);
    let chosen = noSlot;
    let least = Number.POSITIVE_INFINITY;
    for (let place = 0; place < count; place++) {
      const slot = this.#sample.slots[place] ?? noSlot;
      const active = view.inFlight(slot) + this.#penalty.of(slot, nowMs);
      const load = busyness(active, this.#bias) / view.weight(slot);
      explanation?.consider(slot, load);
      if (load < least) {
        chosen = slot;
        least = load;
      }
    }
    return chosen;
  }

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot, result: Outcome['result'], _latencyMs: number, nowMs: number): void {
    if (result === 'failure') this.#penalty.add(slot, nowMs);
  }
}
