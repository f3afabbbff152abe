/** Reads the servers from a source: an async iterable, such as a service registry, that yields whole server sets. */
import { deferred, guarded, onAbort } from '@synod/core/toolkit';
import { NoServerError, type Server } from './server.js';

type Servers = readonly (string | URL | Server)[];

const firstSetMsMax = 10_000;

/** Returns whether the caller gave a source of sets instead of one set. */
export function isServerSource(servers: Servers | AsyncIterable<Servers>): servers is AsyncIterable<Servers> {
  return typeof servers === 'object' && servers !== null && Symbol.asyncIterator in servers;
}

/** Applies each set that a source yields. */
export class ServerFeed {
  /** Whether a valid set has been applied. */
  hasSet = false;
  readonly #sets: AsyncIterator<Servers>;
  readonly #onError: ((error: unknown) => void) | undefined;
  /** Settled by the first set, or by the first failure. */
  readonly #first = deferred();
  #isClosed = false;

  constructor(
    source: AsyncIterable<Servers>,
    update: (set: Servers) => void,
    onError?: (error: unknown) => void,
  ) {
    this.#sets = source[Symbol.asyncIterator]();
    this.#onError = onError && guarded('onSourceError of balancedFetch', onError);
    this.#follow(update).catch(this.#fail);
  }

  /** Waits for the first set, or until the signal is aborted. */
  async firstSet(signal: AbortSignal | undefined): Promise<void> {
    if (signal?.aborted) return;
    const { promise, resolve, reject } = deferred();
    const timer = setTimeout(() => reject(new NoServerError('unknown')), firstSetMsMax);
    const stopListening = onAbort(signal, () => resolve());
    this.#first.promise.then(resolve, reject);
    await promise.finally(() => {
      clearTimeout(timer);
      stopListening();
    });
  }

  /** Must be called after a valid set was applied, whether it came from the source or from the user. */
  applied(): void {
    this.hasSet = true;
    this.#first.resolve();
  }

  close(): void {
    this.#isClosed = true;
    this.#first.resolve();
    Promise.resolve(this.#sets.return?.()).catch(this.#fail);
  }

  async #follow(update: (set: Servers) => void): Promise<void> {
    for (let next = await this.#sets.next(); !next.done && !this.#isClosed; next = await this.#sets.next()) {
      try {
        update(next.value);
      } catch (error) {
        this.#fail(error);
      }
    }
    this.#first.resolve();
  }

  readonly #fail = (error: unknown): void => {
    this.#first.reject(error);
    this.#onError?.(error);
  };
}
