/** The default {@link Defer} of packages that use no platform API: the promise queue of JavaScript. */
import type { Defer } from '../clock.js';

/** Calls a function in a microtask. */
export const deferMicrotask: Defer = (callback) => {
  void Promise.resolve().then(callback);
};
