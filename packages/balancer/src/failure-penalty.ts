/**
 * An endpoint that fails fast has few requests in flight, so it would attract most of the requests. Therefore each
 * failure keeps counting as a request in flight, and this count decays exponentially. By Little's law (1961) this has
 * the same effect as if each failed request took `failureMs`: an endpoint whose requests all fail gets as much traffic
 * as an endpoint whose latency is `failureMs`.
 */
import { describeValue, InvalidArgumentError } from '@synod/core';
import type { EndpointView } from './endpoint-view.js';
import { numbersFor } from './endpoint-view.js';
import type { Slot } from './slot.js';
import { isNumber } from './value-checks.js';

/** Settings of strategies that count requests in flight. */
export interface FailurePenaltyOptions {
  /**
   * Latency attributed to a failed request, in milliseconds: 0 or more. With 0, failures have no effect on the load,
   * and another mechanism must detect endpoints that fail fast. Default 10,000.
   */
  readonly failureMs?: number;
}

/** Decaying count of the failures of each endpoint. */
export class FailurePenalty {
  readonly #failureMs: number;
  #penalties: Float64Array = new Float64Array(0);
  #stampsMs: Float64Array = new Float64Array(0);

  /**
   * @param options - Settings.
   * @throws InvalidArgumentError when `failureMs` is below 0 or not finite.
   */
  constructor({ failureMs = 10_000 }: FailurePenaltyOptions) {
    if (!isNumber(failureMs, 0)) {
      throw new InvalidArgumentError(
        `failureMs is ${describeValue(failureMs)}: it must be a number of milliseconds, 0 or greater`,
      );
    }
    this.#failureMs = failureMs;
  }

  /**
   * Adds room for new slots and resets the counts of new endpoints.
   *
   * @param view - The endpoints.
   */
  update(view: EndpointView): void {
    this.#penalties = numbersFor(this.#penalties, view);
    this.#stampsMs = numbersFor(this.#stampsMs, view);
  }

  /**
   * Returns the current count of an endpoint's failures, in requests.
   *
   * @param slot - Slot of the endpoint.
   * @param nowMs - Time in milliseconds.
   */
  of(slot: Slot, nowMs: number): number {
    const penalty = this.#penalties[slot] ?? 0;
    if (penalty === 0) return 0;
    const left = penalty * Math.exp(((this.#stampsMs[slot] ?? 0) - nowMs) / this.#failureMs);
    // Round a negligible count down to 0, so that later calls skip the exponential function.
    if (left < 1e-6) this.#penalties[slot] = 0;
    return left;
  }

  /**
   * Counts a failure.
   *
   * @param slot - Slot of the endpoint.
   * @param nowMs - Time in milliseconds.
   */
  add(slot: Slot, nowMs: number): void {
    if (this.#failureMs === 0) return;
    this.#penalties[slot] = this.of(slot, nowMs) + 1;
    this.#stampsMs[slot] = nowMs;
  }
}
