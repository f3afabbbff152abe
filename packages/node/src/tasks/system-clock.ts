/** The clock and the event loop of JavaScript, for real platforms. */
import type { Clock, Defer } from '@synod/core';
import { parseFunction, timerDelayMs } from '@synod/core/toolkit';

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
 */
export const systemDefer: Defer = (callback) => {
  parseFunction(callback, 'callback');
  if (typeof setImmediate === 'function') setImmediate(callback);
  else setTimeout(callback, 0);
};
