/**
 * Peak EWMA, as in Finagle (`PeakEwma.scala`): compares endpoints by their latency multiplied by their number of
 * requests in flight. The latency is a moving average with exponential decay. The average jumps to any higher sample
 * immediately but falls slowly. So an endpoint that becomes slow is avoided after its first slow answer.
 */
import { describeValue, InvalidArgumentError, type Random } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import { numbersFor } from './endpoint-view.js';
import type { Outcome, PickContext } from './pick.js';
import { Sample } from './sample.js';
import { noSlot, type Slot } from './slot.js';
import type { Strategy } from './strategy.js';
import { isNumber } from './value-checks.js';

/** Settings of {@link PeakEwma}. */
export interface PeakEwmaOptions {
  /** Random source that draws the endpoints to compare. */
  readonly random: Random;
  /** Number of endpoints to compare, 1 to 100. Default 2. */
  readonly choices?: number;
  /**
   * Time constant of the average, in milliseconds, greater than 0. After this time, the weight of a latency sample has
   * decayed to 1/e. Default 10,000.
   */
  readonly decayMs?: number;
  /**
   * Minimum latency attributed to a failed request, in milliseconds, 0 or more. It prevents an endpoint that fails fast
   * from looking fast. Default 10,000.
   */
  readonly failureMs?: number;
}

/** Cost of an endpoint that has a request in flight but has never answered, in milliseconds: more than any latency. */
const unknownCostMs = 1e15;

/**
 * Draws a few distinct endpoints uniformly and picks the one with the lowest cost × (a + 1) / w, where cost is the
 * average latency, a the number of requests in flight, and w the weight. An endpoint that has had no request costs 0,
 * so it is tried with one request.
 */
export class PeakEwma implements Strategy {
  readonly name = 'peak EWMA';
  readonly scoreMeaning = 'latency in ms * (requests in flight + 1) / weight, the lowest wins';
  readonly #sample: Sample;
  readonly #decayMs: number;
  readonly #failureMs: number;
  #costsMs: Float64Array = new Float64Array(0);
  #stampsMs: Float64Array = new Float64Array(0);
  #view: EndpointView | undefined;

  /**
   * @param options - Settings.
   * @throws InvalidArgumentError when an option is out of range.
   */
  constructor({ random, choices = 2, decayMs = 10_000, failureMs = 10_000 }: PeakEwmaOptions) {
    if (!isNumber(decayMs, Number.MIN_VALUE)) {
      throw new InvalidArgumentError(
        `decayMs is ${describeValue(decayMs)}: it must be a number of milliseconds above 0`,
      );
    }
    if (!isNumber(failureMs, 0)) {
      throw new InvalidArgumentError(
        `failureMs is ${describeValue(failureMs)}: it must be a number of milliseconds, 0 or greater`,
      );
    }
    this.#sample = new Sample(random, choices);
    this.#decayMs = decayMs;
    this.#failureMs = failureMs;
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#view = view;
    this.#costsMs = numbersFor(this.#costsMs, view);
    this.#stampsMs = numbersFor(this.#stampsMs, view);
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
      const load = this.#load(view, slot, nowMs);
      explanation?.consider(slot, load);
      if (load < least) {
        chosen = slot;
        least = load;
      }
    }
    return chosen;
  }

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot, result: Outcome['result'], latencyMs: number, nowMs: number): void {
    if (result === 'failure') this.#observe(slot, Math.max(latencyMs, this.#failureMs), nowMs);
    // For a cancelled request the latency is only a lower bound: it can raise the cost but must not lower it.
    else if (result === 'success' || latencyMs > (this.#costsMs[slot] ?? 0)) {
      this.#observe(slot, latencyMs, nowMs);
    }
  }

  #load(view: EndpointView, slot: Slot, nowMs: number): number {
    // As in Finagle, each read of the cost adds a sample of 0, so that the cost of an endpoint without
    // requests decays.
    this.#observe(slot, 0, nowMs);
    const cost = this.#costsMs[slot] ?? 0;
    const inFlight = view.inFlight(slot);
    const load = cost === 0 && inFlight > 0 ? unknownCostMs + inFlight : cost * (inFlight + 1);
    return load / view.weight(slot);
  }

  #observe(slot: Slot, latencyMs: number, nowMs: number): void {
    const cost = this.#costsMs[slot] ?? 0;
    const kept = Math.exp(((this.#stampsMs[slot] ?? 0) - nowMs) / this.#decayMs);
    this.#costsMs[slot] = latencyMs > cost ? latencyMs : cost * kept + latencyMs * (1 - kept);
    this.#stampsMs[slot] = nowMs;
  }
}
