/** Server side of a Prequal probe (§4): measures the load that the server reports. */
import type { ProbeAnswer } from './prequal.js';

/** Number of latency samples kept for each concurrency level (number of requests in flight). */
const keptMost = 16;

/**
 * Counts a server's requests in flight and estimates the latency of the next request. The estimate is the median
 * latency of recent requests that arrived at the current concurrency level. If there are none, the nearest level with
 * samples is used.
 *
 * @example
 * ```ts
 * const load = new ServerLoad();
 * const inFlight = load.begin(); // a request arrives
 * load.end(inFlight, 12.5); // it was answered after 12.5 ms
 * load.answer(); // { requestsInFlight: 0, latencyMs: 12.5 }
 * ```
 */
export class ServerLoad {
  #inFlight = 0;
  /** Recent latencies for each concurrency level, oldest first. A request's level is taken when it arrives. */
  readonly #latenciesMs: (number[] | undefined)[] = [];

  /**
   * Records that a request has arrived.
   *
   * @returns Number of requests that were already in flight; pass it to {@link end}.
   */
  begin(): number {
    const before = this.#inFlight;
    this.#inFlight = before + 1;
    return before;
  }

  /**
   * Records that a request has been answered.
   *
   * @param inFlight - What {@link begin} returned for this request.
   * @param latencyMs - Duration in milliseconds. Leave it out when it is not representative, as for a failure.
   */
  end(inFlight: number, latencyMs?: number): void {
    this.#inFlight = Math.max(0, this.#inFlight - 1);
    if (latencyMs === undefined || !(latencyMs >= 0)) return;
    const kept = this.#latenciesMs[inFlight] ?? [];
    this.#latenciesMs[inFlight] = kept;
    if (kept.length === keptMost) kept.shift();
    kept.push(latencyMs);
  }

  /** Returns the answer to a probe. The latency is 0 while no request has been measured. */
  answer(): ProbeAnswer {
    return { requestsInFlight: this.#inFlight, latencyMs: this.#estimate() };
  }

  #estimate(): number {
    const levels = this.#latenciesMs;
    for (let distance = 0; distance < levels.length + this.#inFlight; distance++) {
      const kept = levels[this.#inFlight - distance] ?? levels[this.#inFlight + distance];
      if (kept !== undefined) return median(kept);
    }
    return 0;
  }
}

function median(values: readonly number[]): number {
  const sorted = [...values].sort((left, right) => left - right);
  return sorted[sorted.length >> 1] ?? 0;
}
