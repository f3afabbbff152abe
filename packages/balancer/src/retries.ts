/** Retries and hedged requests, and the budget that limits both, because both are additional load for the servers. */
import { InvalidArgumentError } from '@synod/core';
import {
  describeValue,
  MonotonicClock,
  parseFunctions,
  parseInteger,
  parseKnown,
  parseNumber,
  timerDelayMsMax,
} from '@synod/core/toolkit';
import { checkDelay, checkTime, isNumber } from './value-checks.js';

/** Settings of {@link RetryBudget}. */
export interface RetryBudgetOptions {
  /** Number of retries that each request adds to the budget, 0 or more. Default 0.2. */
  readonly retriesPerRequest?: number | undefined;
  /**
   * Number of retries per second that are always allowed, 0 or more, so that a client with few requests can retry at
   * all. Default 10.
   */
  readonly freePerSecond?: number | undefined;
  /** Time after which unused retries expire, in milliseconds. Default 10,000. */
  readonly windowMs?: number | undefined;
}

/** Number of time buckets into which the window is divided. The oldest bucket expires all at once. */
const parts = 10;

/**
 * Retry budget, as in Finagle: each request adds a fraction of a retry to the budget, so that clients cannot multiply
 * the load on failing servers. With three retries for each request, an outage causes four times the load. With the
 * defaults here, it causes 1.2 times the load, plus ten retries per second.
 */
export class RetryBudget {
  readonly #retriesPerRequest: number;
  readonly #free: number;
  readonly #partMs: number;
  /** Retries added by requests minus retries used, for each bucket of the window. */
  readonly #balances = new Float64Array(parts);
  readonly #clock = new MonotonicClock();
  #part = 0;
  #refused = 0;

  /** @throws InvalidArgumentError that names the first option that is out of range. */
  constructor(options: RetryBudgetOptions = {}) {
    parseKnown(options, 'options', ['retriesPerRequest', 'freePerSecond', 'windowMs']);
    const { retriesPerRequest = 0.2, freePerSecond = 10, windowMs = 10_000 } = options;
    checkTime('windowMs', windowMs);
    this.#retriesPerRequest = parseNumber(retriesPerRequest, 'retriesPerRequest', 0);
    this.#free = (parseNumber(freePerSecond, 'freePerSecond', 0) * windowMs) / 1_000;
    this.#partMs = windowMs / parts;
  }

  /**
   * Records the first attempt of a request.
   *
   * @param nowMs - Time in milliseconds, 0 or more. If the clock is set back, time continues from where it was.
   */
  request(nowMs: number): void {
    this.#moveTo(nowMs);
    this.#pay(this.#retriesPerRequest);
  }

  /**
   * Requests permission for one retry.
   *
   * @returns Whether the retry may be made. If so, it has been charged to the budget.
   */
  tryRetry(nowMs: number): boolean {
    this.#moveTo(nowMs);
    if (this.#sum() < 1 - 1e-9) {
      this.#refused++;
      return false;
    }
    this.#pay(-1);
    return true;
  }

