/** A clock for tests that advances only on request. */
import { type Clock, timerDelayMs } from '../clock.js';
import { InvalidArgumentError } from '../errors.js';

interface Timer {
  readonly dueMs: number;
  readonly order: number;
  readonly callback: () => void;
}

/**
 * A {@link Clock} that advances only by {@link ManualClock.advance}.
 *
 * @example
 * ```ts
 * const clock = new ManualClock();
 * let rang = false;
 * clock.after(10, () => (rang = true));
 * clock.advance(9); // rang is false
 * clock.advance(1); // rang is true
 * ```
 */
export class ManualClock implements Clock {
  #nowMs: number;
  #order = 0;
  readonly #timers = new Set<Timer>();

  /** @param nowMs - Initial time in milliseconds. Default 0. */
  constructor(nowMs = 0) {
    this.#nowMs = nowMs;
  }

  /** Number of pending timers. */
  get timers(): number {
    return this.#timers.size;
  }

  /** Returns the current time in milliseconds. */
  now(): number {
    return this.#nowMs;
  }

  /**
   * Calls a function once after a delay, from within {@link ManualClock.advance}.
   *
   * @param delayMs - Milliseconds from now, at least 0.
   * @param callback - The function to call.
   * @returns Function that cancels the timer if it has not fired yet.
   */
  after(delayMs: number, callback: () => void): () => void {
    const timer: Timer = { dueMs: this.#nowMs + timerDelayMs(delayMs), order: this.#order++, callback };
    this.#timers.add(timer);
    return () => {
      this.#timers.delete(timer);
    };
  }

  /**
   * Advances the time and fires all timers that become due, earliest first, each at its own time. If a callback creates
   * a timer that is due within the duration, that timer fires too.
   *
   * @param durationMs - Milliseconds, at least 0.
   * @throws InvalidArgumentError when the duration is negative or not a number.
   */
  advance(durationMs: number): void {
    if (!(durationMs >= 0)) {
      throw new InvalidArgumentError(
        `the clock cannot advance by ${durationMs} ms: pass a number, 0 or greater`,
      );
    }
    const endMs = this.#nowMs + durationMs;
    for (;;) {
      const timer = this.#nextDueBy(endMs);
      if (timer === undefined) break;
      this.#timers.delete(timer);
      this.#nowMs = Math.max(this.#nowMs, timer.dueMs);
      timer.callback();
    }
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }

  #nextDueBy(endMs: number): Timer | undefined {
    let next: Timer | undefined;
    for (const timer of this.#timers) {
      if (timer.dueMs > endMs) continue;
      const earlier =
        next === undefined ||
        timer.dueMs < next.dueMs ||
        (timer.dueMs === next.dueMs && timer.order < next.order);
      if (earlier) next = timer;
    }
    return next;
  }
}
