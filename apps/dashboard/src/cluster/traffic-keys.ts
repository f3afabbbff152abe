/** Removes the keys of the consistency test from the store, also after an outage. */
import type { KeyValueRequest, KeyValueResult } from '../gateway/gateway-requests.js';

const retryMs = 1000;

/** The keys that the test has written. All of its runs share one instance, so that their deletions use one connection. */
export class TrafficKeys {
  readonly #request: (request: KeyValueRequest) => Promise<KeyValueResult>;
  /** The keys whose deletion is not confirmed. */
  readonly #written = new Set<string>();
  #deletions = Promise.resolve();

  constructor(request: (request: KeyValueRequest) => Promise<KeyValueResult>) {
    this.#request = request;
  }

  /** Notes a key that is about to be written. */
  add(key: string): void {
    this.#written.add(key);
  }

  /** Deletes a key after those that were discarded before. Tries again until the store has deleted it, or refuses for good. */
  discard(key: string): void {
    this.#deletions = this.#deletions.then(async () => {
      while (this.#written.has(key) && !(await this.#delete(key)))
        await new Promise((resolve) => setTimeout(resolve, retryMs));
    });
  }

  /** Sends the deletions of all keys at once, for a page that is left and cannot wait. */
  deleteAll(): void {
    for (const key of this.#written) void this.#delete(key);
  }

  /** Returns whether the outcome is final. */
  async #delete(key: string): Promise<boolean> {
    const result = await this.#request({ operation: 'delete', key });
    if (result.type === 'problem' && (result.effect === 'unknown' || result.retryable)) return false;
    this.#written.delete(key);
    return true;
  }
}