  /** Returns the number of retries that may be made now. */
  left(nowMs: number): number {
    this.#moveTo(nowMs);
    return Math.max(0, Math.floor(this.#sum() + 1e-9));
  }

  /**
   * Number of retries refused so far. Worth monitoring, because each refused retry means that a caller saw its request
   * fail.
   */
  get refused(): number {
    return this.#refused;
  }

  #sum(): number {
    let sum = this.#free;
    for (const balance of this.#balances) sum += balance;
    return sum;
  }

  #pay(amount: number): void {
    const at = this.#part % parts;
    this.#balances[at] = (this.#balances[at] ?? 0) + amount;
  }

  #moveTo(nowMs: number): void {
    const part = Math.floor(this.#clock.lenientAt(nowMs) / this.#partMs);
    if (part <= this.#part) return;
    const passed = Math.min(part - this.#part, parts);
    for (let step = 1; step <= passed; step++) this.#balances[(part - passed + step) % parts] = 0;
    this.#part = part;
  }
}

/** Settings of {@link Hedging}. */
export interface HedgingOptions {
  /** Limits the number of hedges, so that requests to a slow fleet are not doubled. Use the same budget for retries. */
  readonly budget: RetryBudget;
  /** A hedge is sent when a request outlasts this quantile of recent latencies. Above 0 and below 1. Default 0.95. */
  readonly quantile?: number | undefined;
  /** Number of recent latencies from which the quantile is computed. Default 512. */
  readonly samples?: number | undefined;
  /** Number of latencies required before the first hedge. Default 32. */
  readonly samplesMin?: number | undefined;
  /** Minimum delay before a hedge, in milliseconds, up to 2^31 - 1. Default 1. */
  readonly waitMsMin?: number | undefined;
}

/** Number of new latencies after which the quantile is computed again. */
const samplesPerUpdate = 16;

/**
 * Decides when to send a hedge.
 *
 * Hedged requests (Dean and Barroso, "The Tail at Scale", 2013): a request that takes longer than nearly all others is
 * sent again to another endpoint, and the first answer is used. The second request is called a hedge. Use hedging only
 * for requests that are safe to execute twice.
 *
 * @example
 * ```ts
 * declare const firstAnswer: Promise<unknown>;
 * declare function sendToAnotherServer(): void;
 *
 * const hedging = new Hedging({ budget: new RetryBudget() }); // one for all requests
 * const startMs = performance.now();
 * const hedge = () => hedging.tryHedge(performance.now()) && sendToAnotherServer();
 * const timer = hedging.waitMs === undefined ? undefined : setTimeout(hedge, hedging.waitMs);
 * await firstAnswer.finally(() => clearTimeout(timer));
 * hedging.answered(performance.now() - startMs);
 * ```
 */
export class Hedging {
  readonly #budget: RetryBudget;
  readonly #quantile: number;
  readonly #samplesMin: number;
  readonly #waitMsMin: number;
  readonly #latencies: Float64Array;
  #known = 0;
  #next = 0;
  #sinceUpdate = 0;
  #waitMs: number | undefined;

  /** @throws InvalidArgumentError that names the first option that is out of range. */
  constructor(options: HedgingOptions) {
    parseKnown(options, 'options', ['budget', 'quantile', 'samples', 'samplesMin', 'waitMsMin']);
    const { budget, quantile = 0.95, samples = 512, samplesMin = 32, waitMsMin = 1 } = options;
    if (!isNumber(quantile, Number.MIN_VALUE, 1 - Number.EPSILON / 2))
      throw new InvalidArgumentError(
        `quantile is ${describeValue(quantile)}: it must be a number above 0 and below 1`,
      );
    parseInteger(samples, 'samples', 1);
    this.#samplesMin = parseInteger(samplesMin, 'samplesMin', 1);
    if (samplesMin > samples)
      throw new InvalidArgumentError(
        `samplesMin is ${samplesMin}: it must be at most samples, which is ${samples}`,
      );
    this.#budget = parseFunctions(budget, 'budget', ['tryRetry']);
    this.#quantile = quantile;
    this.#waitMsMin = checkDelay('waitMsMin', waitMsMin);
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
    if (this.#known < this.#samplesMin) return;
    if (this.#waitMs !== undefined && this.#sinceUpdate < samplesPerUpdate) return;
    this.#sinceUpdate = 0;
    const sorted = this.#latencies.slice(0, this.#known).sort();
    const position = Math.min(this.#known - 1, Math.ceil(this.#quantile * this.#known) - 1);
    this.#waitMs = Math.min(timerDelayMsMax, Math.max(this.#waitMsMin, sorted[position] ?? 0));
  }

  /**
   * Requests permission for one hedge.
   *
   * @returns Whether the hedge may be sent. If so, it has been charged to the budget.
   */
  tryHedge(nowMs: number): boolean {
    return this.#waitMs !== undefined && this.#budget.tryRetry(nowMs);
  }
}
