/**
 * Retry budget, as in Finagle: each request adds a fraction of a retry to the budget, so that clients cannot multiply
 * the load on failing servers. With three retries for each request, an outage causes four times the load. With the
 * defaults here, it causes 1.2 times the load, plus ten retries per second.
 */
import { describeValue, InvalidArgumentError } from '@synod/core';
import { LenientClock } from './lenient-clock.js';
import { checkTime, isNumber } from './value-checks.js';

/** Settings of {@link RetryBudget}. */
export interface RetryBudgetOptions {
  /** Number of retries that each request adds to the budget, 0 or more. Default 0.2. */
  readonly retriesPerRequest?: number;
  /**
   * Number of retries per second that are always allowed, 0 or more, so that a client with few requests can retry at
   * all. Default 10.
   */
  readonly freePerSecond?: number;
  /** Time after which unused retries expire, in milliseconds. Default 10,000. */
  readonly windowMs?: number;
}

/** Number of time buckets into which the window is divided. The oldest bucket expires all at once. */
const parts = 10;

/** Limits retries and hedges, which are both additional load for the servers. */
export class RetryBudget {
  readonly #retriesPerRequest: number;
  readonly #free: number;
  readonly #partMs: number;
  /** Retries added by requests minus retries used, for each bucket of the window. */
  readonly #balances = new Float64Array(parts);
  readonly #clock = new LenientClock();
  #part = 0;
  #refused = 0;

  /**
   * @param options - Settings.
   * @throws InvalidArgumentError that names the first option that is out of range.
   */
  constructor({ retriesPerRequest = 0.2, freePerSecond = 10, windowMs = 10_000 }: RetryBudgetOptions = {}) {
    checkTime('windowMs', windowMs);
    checkRate('retriesPerRequest', retriesPerRequest);
    checkRate('freePerSecond', freePerSecond);
    this.#retriesPerRequest = retriesPerRequest;
    this.#free = (freePerSecond * windowMs) / 1_000;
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
   * @param nowMs - Time in milliseconds.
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

  /**
   * Returns the number of retries that may be made now.
   *
   * @param nowMs - Time in milliseconds.
   */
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
    const part = Math.floor(this.#clock.at(nowMs) / this.#partMs);
    if (part <= this.#part) return;
    const passed = Math.min(part - this.#part, parts);
    for (let step = 1; step <= passed; step++) this.#balances[(part - passed + step) % parts] = 0;
    this.#part = part;
  }
}

function checkRate(name: string, value: number): void {
  if (!isNumber(value, 0))
    throw new InvalidArgumentError(`${name} is ${describeValue(value)}: it must be a number, 0 or greater`);
}
