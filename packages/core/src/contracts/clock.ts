/** Time for the runtime: implemented by the platform's clock and event loop, or by a simulator. */

import { InvalidArgumentError } from '../errors.js';

/** A monotonic clock with timers. */
export interface Clock {
  /** Returns milliseconds since an arbitrary fixed moment; never decreases. */
  now(): number;
  /**
   * Calls a function once after a delay.
   *
   * @param delayMs - Milliseconds from now, at least 0. A clock that uses platform timers limits the value to
   * their maximum of 2^31 - 1.
   * @returns Function that cancels the timer if it has not fired yet.
   */
  after(delayMs: number, callback: () => void): () => void;
}

/**
 * Calls a function once, after the current call stack has returned. Functions are called in the order in which they
 * were deferred. `setImmediate` of Node is one implementation; a simulator provides its own.
 */
export type Defer = (callback: () => void) => void;

/** Maximum delay of a platform timer in milliseconds, about 24.8 days. */
export const timerDelayMsMax = 2 ** 31 - 1;

/**
 * Limits a delay to the range of `setTimeout` and `setInterval`. These treat `NaN`, negative delays and delays above
 * 2^31 - 1 ms as 1 ms, so a timer for a month would fire continuously.
 *
 * @param delayMs - Milliseconds, such as a deadline minus the current time. `Infinity` is allowed.
 * @returns The delay, at least 0 and at most 2^31 - 1.
 * @throws {@link InvalidArgumentError} when it is not a number or is `NaN`.
 */
export function timerDelayMs(delayMs: number): number {
  if (typeof delayMs !== 'number' || Number.isNaN(delayMs))
    throw new InvalidArgumentError(
      `the delay of a timer is ${typeof delayMs === 'number' ? 'NaN' : `of type ${typeof delayMs}`}: it must be a number of milliseconds`,
    );
  return Math.min(Math.max(delayMs, 0), timerDelayMsMax);
}
