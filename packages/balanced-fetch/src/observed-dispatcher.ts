/**
 * Observes a `fetch` call by wrapping undici's dispatcher, which sends all requests for Node's `fetch`. A `fetch` sends
 * one request, and another one for each redirect.
 */
import type { Exchange, ExchangeEnd } from './exchange.js';
import { observeHandler } from './observed-handler.js';

type Dispatch = (options: object, handler: object) => unknown;

interface Dispatcher {
  readonly dispatch: Dispatch;
}

/**
 * Global symbols under which undici stores its default dispatcher. `setGlobalDispatcher` can replace it at any time.
 */
const globalDispatchers = [
  Symbol.for('undici.globalDispatcher.1'),
  Symbol.for('undici.globalDispatcher.2'),
] as const;

/** Observes one `fetch` through its dispatcher. */
export class FetchObserver {
  readonly #exchange: Exchange;
  readonly #origin: string;
  /** Number of requests so far: the first one and one for each redirect. */
  #requests = 0;
  /** How the latest request ended. */
  #end: ExchangeEnd | undefined;
  #isSettled = false;

  /**
   * @param exchange - Tracks the request. The observer ends it once the server's last response has fully arrived.
   * @param origin - Origin of the server. After a redirect to another origin, responses are not attributed to this
   *   server.
   */
  constructor(exchange: Exchange, origin: string) {
    this.#exchange = exchange;
    this.#origin = origin;
  }

  /**
   * Whether the dispatcher was used. It is never used in browsers, nor for a request that `fetch` rejects as invalid.
   */
  get isUsed(): boolean {
    return this.#requests > 0;
  }

  /** Whether a server has answered with a redirect. If so, that server has processed the request. */
  get isRedirected(): boolean {
    return this.#requests > 1;
  }

  /**
   * Creates the dispatcher for the `fetch`.
   *
   * @param given - Dispatcher that the caller passed, if any.
   * @returns An observed dispatcher with the same behaviour; `undefined` when there is no dispatcher to observe.
   */
  dispatcher(given: unknown): object | undefined {
    const inner = given ?? globalDispatcher();
    if (!isDispatcher(inner)) return undefined;
    const dispatch: Dispatch = (options, handler) => inner.dispatch(options, this.#observe(options, handler));
    return new Proxy(inner, {
      // The getters of undici's classes read private fields, so they must be called on the original object.
      get: (target, name): unknown => {
        if (name === 'dispatch') return dispatch;
        const value: unknown = Reflect.get(target, name, target);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  }

  /** Must be called when the promise of `fetch` has settled. After that, there are no more redirects. */
  settled(): void {
    this.#isSettled = true;
    if (this.#end !== undefined) this.#exchange.ended(this.#end);
  }

  #observe(options: object, handler: object): object {
    this.#requests += 1;
    this.#end = undefined;
    const request = this.#requests;
    if (request > 1 && 'origin' in options && String(options.origin) !== this.#origin) {
      this.#exchange.ended('success');
      return handler;
    }
    return observeHandler(handler, {
      statusReceived: (status) => {
        if (request === this.#requests) this.#exchange.statusReceived(status);
      },
      ended: (end) => {
        if (request !== this.#requests) return;
        this.#end = end;
        if (this.#isSettled) this.#exchange.ended(end);
      },
    });
  }
}

/** Returns undici's global dispatcher; `undefined` if there is none. In Node it exists once `Request` has been used. */
export function globalDispatcher(): unknown {
  for (const key of globalDispatchers) {
    const dispatcher: unknown = Reflect.get(globalThis, key);
    if (dispatcher !== undefined) return dispatcher;
  }
  return undefined;
}

function isDispatcher(value: unknown): value is Dispatcher {
  return (
    typeof value === 'object' && value !== null && 'dispatch' in value && typeof value.dispatch === 'function'
  );
}
