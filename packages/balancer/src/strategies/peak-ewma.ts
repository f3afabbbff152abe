/**
 * Peak EWMA: picks the endpoint with the lowest expected latency among a few random ones. The randomness keeps
 * independent clients from all picking the same endpoint (Mitzenmacher, "The Power of Two Choices", 2001).
 */
import type { Random } from '@synod/core';
import { parseInteger, parseKnown, parseNumber } from '@synod/core/toolkit';
import { randomOrDefault } from '../default-random.js';
import { noSlot, type Slot } from '../endpoint.js';
import type { Outcome, PickContext } from '../pick.js';
import { type EndpointView, numbersFor } from '../slot-table.js';
import { checkTime } from '../value-checks.js';
import type { Strategy } from './strategy.js';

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
   * from looking fast. Default 10,000.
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
  readonly #random: Random;
  readonly #choices: number;
  /** Slots drawn for the current pick, followed by those left over from earlier picks. */
  readonly #drawn: Slot[] = [];
  #view: EndpointView | undefined;
  readonly #decayMs: number;
  readonly #failureMs: number;
  #costsMs: Float64Array = new Float64Array(0);
  #stampsMs: Float64Array = new Float64Array(0);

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

  /** {@inheritDoc Strategy.ended} */
  ended(slot: Slot, result: Outcome['result'], latencyMs: number, nowMs: number): void {
    if (result === 'failure' || result === 'error')
      this.#observe(slot, Math.max(latencyMs, this.#failureMs), nowMs);
    // For a cancelled request the latency is only a lower bound: it can raise the cost but must not lower it.
    else if (result === 'success' || latencyMs > (this.#costsMs[slot] ?? 0)) {
      this.#observe(slot, latencyMs, nowMs);
    }
  }

  /** Returns cost × (a + 1) / w. */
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

  #observe(slot: Slot, latencyMs: number, nowMs: number): void {
    const cost = this.#costsMs[slot] ?? 0;
    const kept = Math.exp(((this.#stampsMs[slot] ?? 0) - nowMs) / this.#decayMs);
    this.#costsMs[slot] = latencyMs > cost ? latencyMs : cost * kept + latencyMs * (1 - kept);
    this.#stampsMs[slot] = nowMs;
  }
}
