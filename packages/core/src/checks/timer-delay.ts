/** The range of delays that the platform's timers accept. */

import { InvalidArgumentError } from '../errors.js';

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
