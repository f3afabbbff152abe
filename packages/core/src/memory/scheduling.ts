/**
 * Scheduling without a platform API: a clock for tests that advances only on request, a queue of timers, and deferred
 * work.
 */
import { timerDelayMs } from '../checks/timer-delay.js';
import type { Clock, Defer } from '../contracts/clock.js';
import { InvalidArgumentError } from '../errors.js';

/**
 * A {@link Clock} that advances only by {@link ManualClock.advance}.
 *
 * @example
 * ```ts
 * const clock = new ManualClock();
 * let rang = false;
 * clock.after(10, () => (rang = true));
 * clock.advance(9);
 * rang; // false
 * clock.advance(1);
 * rang; // true
 * ```
 */
export class ManualClock implements Clock {
  #nowMs: number;
  readonly #timetable = new Timetable<() => void>();
  /** The timers that have neither fired nor been cancelled. */
  readonly #timers = new Set<() => void>();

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
   * @returns Function that cancels the timer if it has not fired yet.
   */
  after(delayMs: number, callback: () => void): () => void {
    const timer = () => callback();
    this.#timetable.put(this.#nowMs + timerDelayMs(delayMs), timer);
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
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
    while (this.#timetable.size > 0 && this.#timetable.nextAt <= endMs) {
      this.#nowMs = Math.max(this.#nowMs, this.#timetable.nextAt);
      const timer = this.#timetable.take();
      if (timer !== undefined && this.#timers.delete(timer)) timer();
    }
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }
}

/** A scheduled item. */
interface Planned<Item> {
  readonly at: number;
  /** Items with the same time are returned in the order in which they were added. */
  readonly order: number;
  readonly item: Item;
}

/**
 * A priority queue of timers or simulated events, ordered by time in any unit. Items with the same time keep their
 * order. A binary heap, because a simulation has millions of events.
 *
 * @internal
 */
export class Timetable<Item> {
  readonly #heap: Planned<Item>[] = [];
  #order = 0;

  /** Number of items. */
  get size(): number {
    return this.#heap.length;
  }

  /** The next item, which stays in the queue. */
  get next(): Item | undefined {
    return this.#heap[0]?.item;
  }

  /** Time of the next item; `Infinity` when there is none. */
  get nextAt(): number {
    return this.#heap[0]?.at ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Schedules an item.
   *
   * @param at - Its time.
   */
  put(at: number, item: Item): void {
    const heap = this.#heap;
    const planned = { at, order: this.#order++, item };
    let place = heap.length;
    heap.push(planned);
    while (place > 0) {
      const parent = (place - 1) >> 1;
      const other = heap[parent];
      if (other === undefined || !comesBefore(planned, other)) break;
      heap[place] = other;
      place = parent;
    }
    heap[place] = planned;
  }

  /** Removes and returns the next item. */
  take(): Item | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (first === undefined || last === undefined || heap.length === 0) return first?.item;
    let place = 0;
    for (;;) {
      let child = 2 * place + 1;
      const left = heap[child];
      const right = heap[child + 1];
      if (left === undefined) break;
      let least = left;
      if (right !== undefined && comesBefore(right, left)) {
        least = right;
        child++;
      }
      if (!comesBefore(least, last)) break;
      heap[place] = least;
      place = child;
    }
    heap[place] = last;
    return first.item;
  }
}

function comesBefore<Item>(left: Planned<Item>, right: Planned<Item>): boolean {
  return left.at < right.at || (left.at === right.at && left.order < right.order);
}

/** Calls a function in a microtask. */
export const deferMicrotask: Defer = (callback) => {
  void Promise.resolve().then(callback);
};
