/** The attempts in flight, which a drain can cut. */
import { isNamed } from '../../drains.js';
import type { Endpoint } from '../../endpoint.js';

/** An attempt in flight. */
export interface OpenAttempt {
  readonly endpoint: Endpoint;
  /** Belongs to {@link OpenAttempts}: its index there; `undefined` if it is not there. */
  place: number | undefined;
  /** Ends it with an error. */
  cut(error: Error): void;
}

/** An array, because the discarded tables of a `Set` would keep ended attempts alive until a full garbage collection. */
export class OpenAttempts {
  readonly #attempts: OpenAttempt[] = [];

  /** Adds an attempt that has started. */
  add(attempt: OpenAttempt): void {
    attempt.place = this.#attempts.push(attempt) - 1;
  }

  /** Removes an attempt, if it is there. The last one takes its place. */
  remove(attempt: OpenAttempt): void {
    const { place } = attempt;
    if (place === undefined) return;
    attempt.place = undefined;
    const last = this.#attempts.pop();
    if (last === undefined || last === attempt) return;
    this.#attempts[place] = last;
    last.place = place;
  }

  /** Cuts the attempts of a server. */
  cut(id: string, error: Error): void {
    for (const attempt of this.#attempts.filter(({ endpoint }) => isNamed(endpoint, id))) attempt.cut(error);
  }
}
