/**
 * Observes a `fetch` call by wrapping undici's dispatcher, which sends all requests for Node's `fetch`: one for the
 * call, and another one for each redirect.
 */

import type { ExchangeEnd } from '../blame/blame.js';
import { observeHandler, reportError } from '../dispatcher/observed-handler.js';
import type { Dispatch } from '../servers/host-name.js';
import type { Destination } from '../servers/server-set.js';
import type { Exchange } from './exchange.js';
import { withoutRetries } from './repeating.js';

/** Routes the request, and is told its progress. */
type Tracker = Pick<Exchange, 'learnAddresses' | 'route' | 'starting' | 'statusReceived' | 'ended'>;

/** The object that sends requests for undici. */
export interface Dispatcher {
  readonly dispatch: Dispatch;
}

/** The global symbol under which undici stores its default dispatcher. `setGlobalDispatcher` can replace it at any time. */
const dispatcherKey = Symbol.for('undici.globalDispatcher.2');
/** The same for a `fetch` whose handlers have no `onRequestStart`, which the default dispatcher refuses. */
const foreignDispatcherKey = Symbol.for('undici.globalDispatcher.1');

/** Observes one `fetch` through its dispatcher. */
export class FetchObserver {
  /** Number of requests that a foreign `fetch` has dispatched with a handler that cannot be observed. */
  unobservedRequests = 0;
  readonly #exchange: Tracker;
  readonly #origin: string;
  readonly #isRepeatable: boolean;
  /** Number of requests so far: the first one and one for each redirect. */
  #requests = 0;
  /** How the latest request ended. */
  #end: ExchangeEnd | undefined;
  #error: unknown;
  #hasStarted = false;
  /** Whether the latest request has a status line. */
  #hasStatus = false;
  #isSettled = false;

  /**
   * @param exchange - Tracks the request. The observer ends it once the server's last response has fully arrived.
   * @param origin - Origin of the server. After a redirect to another origin, responses are not attributed to this
   *   server.
   * @param isRepeatable - Whether the dispatcher may retry the request by itself.
   */
  constructor(exchange: Tracker, origin: string, isRepeatable = true) {
    this.#isRepeatable = isRepeatable;
    this.#exchange = exchange;
    this.#origin = origin;
  }

  /**
   * Whether a request was observed. None is in browsers, nor if `fetch` rejects its arguments as invalid.
   */
  get isUsed(): boolean {
    return this.#requests > 0;
  }

  /** Whether any part of the request may have been sent. If still `false` once `fetch` has settled, none will be. */
  get hasStarted(): boolean {
    return this.#hasStarted || this.#requests > 1;
  }

  /** Adds the observed dispatcher to the options of the `fetch`, if there is a dispatcher, and returns the options. */
  attachTo(init: RequestInit): RequestInit {
    const dispatcher = this.#dispatcher(Reflect.get(init, 'dispatcher'));
    return dispatcher === undefined ? init : Object.assign(init, { dispatcher });
  }

  /**
   * Records that `fetch` has rejected. If a status line had already arrived and the server did not fail, this counts as
   * a local failure. The usual cause is a redirect that `fetch` has refused to follow.
   */
  rejected(error: unknown): void {
    if (!this.#hasStatus || this.#end === 'failure') return;
    this.#end = 'localFailure';
    this.#error = error;
  }

  /** Must be called when the promise of `fetch` has settled. After that, there are no more redirects. */
  settled(): void {
    this.#isSettled = true;
    if (this.#end !== undefined) this.#exchange.ended(this.#end, this.#error);
  }

  /**
   * Creates the dispatcher for the `fetch`.
   *
   * @param given - Dispatcher that the caller passed, if any.
   * @returns An observed dispatcher; `undefined` when there is no dispatcher to observe.
   */
  #dispatcher(given: unknown): object | undefined {
    const inner = given ?? globalDispatcher();
    if (!isDispatcher(inner)) return undefined;
    const dispatch: Dispatch = (sent, handler) => {
      const options = this.#isRepeatable ? sent : { ...sent, ...withoutRetries };
      if (!('onRequestStart' in handler)) {
        this.unobservedRequests += 1;
        return (given ? inner : Reflect.get(globalThis, foreignDispatcherKey)).dispatch(options, handler);
      }
      const observed = this.#observe(options, handler);
      // `route` may replace the host name with an IP address. Skip it for a mock, which matches requests by name, even
      // if it lets some of them through to the network.
      const request: Destination = { ...options };
      if (String(request.origin) !== this.#origin || Reflect.get(inner, 'isMockActive'))
        return inner.dispatch(request, observed);
      // Use HTTP/1.1. With HTTP/2, a dead connection stays in use after a timeout, and large uploads make other
      // requests fail. Undici reads this option per request, but does not document it.
      const send: Dispatch = (each, eachHandler) =>
        inner.dispatch(given ? each : Object.assign(each, { allowH2: false }), eachHandler);
      const sendRouted = () => {
        this.#exchange.route(request, inner);
        return send(request, observed);
      };
      const learning = this.#exchange.learnAddresses(inner, send);
      if (learning === undefined) return sendRouted();
      learning.then(sendRouted).catch((error) => reportError(observed, error));
      return true;
    };
    return new Proxy(inner, {
      // The getters of undici's classes read private fields, so they must be called on the original object.
      get: (target, name): unknown => {
        if (name === 'dispatch') return dispatch;
        const value: unknown = Reflect.get(target, name, target);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  }

  #observe(options: object, handler: object): object {
    this.#requests += 1;
    this.#end = undefined;
    this.#hasStatus = false;
    const request = this.#requests;
    if (request > 1 && 'origin' in options && String(options.origin) !== this.#origin) {
      this.#exchange.ended('success');
      return handler;
    }
    return observeHandler(handler, {
      starting: () => {
        // The connection became ready only after the attempt was given up. Throw so that nothing is sent, because the
        // request may have been retried on another server meanwhile.
        if (this.#isSettled && !this.#hasStarted)
          throw new DOMException('the attempt was given up', 'AbortError');
        this.#hasStarted = true;
        this.#exchange.starting();
      },
      statusReceived: (status) => {
        this.#hasStarted = true;
        if (request !== this.#requests) return;
        this.#hasStatus = status >= 200;
        this.#exchange.statusReceived(status);
      },
      ended: (end, error) => {
        if (request !== this.#requests) return;
        this.#end = end;
        this.#error = error;
        if (this.#isSettled) this.#exchange.ended(end, error);
      },
    });
  }
}

/** Returns undici's global dispatcher; `undefined` if there is none. In Node it exists once `Request` has been used. */
export function globalDispatcher(): unknown {
  return Reflect.get(globalThis, dispatcherKey);
}

/** Returns whether a value is a dispatcher of undici. */
export function isDispatcher(value: unknown): value is Dispatcher {
  return (
    typeof value === 'object' && value !== null && 'dispatch' in value && typeof value.dispatch === 'function'
  );
}
