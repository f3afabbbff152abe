/**
 * Hedged requests (Dean and Barroso, "The Tail at Scale", 2013): a request that takes longer than nearly all others is
 * sent again to another endpoint, and the first answer is used. The second request is called a hedge. Use hedging only
 * for requests that are safe to execute twice.
 */
import { describeValue, InvalidArgumentError, parseFunctions, timerDelayMsMax } from '@synod/core';
import type { RetryBudget } from './retry-budget.js';
import { checkCount, checkDelay, isNumber } from './value-checks.js';

/** Settings of {@link Hedging}. */
export interface HedgingOptions {
  /** Limits the number of hedges, so that requests to a slow fleet are not doubled. Use the same budget for retries. */
  readonly budget: RetryBudget;
  /** A hedge is sent when a request outlasts this quantile of recent latencies. Above 0 and below 1. Default 0.95. */
  readonly quantile?: number;
  /** Number of recent latencies from which the quantile is computed. Default 512. */
  readonly samples?: number;
  /** Number of latencies required before the first hedge. Default 32. */
  readonly samplesLeast?: number;
  /** Minimum delay before a hedge, in milliseconds, up to 2^31 - 1. Default 1. */
  readonly waitLeastMs?: number;
}

/** Number of new latencies after which the quantile is computed again. */
const samplesPerUpdate = 16;

/**
 * Decides when to send a hedge.
 *
 * @example
 * ```ts
 * const hedging = new Hedging({ budget: new RetryBudget() });
 * const waitMs = hedging.waitMs; // no answer after that long?
 * if (waitMs !== undefined && hedging.tryHedge(nowMs)) sendAgain({ excluded: [first.endpoint.id] });
 * hedging.answered(latencyMs);
 * ```
 */
export class Hedging {
  readonly #budget: RetryBudget;
  readonly #quantile: number;
  readonly #samplesLeast: number;
  readonly #waitLeastMs: number;
  readonly #latencies: Float64Array;
  #known = 0;
  #next = 0;
  #sinceUpdate = 0;
  #waitMs: number | undefined;

  /**
   * @param options - Settings.
   * @throws InvalidArgumentError that names the first option that is out of range.
   */
  constructor({
    budget,
    quantile = 0.95,
    samples = 512,
    samplesLeast = 32,
    waitLeastMs = 1,
  }: HedgingOptions) {
    if (!isNumber(quantile, Number.MIN_VALUE, 1 - Number.EPSILON / 2))
      throw new InvalidArgumentError(
        `quantile is ${describeValue(quantile)}: it must be a number above 0 and below 1`,
      );
    checkCount('samples', samples);
    checkCount('samplesLeast', samplesLeast);
    if (samplesLeast > samples)
      throw new InvalidArgumentError(
        `samplesLeast is ${samplesLeast}: it must be at most samples, which is ${samples}`,
      );
    checkDelay('waitLeastMs', waitLeastMs);
    parseFunctions(budget, 'budget', ['tryRetry']);
    this.#budget = budget;
    this.#quantile = quantile;
    this.#samplesLeast = samplesLeast;
    this.#waitLeastMs = waitLeastMs;
    this.#latencies = new Float64Array(samples);
  }

  /**
   * Time to wait for an answer before sending a hedge, in milliseconds; `undefined` while too few latencies
   * are known.
   */
  get waitMs(): number | undefined {
    return this.#waitMs;
  }

  /**
   * Records the latency of a successful request, hedged or not.
   *
   * @param latencyMs - Time from the first attempt to the answer, in milliseconds. Values that are not valid numbers
   * are ignored.
   */
  answered(latencyMs: number): void {
    if (!isNumber(latencyMs, 0)) return;
    this.#latencies[this.#next] = latencyMs;
    this.#next = (this.#next + 1) % this.#latencies.length;
    this.#known = Math.min(this.#known + 1, this.#latencies.length);
    this.#sinceUpdate++;
    if (this.#known < this.#samplesLeast) return;
    if (this.#waitMs !== undefined && this.#sinceUpdate < samplesPerUpdate) return;
    this.#sinceUpdate = 0;
    const sorted = this.#latencies.slice(0, this.#known).sort();
    const position = Math.min(this.#known - 1, Math.ceil(this.#quantile * this.#known) - 1);
    this.#waitMs = Math.min(timerDelayMsMax, Math.max(this.#waitLeastMs, sorted[position] ?? 0));
  }

  /**
   * Requests permission for one hedge.
   *
   * @param nowMs - Time in milliseconds.
   * @returns Whether the hedge may be sent. If so, it has been charged to the budget.
   */
  tryHedge(nowMs: number): boolean {
    return this.#waitMs !== undefined && this.#budget.tryRetry(nowMs);
  }
}
