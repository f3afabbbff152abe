/**
 * Limits how long `LeastRequest` and `PeakEwma` remember failures. These strategies penalize an endpoint that has
 * failed. It then gets few requests or none, so its recovery may go unnoticed until the penalty ends.
 */

/**
 * A penalty period lasts at least `periodMsMin`, and at least `meanLatenciesMin` times the mean latency. It must also
 * include `successesMin` successful requests. After each period, some requests go to endpoints that are still broken.
 * The minimums keep those requests a small fraction of the traffic at any load.
 */
const periodMsMin = 3000;
const successesMin = 50;
const meanLatenciesMin = 30;

/**
 * The time from a failure until the penalties of all endpoints end. The penalties end together because bad requests can
 * get every endpoint penalized. If one penalty then ended first, that endpoint could get all the traffic.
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
