/**
 * Counts a port's recent requests per client, and its refusals per error code, both recent and in total. Memory use is
 * bounded.
 */
import type { TrafficSignals } from '../documents/explain-documents.js';

const periodMs = 5_000;
const clientsMax = 1_024;
const refusalAgeMsMax = 300_000;

/** The refusal reasons for which totals are kept. Errors with other codes are normal responses to valid requests. */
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

/** The recent traffic of a port. Times come from `performance.now()`. */
export class RecentTraffic {
  /** Number of refusals since the start for each of the reasons above, including zeros. */
  readonly totals = new Map<string, number>(reasons.map((reason) => [reason, 0]));
  #period = 0;
  /**
   * Requests by address. Once {@link clientsMax} addresses are tracked, requests from further addresses are counted
   * under the key `undefined`.
   */
  #current = new Map<string | undefined, number>();
  #previous = new Map<string | undefined, number>();
  readonly #refusals = new Map<string, { readonly count: number; readonly atMs: number }>();

  /** Counts a request from an address. */
  request(address: string | undefined, nowMs = performance.now()): void {
    this.#advance(nowMs);
    const key = this.#current.size < clientsMax || this.#current.has(address) ? address : undefined;
    this.#current.set(key, (this.#current.get(key) ?? 0) + 1);
  }

  /** Counts a refusal, unless it is for a missing key or path. The code must be one of a fixed set. */
  refusal(code: string, nowMs = performance.now()): void {
    if (code.endsWith('_NOT_FOUND')) return;
    const total = this.totals.get(code);
    if (total !== undefined) this.totals.set(code, total + 1);
    this.#advance(nowMs);
    this.#refusals.set(code, { count: (this.#refusals.get(code)?.count ?? 0) + 1, atMs: nowMs });
  }

  /** Returns the counts. */
  document(nowMs = performance.now()): TrafficSignals {
    this.#advance(nowMs);
    const both = new Map(this.#previous);
    for (const [address, requests] of this.#current) both.set(address, (both.get(address) ?? 0) + requests);
    return {
      requests: [...both.values()].reduce((sum, requests) => sum + requests, 0),
      clients: [...both]
        .flatMap(([address, requests]) => (address === undefined ? [] : [{ address, requests }]))
        .sort((left, right) => right.requests - left.requests)
        .slice(0, 3),
      refusals: [...this.#refusals].map(([code, { count, atMs }]) => ({
        code,
        count,
        ageMs: Math.round(nowMs - atMs),
      })),
    };
  }

  #advance(nowMs: number): void {
    const period = Math.floor(nowMs / periodMs);
    if (period === this.#period) return;
    this.#previous = period === this.#period + 1 ? this.#current : new Map();
    this.#current = new Map();
    this.#period = period;
    for (const [code, { atMs }] of this.#refusals)
      if (nowMs - atMs > refusalAgeMsMax) this.#refusals.delete(code);
  }
}
