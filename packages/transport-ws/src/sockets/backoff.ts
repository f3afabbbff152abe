/** Delays between attempts to connect. */

/**
 * Computes how long to wait before the next connection attempt: exponential backoff with full jitter, so that nodes
 * that lost the same peer at the same moment do not all reconnect at the same moment (Brooker, "Exponential Backoff And
 * Jitter", AWS Architecture Blog, 2015).
 */
export class Backoff {
  readonly #baseMs: number;
  readonly #delayMsMax: number;
  readonly #jitter: () => number;
  #failures = 0;

  /**
   * @param baseMs - Longest wait after the first failure, in milliseconds.
   * @param delayMsMax - Longest wait after any number of failures, in milliseconds.
   * @param jitter - Returns a random number from 0 (included) to 1 (excluded).
   */
  constructor(baseMs: number, delayMsMax: number, jitter: () => number) {
    this.#baseMs = baseMs;
    this.#delayMsMax = delayMsMax;
    this.#jitter = jitter;
  }

  /**
   * Returns the milliseconds to wait after another failure: a random time between 0 and a ceiling that doubles with
   * each failure, up to the cap.
   */
  afterFailure(): number {
    const ceiling = Math.min(this.#delayMsMax, this.#baseMs * 2 ** Math.min(this.#failures, 30));
    this.#failures++;
    return this.#jitter() * ceiling;
  }

  /** Resets the backoff to its initial delay. Called after a stable connection or a change of address. */
  reset(): void {
    this.#failures = 0;
  }
}

/**
 * Returns the milliseconds to wait after a refusal: between half the cap and the cap. A refusal lasts until an operator
 * intervenes, so an early attempt gains nothing.
 */
export function delayAfterRefusal(delayMsMax: number, jitter: () => number): number {
  return (delayMsMax / 2) * (1 + jitter());
}
