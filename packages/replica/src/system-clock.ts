/** Clock and event loop of the JavaScript platform. Only this file of the package uses them directly. */
import { type Clock, type Defer, timerDelayMs } from '@synod/core';

/** Monotonic clock and timers of the JavaScript platform. */
export const systemClock: Clock = {
  now: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, timerDelayMs(delayMs));
    return () => clearTimeout(timer);
  },
};

/**
 * Calls a function after pending I/O has been processed. Uses `setImmediate` if available, otherwise a timer of 0 ms,
 * which browsers extend to a few milliseconds.
 *
 * @param callback - The function.
 */
export const systemDefer: Defer = (callback) => {
  if (typeof setImmediate === 'function') setImmediate(callback);
  else setTimeout(callback, 0);
};
