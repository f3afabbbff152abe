/** What `Balancer.status()` reports about an endpoint: its requests, and why it gets that many. */
import type { Endpoint } from './endpoint.js';
import type { Outcome } from './pick.js';

/** Snapshot of the state that a balancer keeps for one endpoint. */
export interface EndpointStatus<E extends Endpoint = Endpoint> {
  /** The endpoint, as passed to the last update. */
  readonly endpoint: E;
  /** Configured weight; 1 if none was given. */
  readonly weight: number;
  /** Factor that the health policy applies to the weight: 0 (not picked) to 1 (full weight). */
  readonly share: number;
  /**
   * The weight in effect, after the corrections of the health policy and the strategy. With 0, the endpoint gets at most
   * retries and the requests that no other can take. Requests in flight can move the traffic further.
   */
  readonly effectiveWeight: number;
  /** Why the endpoint gets the traffic that it gets, as a sentence for people. The wording may change in any release. */
  readonly reason: string;
  /** Picks of this endpoint that have not ended. */
  readonly inFlight: number;
  /** Requests that have ended since the endpoint joined the set, by {@link Outcome.result}. A retry is a request too. */
  readonly requests: Readonly<Record<Outcome['result'], number>>;
  /**
   * Moving average of the latency of about the last eight requests that were not cancelled, in milliseconds;
   * `undefined` before the first.
   */
  readonly latencyMs: number | undefined;
}

/** How a strategy treats an endpoint. */
export interface Explanation {
  /** The weight that the strategy uses, after its corrections to the weight in its view. */
  readonly effectiveWeight: number;
  /** A short sentence for people. */
  readonly reason: string;
}

const latencySamples = 8;
/** Shorter series of errors are not mentioned. */
const errorsInARowMin = 5;

/** Results and latency of the requests of one endpoint. */
export class RequestStatistics {
  readonly requests = { success: 0, error: 0, failure: 0, cancelled: 0 };
  /** Errors and failures since the latest success, or the beginning of one. */
  errorsInARow = 0;
  #samples = 0;
  #meanMs = 0;

  /** See {@link EndpointStatus.latencyMs}. */
  get latencyMs(): number | undefined {
    return this.#samples === 0 ? undefined : this.#meanMs;
  }

  /** Counts a request that has ended. */
  add(result: Outcome['result'], latencyMs: number): void {
    this.requests[result]++;
    if (result === 'cancelled') return;
    this.errorsInARow = result === 'success' ? 0 : this.errorsInARow + 1;
    this.#samples = Math.min(latencySamples, this.#samples + 1);
    this.#meanMs += (latencyMs - this.#meanMs) / this.#samples;
  }
}

/** Combines what the health policy and the strategy say about an endpoint. Either may say nothing. */
export function explainTraffic(
  { weight, share, statistics }: Readonly<{ weight: number; share: number; statistics: RequestStatistics }>,
  ofHealth: string | undefined,
  ofStrategy: Explanation | undefined,
): Explanation {
  if (weight === 0) return { effectiveWeight: 0, reason: 'Drained: its weight is 0.' };
  const health =
    ofHealth ?? (share < 1 ? `Its health leaves it ${percent(share)} of its weight.` : undefined);
  const strategy = share === 0 ? undefined : ofStrategy;
  const reasons = [health, strategy?.reason].filter((reason) => reason !== undefined);
  if (reasons.length === 0) reasons.push('Has its full weight.');
  // Errors do not always reduce a weight: the strategy may ignore them, or all endpoints may have them.
  const { errorsInARow } = statistics;
  if (share > 0 && errorsInARow >= errorsInARowMin) reasons.push(`Its last ${errorsInARow} requests failed.`);
  return { effectiveWeight: strategy?.effectiveWeight ?? weight * share, reason: reasons.join(' ') };
}

/** Formats a fraction as a percentage with two significant digits. */
export function percent(fraction: number): string {
  return `${Number((100 * fraction).toPrecision(2))} %`;
}
