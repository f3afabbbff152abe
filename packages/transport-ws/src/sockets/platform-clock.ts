/** The default clock. */
import type { Clock } from '@synod/core';
import { timerDelayMs } from '@synod/core/toolkit';

/** Monotonic time in milliseconds, and timers of the platform. */
export const platformClock: Clock = {
  now: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, timerDelayMs(delayMs));
    return () => clearTimeout(timer);
  },
};
