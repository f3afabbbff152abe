/** The default clock. */
import type { Clock } from '@synod/core';
import { timerDelayMs } from '@synod/core/toolkit';

/** A list of timers that is kept stays until it is due. So this also bounds their number, as a peer chooses its deadlines. */
const keptListMsMax = 10_000;

/** Monotonic time in milliseconds, and timers of the platform. */
export const platformClock: Clock = {
  now: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, timerDelayMs(delayMs));
    return () => {
      // Node.js deletes its list for a delay with the last timer, unless that is unreferenced. The next call would have
      // to build the list again. A browser's timer is a number.
      if (delayMs <= keptListMsMax) timer.unref?.();
      clearTimeout(timer);
    };
  },
};
