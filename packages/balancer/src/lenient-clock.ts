/** Converts readings of the caller's clock to a time that never decreases. */
import { MonotonicClock } from '@synod/core/internal';

/**
 * A monotonic clock that tolerates invalid readings. An invalid reading must not fail a request, so the last valid time
 * is used instead. If the caller's clock is set back, as `Date.now` can be, time continues from where it was.
 */
export class LenientClock {
  readonly #clock = new MonotonicClock();
  #latestMs = 0;

  /**
   * Converts a reading of the caller's clock to monotonic time.
   *
   * @param reading - In milliseconds, on the caller's clock.
   * @returns A time that is never less than an earlier result.
   */
  at(reading: number): number {
    const isReading = typeof reading === 'number' && Math.abs(reading) <= Number.MAX_SAFE_INTEGER;
    if (isReading) this.#latestMs = Math.max(this.#latestMs, this.#clock.at(reading));
    return this.#latestMs;
  }

  /**
   * Converts a monotonic time back to the caller's clock, assuming that the caller's clock is not adjusted in the
   * meantime.
   *
   * @param steadyMs - Monotonic time in milliseconds.
   */
  readingAt(steadyMs: number): number {
    return this.#clock.readingAt(steadyMs);
  }
}
