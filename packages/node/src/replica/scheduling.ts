/**
 * Time and deferred work: the clock and event loop of the JavaScript platform, which only this file of the package uses
 * directly, and the timer and the queue of deferred work that all groups of a host share.
 */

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

/** Calls a function once per tick. */
export class Ticker {
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #onTick: () => void;
  #cancel: (() => void) | undefined;
  #dueMs = 0;

  constructor(clock: Clock, tickMs: number, onTick: () => void) {
    this.#clock = clock;
    this.#tickMs = tickMs;
    this.#onTick = onTick;
  }

  start(): void {
    this.#dueMs = this.#clock.now();
    this.#plan();
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #plan(): void {
    const nowMs = this.#clock.now();
    // Ticks that were missed because the process was paused or busy are skipped. Catching up would make a follower
    // start an election before it could process the leader's waiting messages.
    this.#dueMs = Math.max(this.#dueMs + this.#tickMs, nowMs + this.#tickMs / 2);
    this.#cancel = this.#clock.after(this.#dueMs - nowMs, () => {
      this.#plan();
      this.#onTick();
    });
  }
}

/**
 * Creates a {@link Defer} that collects callbacks and runs them together, in one call of the underlying `defer`, so
 * that a thousand groups that tick at the same time do not schedule a thousand callbacks.
 *
 * @param defer - The underlying function. Callbacks must not throw.
 */
export function sharedTurns(defer: Defer): Defer {
  let waiting: (() => void)[] = [];
  return (callback) => {
    waiting.push(callback);
    if (waiting.length > 1) return;
    defer(() => {
      const turn = waiting;
      waiting = [];
      for (const each of turn) each();
    });
  };
}
