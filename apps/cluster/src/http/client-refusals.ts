/** Counts refused connections and requests on a client port, by reason. */
import type { RecentTraffic } from './recent-traffic.js';

/** The refusal reasons that are counted. Errors with other codes are normal responses to valid requests. */
const reasons = [
  // Connections.
  'CONNECTION_CROWDED_OUT',
  'CONNECTIONS_EXHAUSTED',
  'TLS_FAILED',
  // Requests.
  'BODY_TOO_LARGE',
  'HEADERS_TOO_LARGE',
  'HOST_REFUSED',
  'MALFORMED_REQUEST',
  'ORIGIN_REFUSED',
  'OVERLOADED',
  'REQUEST_TIMEOUT',
  'TOO_MANY_STREAMS',
  'UNAUTHORIZED',
] as const;

/** Counts refusals by reason. */
export class ClientRefusals {
  readonly #counts = new Map<string, number>(reasons.map((reason) => [reason, 0]));
  readonly #traffic: RecentTraffic;

  /** @param traffic - Receives all errors except those for a missing key or path. */
  constructor(traffic: RecentTraffic) {
    this.#traffic = traffic;
  }

  /**
   * Counts a refusal. Totals are kept only for the reasons in the list above.
   *
   * @param reason - A reason from the list above, or the code of any error.
   */
  count(reason: string): void {
    if (!reason.endsWith('_NOT_FOUND')) this.#traffic.refusal(reason);
    const before = this.#counts.get(reason);
    if (before !== undefined) this.#counts.set(reason, before + 1);
  }

  /** Returns the count of every reason, including zeros. */
  snapshot(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#counts);
  }
}
