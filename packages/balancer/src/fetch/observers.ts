/**
 * Observes requests through the callbacks of their undici handlers. This shows when a response body has ended, without
 * reading the response. A `fetch` call is observed by wrapping undici's dispatcher, which sends all requests for Node's
 * `fetch`: one for the call, and another one for each redirect.
 */
import { type Exchange, type ExchangeEnd, isServerFault, isTimeout } from './exchange.js';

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
  #hasStarted = false;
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

  /** Whether a part of the request may have been sent. If it is `false` when `fetch` has settled, nothing ever will be. */
  get hasStarted(): boolean {
    return this.#hasStarted || this.#requests > 1;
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
      starting: () => {
        // The connection was established too late, and the request may have gone to another server meanwhile.
        if (this.#isSettled && !this.#hasStarted)
          throw new DOMException('the attempt was given up', 'AbortError');
        this.#hasStarted = true;
      },
      statusReceived: (status) => {
        this.#hasStarted = true;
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

/** Receives the events of a request. */
interface Observer {
  /** Called when a connection is ready, before the first byte is written. If it throws, nothing is written. */
  starting?(): void;
  /** Called when a status line has arrived, including informational ones (1xx). */
  statusReceived(status: number): void;
  /** Called when the response has arrived completely or the request has failed. */
  ended(end: ExchangeEnd): void;
}

type Callback = (...values: unknown[]) => unknown;

const currentNames = [
  'onRequestStart',
  'onRequestUpgrade',
  'onResponseStarted',
  'onResponseStart',
  'onResponseData',
  'onResponseEnd',
  'onResponseError',
] as const;
const earlierNames = [
  'onConnect',
  'onRequestSent',
  'onBodySent',
  'onResponseStarted',
  'onHeaders',
  'onUpgrade',
  'onData',
  'onComplete',
  'onError',
] as const;

/**
 * Creates a handler that passes on every callback unchanged and reports the events to an observer. Undici has two kinds
 * of handler: the current one (`onRequestStart` and so on) and the legacy one (`onConnect` and so on), which Node's
 * `fetch` uses.
 *
 * @param handler - The caller's handler, of either kind.
 * @param observer - Is called before the handler.
 */
export function observeHandler(handler: object, observer: Observer): object {
  // Set when the caller aborts the request or the caller's handler throws. Undici then reports an error that looks like
  // a broken connection.
  let abortedByCaller = false;
  const pass = (name: string, values: unknown[]): unknown => {
    const callback: unknown = Reflect.get(handler, name);
    if (typeof callback !== 'function') return undefined;
    try {
      return Reflect.apply(callback, handler, values);
    } catch (error) {
      abortedByCaller = true;
      throw error;
    }
  };
  const failed = (error: unknown, isAborted = false): void => {
    if (isTimeout(error)) observer.ended('timeout');
    else observer.ended(!abortedByCaller && !isAborted && isServerFault(error) ? 'failure' : 'cancelled');
  };
  const succeeded = (): void => observer.ended('success');
  const observed: Record<string, Callback> = {
    onRequestStart: () => observer.starting?.(),
    onHeaders: (status) => observer.statusReceived(Number(status)),
    onUpgrade: succeeded,
    onComplete: succeeded,
    onError: (error) => failed(error),
    onResponseStart: (_controller, status) => observer.statusReceived(Number(status)),
    onRequestUpgrade: succeeded,
    onResponseEnd: succeeded,
    onResponseError: (controller, error) =>
      failed(error, Reflect.get(Object(controller), 'aborted') === true),
  };
  const onConnect: Callback = (abort, ...rest) => {
    const abortAndRecord = (reason: unknown): unknown => {
      abortedByCaller = true;
      return typeof abort === 'function' ? Reflect.apply(abort, undefined, [reason]) : undefined;
    };
    observer.starting?.();
    return pass('onConnect', [abortAndRecord, ...rest]);
  };
  const isCurrent = typeof Reflect.get(handler, 'onRequestStart') === 'function';
  const entries: [string, Callback][] = [];
  for (const name of isCurrent ? currentNames : earlierNames) {
    // Undici tests which callbacks a legacy handler defines, so the wrapper must not define additional callbacks.
    if (!isCurrent && typeof Reflect.get(handler, name) !== 'function') continue;
    const observe: Callback = (...values) => {
      observed[name]?.(...values);
      return pass(name, values);
    };
    entries.push([name, name === 'onConnect' ? onConnect : observe]);
  }
  return Object.fromEntries(entries);
}
