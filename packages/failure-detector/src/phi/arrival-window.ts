/**
 * The last intervals between heartbeats of one peer, with their mean and standard deviation (Hayashibara et al. 2004,
 * §4.2: the sampling window). Running sums are updated with each interval and recomputed whenever the ring buffer wraps
 * around, so that rounding errors do not accumulate.
 */
import type { IntervalStatistics } from './suspicion-level.js';

/** A ring buffer of intervals. */
export class ArrivalWindow {
  readonly #size: number;
  #intervals: number[] = [];
  /** Position of the next interval once the ring buffer is full. */
  #next = 0;
  #sum = 0;
  /**
   * Sum of the squared differences between the intervals and {@link #reference}. The differences are small, so little
   * precision is lost.
   */
  #squares = 0;
  #reference: number;

  /**
   * @param size - Maximum number of stored intervals.
   * @param estimateMs - Initial estimate of the interval. The window starts with two intervals, of 0.75 and
   *   1.25 times this value.
   */
  constructor(size: number, estimateMs: number) {
    this.#size = size;
    this.#reference = estimateMs;
    this.add(estimateMs * 0.75);
    this.add(estimateMs * 1.25);
  }

  /** Number of stored intervals, including the two initial ones. */
  get length(): number {
    return this.#intervals.length;
  }

  /**
   * Adds an interval. Replaces the oldest one when the window is full.
   *
   * @param intervalMs - The interval, at least 0.
   */
  add(intervalMs: number): void {
    if (this.#intervals.length < this.#size) {
      this.#intervals.push(intervalMs);
      this.#count(intervalMs, 1);
      return;
    }
    this.#count(this.#intervals[this.#next] ?? 0, -1);
    this.#intervals[this.#next] = intervalMs;
    this.#count(intervalMs, 1);
    this.#next = (this.#next + 1) % this.#size;
    if (this.#next === 0) this.#recomputeSums();
  }

  /**
   * Replaces all intervals, because the peer now uses another heartbeat interval.
   *
   * @param intervals - The first new intervals, at least one.
   */
  restart(intervals: readonly number[]): void {
    this.#intervals = intervals.slice(-this.#size);
    this.#next = 0;
    this.#recomputeSums();
  }

  /**
   * Returns the mean and the standard deviation.
   *
   * @param leastMs - Lower limit for both values.
   */
  statistics(leastMs: number): IntervalStatistics {
    const { length } = this.#intervals;
    const offset = this.#sum / length;
    const variance = Math.max(0, this.#squares / length - offset * offset);
    return {
      meanMs: Math.max(leastMs, this.#reference + offset),
      deviationMs: Math.max(leastMs, Math.sqrt(variance)),
    };
  }

  #count(intervalMs: number, sign: 1 | -1): void {
    const difference = intervalMs - this.#reference;
    this.#sum += sign * difference;
    this.#squares += sign * difference * difference;
  }

  #recomputeSums(): void {
    this.#reference = this.#intervals.reduce((sum, interval) => sum + interval, 0) / this.#intervals.length;
    this.#sum = 0;
    this.#squares = 0;
    for (const interval of this.#intervals) this.#count(interval, 1);
  }
}
