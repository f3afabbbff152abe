/**
 * Limits how long `LeastRequest` and `PeakEwma` remember failures. They send nothing to an endpoint with a penalty, so
 * they notice its repair only when the penalty ends.
 */

/** A period lasts for all three of these, so that finding a broken endpoint again costs few of the requests at any load. */
const periodMsMin = 3000;
const successesMin = 50;
const meanLatenciesMin = 30;

/**
 * The time from a failure until the penalties of all endpoints end. They end together, because where some requests fail
 * everywhere, the first endpoint without a penalty would get all requests.
 */
export class PenaltyPeriod {
  #startedAtMs: number | undefined;
  #successes = 0;
  #latenciesMs = 0;

  /** Mean latency of the successes in the latest period. */
  get meanLatencyMs(): number {
    return this.#latenciesMs / this.#successes;
  }

  /** Starts a period, unless one is running. */
  failed(nowMs: number): void {
    if (this.#startedAtMs !== undefined) return;
    this.#startedAtMs = nowMs;
    this.#successes = 0;
    this.#latenciesMs = 0;
  }

  /** Records a success of any endpoint, and returns whether it ends the period. */
  succeeded(latencyMs: number, nowMs: number): boolean {
    if (this.#startedAtMs === undefined) return false;
    this.#successes++;
    this.#latenciesMs += latencyMs;
    const periodMs = Math.max(periodMsMin, meanLatenciesMin * this.meanLatencyMs);
    if (this.#successes < successesMin || nowMs - this.#startedAtMs < periodMs) return false;
    this.#startedAtMs = undefined;
    return true;
  }
}
