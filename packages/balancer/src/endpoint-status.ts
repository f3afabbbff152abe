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
  /**
   * Why the endpoint gets the traffic that it gets, and the {@link Outcome.cause} of a recent failure, as text for people.
   * The wording may change in any release.
   */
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
/** Shorter series of errors or of cancelled requests are not mentioned. */
const inARowMin = 5;
/** Number of later requests after which a failure is no longer mentioned. It can still explain an ejection for longer. */
const requestsToForget = { inUse: 5, notInUse: 100 };

/** Results and latency of the requests of one endpoint. */
export class RequestStatistics {
  readonly requests = { success: 0, error: 0, failure: 0, cancelled: 0 };
  /** Errors and failures since the latest success, or the beginning of one. */
  #errorsInARow = 0;
  /** Cause of the latest error or failure. */
  #errorCause: string | undefined;
  #requestsSinceError = 0;
  /** Requests in a row that were cancelled with a cause, and the latest of these causes. */
  #cancelledInARow = 0;
  #cancelCause = '';
  #samples = 0;
  #meanMs = 0;

  /** See {@link EndpointStatus.latencyMs}. */
  get latencyMs(): number | undefined {
    return this.#samples === 0 ? undefined : this.#meanMs;
  }

  /** Records the beginning of an answer, which may never end. */
  answered(result: Outcome['result']): void {
    if (result !== 'error') this.#requestsSinceError++;
    if (result !== 'success') return;
    this.#errorsInARow = 0;
    this.#cancelledInARow = 0;
  }

  /** Counts a request that has ended. */
  add({ result, cause }: Outcome, latencyMs: number, wasAnswered: boolean): void {
    this.requests[result]++;
    if (!wasAnswered) this.#requestsSinceError++;
    if (result === 'cancelled') return this.#addCancelled(cause);
    this.#cancelledInARow = 0;
    if (result === 'success') this.#errorsInARow = 0;
    else this.#addError(cause);
    this.#samples = Math.min(latencySamples, this.#samples + 1);
    this.#meanMs += (latencyMs - this.#meanMs) / this.#samples;
  }

  /**
   * Returns sentences about the recent requests that did not succeed. They do not always reduce a weight: they may be
   * excused, the strategy may ignore them, or all endpoints may have them.
   *
   * @param isInUse - Whether the health policy lets the endpoint get requests.
   */
  explain(isInUse: boolean): readonly string[] {
    const sentences: string[] = [];
    if (this.#cancelledInARow >= inARowMin)
      sentences.push(
        `Its last ${this.#cancelledInARow} requests were rejected or aborted: ${this.#cancelCause}.`,
      );
    else if (isInUse && this.#errorsInARow >= inARowMin)
      sentences.push(`Its last ${this.#errorsInARow} requests failed.`);
    const isRecent = this.#requestsSinceError < requestsToForget[isInUse ? 'inUse' : 'notInUse'];
    if (isRecent && this.#errorCause !== undefined) sentences.push(`Latest failure: ${this.#errorCause}.`);
    return sentences;
  }

  #addCancelled(cause: string | undefined): void {
    if (cause === undefined) return;
    this.#cancelledInARow++;
    this.#cancelCause = cause;
  }

  #addError(cause: string | undefined): void {
    this.#errorsInARow++;
    this.#errorCause = cause;
    this.#requestsSinceError = 0;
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
  reasons.push(...statistics.explain(share > 0));
  return { effectiveWeight: strategy?.effectiveWeight ?? weight * share, reason: reasons.join(' ') };
}

/** Formats a fraction as a percentage with two significant digits. */
export function percent(fraction: number): string {
  return `${Number((100 * fraction).toPrecision(2))} %`;
}
