/**
 * Peak EWMA: picks the endpoint with the lowest expected latency among a few random ones. The estimate is based on the
 * endpoint's cost, an exponentially weighted moving average (EWMA) of its latencies. The randomness keeps independent
 * clients from all picking the same endpoint (Mitzenmacher, "The Power of Two Choices", 2001).
 */
import type { Random } from '@synod/core';
import { parseInteger, parseKnown, parseNumber } from '@synod/core/toolkit';
import { randomOrDefault } from '../default-random.js';
import { noSlot, type Slot } from '../endpoint.js';
import type { Explanation } from '../endpoint-status.js';
import type { Outcome, Pick, PickContext } from '../pick.js';
import { type EndpointView, numbersFor } from '../slot-table.js';
import { checkTime } from '../value-checks.js';
import { PenaltyPeriod } from './penalty-period.js';
import { explainEach, type Strategy } from './strategy.js';

/** Settings of {@link PeakEwma}. */
export interface PeakEwmaOptions {
  /** Random source that draws the endpoints to compare. Default: a random seed. */
  readonly random?: Random | undefined;
  /** Number of endpoints to compare, 1 to 100. Default 2; more choices improve the balance only slightly. */
  readonly choices?: number | undefined;
  /**
   * Time constant of the average, in milliseconds, greater than 0. After this time, the weight of a latency sample has
   * decayed to 1/e. Default 10,000.
   */
  readonly decayMs?: number | undefined;
  /**
   * Minimum latency attributed to a failed request, in milliseconds, 0 or more. It prevents an endpoint that fails fast
   * from looking fast. While many other requests succeed, failures are normally forgotten after a few seconds, so that
   * an endpoint that has recovered is tried again. Default 10,000.
   */
  readonly failureMs?: number | undefined;
}

/**
 * Maximum number of random draws before falling back to a linear search. The fallback is needed only when most
 * endpoints cannot be picked.
 */
const drawsMax = 8;

/** Cost of an endpoint that has a request in flight but has never answered, in milliseconds: more than any latency. */
const unknownCostMs = 1e15;
/** Minimum cost of an endpoint that has answered. It is above 0, because a cost of 0 means "has never answered". */
const costMsMin = 1e-3;

/**
 * Draws a few distinct endpoints uniformly and picks the one with the lowest cost × (a + 1) / w, where cost is the
 * average latency, a the number of requests in flight, and w the weight. An endpoint that has had no request costs 0,
 * so it is tried with one request.
 *
 * @remarks The average is a peak EWMA, as in Finagle (`PeakEwma.scala`): a moving average with exponential decay that
 *   jumps to any higher sample immediately. So an endpoint that becomes slow is avoided after its first slow answer.
 */
export class PeakEwma implements Strategy {
  readonly name = 'peak EWMA';
  /** {@inheritDoc Strategy.usesKeys} */
  readonly usesKeys = false;
  readonly #random: Random;
  readonly #choices: number;
  /** Slots drawn for the current pick. The array is reused, so it may end with stale slots from earlier picks. */
  readonly #drawn: Slot[] = [];
  #view: EndpointView | undefined;
  readonly #decayMs: number;
  readonly #failureMs: number;
  #costsMs: Float64Array = new Float64Array(0);
  #stampsMs: Float64Array = new Float64Array(0);
  readonly #period = new PenaltyPeriod();
  /** The endpoints that have failed in the current `#period`. Their costs are reset when the period ends. */
  readonly #penalized = new Set<Slot>();
  /** Latency of the latest success of any endpoint. */
  #latestLatencyMs = costMsMin;

  /** @throws InvalidArgumentError when an option is out of range. */
  constructor(options: PeakEwmaOptions = {}) {
    parseKnown(options, 'options', ['random', 'choices', 'decayMs', 'failureMs']);
    this.#choices = parseInteger(options.choices ?? 2, 'choices', 1, 100);
    this.#random = randomOrDefault(options.random);
    this.#decayMs = checkTime('decayMs', options.decayMs ?? 10_000);
    this.#failureMs = parseNumber(options.failureMs ?? 10_000, 'failureMs', 0);
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#view = view;
    this.#costsMs = numbersFor(this.#costsMs, view);
    this.#stampsMs = numbersFor(this.#stampsMs, view);
    for (const slot of view.added) this.#penalized.delete(slot);
  }

  /** {@inheritDoc Strategy.choose} */
  choose(_context: PickContext, nowMs: number): Slot {
    const view = this.#view;
    if (view === undefined) return noSlot;
    let chosen = noSlot;
    let least = Number.POSITIVE_INFINITY;
    for (let count = 0; count < this.#choices; count++) {
      const slot = this.#another(view, count);
      if (slot === noSlot) break;
      this.#drawn[count] = slot;
      const load = this.load(view, slot, nowMs);
      if (load < least) {
        chosen = slot;
        least = load;
      }
    }
    return chosen;
  }

