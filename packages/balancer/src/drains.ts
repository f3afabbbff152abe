/** The endpoints that are being taken out of use. They get no new keys, but may keep their sessions for a while. */
import type { Endpoint } from './endpoint.js';

/** Returns whether an id is that of an endpoint, or of the server of which the endpoint is one address. */
export function isNamed(endpoint: Endpoint, id: string): boolean {
  return endpoint.id === id || endpoint.hashedAs?.id === id;
}

/** The drains of one balancer. */
export class Drains {
  /** For each drained id, the time until which its keys may stay. */
  readonly #untilMs = new Map<string, number>();
  /** The earliest of these times that {@link isDue} has not reported. */
  #dueMs = Number.POSITIVE_INFINITY;

  /** Starts a drain. A second call can shorten the time for keys, but not extend it. */
  start(id: string, untilMs: number): void {
    this.#untilMs.set(id, Math.min(untilMs, this.#untilMs.get(id) ?? untilMs));
    this.#dueMs = Math.min(this.#dueMs, untilMs);
  }

  /** Ends a drain, and returns whether there was one. */
  end(id: string): boolean {
    return this.#untilMs.delete(id);
  }

  /** Returns the time until which an endpoint keeps its keys; `Infinity` if it is not drained. */
  untilMs({ id, hashedAs }: Endpoint): number {
    const never = Number.POSITIVE_INFINITY;
    return Math.min(this.#untilMs.get(id) ?? never, this.#untilMs.get(hashedAs?.id ?? id) ?? never);
  }

  /** Returns whether an endpoint is drained. */
  has(endpoint: Endpoint): boolean {
    return this.untilMs(endpoint) !== Number.POSITIVE_INFINITY;
  }

  /** Returns whether the time for the keys of some drain has run out since the last call. */
  isDue(nowMs: number): boolean {
    if (nowMs < this.#dueMs) return false;
    this.#dueMs = Math.min(...[...this.#untilMs.values()].filter((untilMs) => untilMs > nowMs));
    return true;
  }

  /** Ends the drains of the endpoints that have left the set. */
  keepOnly(endpoints: readonly Endpoint[]): void {
    for (const id of this.#untilMs.keys()) if (!endpoints.some((each) => isNamed(each, id))) this.end(id);
  }
}
