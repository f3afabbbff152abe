/** Time for the runtime: implemented by the platform's clock and event loop, or by a simulator. */

import { type AbortSource, onAbort } from '../abort-listeners.js';
import { describeValue } from '../checks/describe-value.js';
import { InvalidArgumentError } from '../errors.js';

/** A monotonic clock with timers. */
export interface Clock {
  /** Returns milliseconds since an arbitrary fixed moment; never decreases. */
  now(): number;
  /**
   * Calls a function once after a delay.
   *
   * @param delayMs - Milliseconds from now, at least 0. A clock that uses platform timers limits the value with
   * {@link timerDelayMs}.
   * @param callback - The function to call.
   * @returns Function that cancels the timer if it has not fired yet.
   */
  after(delayMs: number, callback: () => void): () => void;
}

/**
 * Calls a function once, after the current call stack has returned. Functions are called in the order in which they
 * were deferred. `setImmediate` of Node is one implementation; a simulator provides its own.
 *
 * @param callback - The function to call.
 */
export type Defer = (callback: () => void) => void;

/**
 * Resolves after a delay on a clock, or as soon as a signal is aborted. Never rejects.
 *
 * @param delayMs - Milliseconds from now, at least 0.
 */
export function sleep(
  clock: Clock,
  delayMs: number,
  signal?: AbortSource & { readonly aborted: boolean },
): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      cancel();
      ignoreSignal();
      resolve();
    };
    const ignoreSignal = onAbort(signal, end);
    const cancel = clock.after(signal?.aborted === true ? 0 : delayMs, end);
  });
}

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

/**
 * Largest backward jump that is treated as reordering. A larger jump means that the clock was set back, and is
 * compensated by an offset.
 */
const jitterMs = 1000;
const readingMax = Number.MAX_SAFE_INTEGER;

/**
 * Monotonic time from a caller's clock that may be set back. A reading slightly earlier than the latest one is treated
 * as equal to it, because packets carry their arrival time and may be processed out of order. A much earlier reading
 * means that the clock was set back: time then continues from the latest value.
 */
export class MonotonicClock {
  #latestMs = Number.NEGATIVE_INFINITY;
  #offsetMs = 0;

  /**
   * Returns the monotonic time of a reading.
   *
   * @param reading - Time on the caller's clock, in milliseconds.
   * @returns Monotonic time in milliseconds, never less than an earlier result.
   * @throws InvalidArgumentError when the reading is not a number or is outside the safe integer range.
   */
  at(reading: number): number {
    if (!(typeof reading === 'number' && Math.abs(reading) <= readingMax))
      throw new InvalidArgumentError(
        `now is ${describeValue(reading)}: it must be a number of milliseconds from ${-readingMax} to ${readingMax}`,
      );
    const monotonic = reading + this.#offsetMs;
    if (monotonic >= this.#latestMs) this.#latestMs = monotonic;
    else if (this.#latestMs - monotonic > jitterMs) this.#offsetMs += this.#latestMs - monotonic;
    return this.#latestMs;
  }

  /**
   * Returns the reading of the caller's clock at a monotonic time, provided that the clock is not adjusted before then.
   *
   * @param monotonicMs - Monotonic time in milliseconds.
   * @returns A reading whose monotonic time is not before `monotonicMs`.
   */
  readingAt(monotonicMs: number): number {
    const reading = monotonicMs - this.#offsetMs;
    // Compensate for rounding. Otherwise a caller that waits until this reading would always be slightly too early.
    return reading + this.#offsetMs >= monotonicMs ? reading : reading + Math.abs(reading) * 2 ** -51;
  }
}
