/** Time for the runtime: implemented by the platform's clock and event loop, or by a simulator. */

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