  /** {@inheritDoc Strategy.answered} */
  answered(slot: Slot): void {
    // Give a new endpoint an estimated cost as soon as its first answer begins. If that answer is a long stream, the
    // endpoint would otherwise be rated at `unknownCostMs`, and be avoided, until the stream ends.
    if (this.#costsMs[slot] === 0) this.#costsMs[slot] = this.#latestLatencyMs;
    this.#countSuccess(slot, this.#stampsMs[slot] ?? 0);
  }

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot, result: Outcome['result'], latencyMs: number, nowMs: number, pick: Pick): void {
    if (result === 'success') this.#succeeded(slot, latencyMs, nowMs, pick);
    else if (result !== 'cancelled') this.#failed(slot, latencyMs, nowMs);
    // For a cancelled request the latency is only a lower bound: it can raise the cost but must not lower it.
    else if (latencyMs > (this.#costsMs[slot] ?? 0)) this.#observe(slot, latencyMs, nowMs);
  }

  /** {@inheritDoc Strategy.explain} */
  explain(nowMs: number): ReadonlyMap<Slot, Explanation> {
    const costOf = (slot: Slot) => this.#costAfter(slot, 0, nowMs);
    const measured =
      this.#view?.slots.filter((slot) => this.#view?.weight(slot) !== 0 && costOf(slot) > 0) ?? [];
    const leastMs = measured.reduce((least, slot) => Math.min(least, costOf(slot)), unknownCostMs);
    return explainEach(this.#view, (view, slot) => {
      const costMs = costOf(slot);
      const weight = view.weight(slot);
      if (costMs === 0)
        return { effectiveWeight: weight, reason: 'Gets one request at a time until it answers.' };
      const subject = this.#penalized.has(slot)
        ? 'Recent errors count as a latency of'
        : 'Its peak latency is';
      return {
        effectiveWeight: weight * (leastMs / costMs),
        reason: `${subject} ${Math.round(costMs)} ms; the best is ${Math.round(leastMs)} ms.`,
      };
    });
  }

  /** Returns cost × (requests in flight + 1) / weight. For an endpoint that has never answered, see `unknownCostMs`. */
  protected load(view: EndpointView, slot: Slot, nowMs: number): number {
    // As in Finagle, each read of the cost adds a sample of 0, so that the cost of an endpoint without
    // requests decays.
    this.#observe(slot, 0, nowMs);
    const cost = this.#costsMs[slot] ?? 0;
    const inFlight = view.inFlight(slot);
    const load = cost === 0 && inFlight > 0 ? unknownCostMs + inFlight : cost * (inFlight + 1);
    return load / view.weight(slot);
  }

  /** Draws an endpoint that can be picked and is not among the `count` that were already drawn. */
  #another(view: EndpointView, count: number): Slot {
    const { slots } = view;
    for (let draw = 0; draw < drawsMax; draw++) {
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
    for (let place = 0; place < count; place++) if (this.#drawn[place] === slot) return false;
    return true;
  }

  #succeeded(slot: Slot, latencyMs: number, nowMs: number, { isAnswered }: Pick): void {
    this.#latestLatencyMs = Math.max(costMsMin, latencyMs);
    this.#observe(slot, this.#latestLatencyMs, nowMs);
    if (!isAnswered) this.#countSuccess(slot, nowMs);
  }

  /** Records a success. If it ends the penalty period, resets the costs of the endpoints that failed in the period. */
  #countSuccess(slot: Slot, nowMs: number): void {
    if (!this.#period.succeeded(this.#latestLatencyMs, nowMs)) return;
    // Give the penalized endpoints a cost at which they are picked again. The mean latency can be too high for that,
    // because the costs of healthy endpoints decay towards 0 between answers. So cap the new cost at that of the
    // endpoint that has just answered.
    const costMs = Math.min(this.#period.meanLatencyMs, this.#costAfter(slot, 0, nowMs));
    for (const each of this.#penalized) this.#costsMs[each] = costMs;
    this.#penalized.clear();
  }

  #failed(slot: Slot, latencyMs: number, nowMs: number): void {
    this.#observe(slot, Math.max(latencyMs, this.#failureMs), nowMs);
    this.#penalized.add(slot);
    this.#period.failed(nowMs);
  }

  #observe(slot: Slot, latencyMs: number, nowMs: number): void {
    this.#costsMs[slot] = this.#costAfter(slot, latencyMs, nowMs);
    this.#stampsMs[slot] = nowMs;
  }

  #costAfter(slot: Slot, latencyMs: number, nowMs: number): number {
    const cost = this.#costsMs[slot] ?? 0;
    if (latencyMs >= cost) return latencyMs;
    const kept = Math.exp(((this.#stampsMs[slot] ?? 0) - nowMs) / this.#decayMs);
    return Math.max(costMsMin, cost * kept + latencyMs * (1 - kept));
  }
}
