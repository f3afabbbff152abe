/**
 * The power of two choices (Mitzenmacher, "The Power of Two Choices in Randomized Load Balancing", 2001): compares a
 * few random endpoints. When n balls are thrown into n bins, the fullest bin holds about ln n / ln ln n balls with one
 * random choice per ball, and about ln ln n / ln 2 with two. The cost does not depend on the number of endpoints. The
 * randomness also keeps independent clients from all picking the same least loaded endpoint.
 */
import type { Random } from '@synod/core';
import { parseInteger, parseKnown, parseNumber } from '@synod/core/toolkit';
import { randomOrDefault } from '../default-random.js';
import { noSlot, type Slot } from '../endpoint.js';
import type { Outcome, PickContext } from '../pick.js';
import { type EndpointView, numbersFor } from '../slot-table.js';
import { checkTime } from '../value-checks.js';
import { busyness, FailurePenalty, type FailurePenaltyOptions } from './least-request.js';
import type { Strategy } from './strategy.js';

/** Settings of {@link PowerOfChoices}. */
export interface PowerOfChoicesOptions extends FailurePenaltyOptions {
  /** Random source that draws the endpoints to compare. Default: a random seed. */
  readonly random?: Random;
  /** Number of endpoints to compare, 1 to 100. Default 2; more choices improve the balance only slightly. */
  readonly choices?: number;
  /** Influence of requests in flight relative to the weight, 0 to 100. Default 1. */
  readonly bias?: number;
}

/** Settings of {@link PeakEwma}. */
export interface PeakEwmaOptions extends Pick<PowerOfChoicesOptions, 'random' | 'choices'> {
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

/**
 * Maximum number of random draws before falling back to a linear search. The fallback is needed only when most
 * endpoints cannot be picked.
 */
const drawsMost = 8;

/** A strategy that draws a few distinct endpoints uniformly, and picks the one with the lowest load. */
abstract class Sampling implements Strategy {
  /** {@inheritDoc Strategy.name} */
  abstract readonly name: string;
  readonly #random: Random;
  readonly #choices: number;
  /** Slots drawn for the current pick, followed by those left over from earlier picks. */
  readonly #drawn: Slot[] = [];
  #view: EndpointView | undefined;

  /**
   * @param choices - Number of endpoints to draw.
   * @throws InvalidArgumentError when `choices` is not an integer from 1 to 100.
   */
  constructor(random: Random | undefined, choices = 2) {
    this.#choices = parseInteger(choices, 'choices', 1, 100);
    this.#random = randomOrDefault(random);
  }

  /** {@inheritDoc Strategy.update} */
  update(view: EndpointView): void {
    this.#view = view;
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

  /** Returns the load of a drawn endpoint, relative to its weight. */
  protected abstract load(view: EndpointView, slot: Slot, nowMs: number): number;

  /** Draws an endpoint that can be picked and is not among the `count` that were already drawn. */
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
    for (let place = 0; place < count; place++) if (this.#drawn[place] === slot) return false;
    return true;
  }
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
export class PowerOfChoices extends Sampling {
  readonly name = 'power of choices';
  readonly #bias: number;
  readonly #penalty: FailurePenalty;

  /** @throws InvalidArgumentError when an option is out of range. */
  constructor(options: PowerOfChoicesOptions = {}) {
    parseKnown(options, 'options', ['random', 'choices', 'bias', 'failureMs']);
    super(options.random, options.choices);
    this.#bias = parseNumber(options.bias ?? 1, 'bias', 0, 100);
    this.#penalty = new FailurePenalty(options);
  }

  /** {@inheritDoc Strategy.update} */
  override update(view: EndpointView): void {
    super.update(view);
    this.#penalty.update(view);
  }

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot, result: Outcome['result'], _latencyMs: number, nowMs: number): void {
    if (result === 'failure') this.#penalty.add(slot, nowMs);
  }

  /** Returns (a + f + 1)^bias / w. */
  protected override load(view: EndpointView, slot: Slot, nowMs: number): number {
    return busyness(view.inFlight(slot) + this.#penalty.of(slot, nowMs), this.#bias) / view.weight(slot);
  }
}

/** Cost of an endpoint that has a request in flight but has never answered, in milliseconds: more than any latency. */
const unknownCostMs = 1e15;

/**
 * Draws a few distinct endpoints uniformly and picks the one with the lowest cost × (a + 1) / w, where cost is the
 * average latency, a the number of requests in flight, and w the weight. An endpoint that has had no request costs 0,
 * so it is tried with one request.
 *
 * @remarks The average is a peak EWMA, as in Finagle (`PeakEwma.scala`): a moving average with exponential decay that
 *   jumps to any higher sample immediately. So an endpoint that becomes slow is avoided after its first slow answer.
 */
export class PeakEwma extends Sampling {
  readonly name = 'peak EWMA';
  readonly #decayMs: number;
  readonly #failureMs: number;
  #costsMs: Float64Array = new Float64Array(0);
  #stampsMs: Float64Array = new Float64Array(0);

  /** @throws InvalidArgumentError when an option is out of range. */
  constructor(options: PeakEwmaOptions = {}) {
    parseKnown(options, 'options', ['random', 'choices', 'decayMs', 'failureMs']);
    super(options.random, options.choices);
    this.#decayMs = checkTime('decayMs', options.decayMs ?? 10_000);
    this.#failureMs = parseNumber(options.failureMs ?? 10_000, 'failureMs', 0);
  }

  /** {@inheritDoc Strategy.update} */
  override update(view: EndpointView): void {
    super.update(view);
    this.#costsMs = numbersFor(this.#costsMs, view);
    this.#stampsMs = numbersFor(this.#stampsMs, view);
  }

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot, result: Outcome['result'], latencyMs: number, nowMs: number): void {
    if (result === 'failure') this.#observe(slot, Math.max(latencyMs, this.#failureMs), nowMs);
    // For a cancelled request the latency is only a lower bound: it can raise the cost but must not lower it.
    else if (result === 'success' || latencyMs > (this.#costsMs[slot] ?? 0)) {
      this.#observe(slot, latencyMs, nowMs);
    }
  }

  /** Returns cost × (a + 1) / w. */
  protected override load(view: EndpointView, slot: Slot, nowMs: number): number {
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
