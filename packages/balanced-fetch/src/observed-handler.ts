/**
 * Observes one request through the callbacks of its undici handler. This shows when the response body has ended,
 * without reading the response. Undici has two kinds of handler: the current one (`onRequestStart` and so on) and the
 * legacy one (`onConnect` and so on), which Node's `fetch` uses.
 */
import type { ExchangeEnd } from './exchange.js';
import { isServerFault } from './network-errors.js';

/** Receives the events of a request. */
export interface Observer {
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
 * Creates a handler that passes on every callback unchanged and reports the events to an observer.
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
    observer.ended(!abortedByCaller && !isAborted && isServerFault(error) ? 'failure' : 'cancelled');
  };
  const observed: Record<string, Callback> = {
    onConnect: (abort, ...rest) => {
      const abortAndRecord = (reason: unknown): unknown => {
        abortedByCaller = true;
        return typeof abort === 'function' ? Reflect.apply(abort, undefined, [reason]) : undefined;
      };
      return pass('onConnect', [abortAndRecord, ...rest]);
    },
    onHeaders: (status, ...rest) => {
      observer.statusReceived(Number(status));
      return pass('onHeaders', [status, ...rest]);
    },
    onUpgrade: (...values) => {
      observer.ended('success');
      return pass('onUpgrade', values);
    },
    onComplete: (...values) => {
      observer.ended('success');
      return pass('onComplete', values);
    },
    onError: (error) => {
      failed(error);
      return pass('onError', [error]);
    },
    onResponseStart: (controller, status, ...rest) => {
      observer.statusReceived(Number(status));
      return pass('onResponseStart', [controller, status, ...rest]);
    },
    onRequestUpgrade: (...values) => {
      observer.ended('success');
      return pass('onRequestUpgrade', values);
    },
    onResponseEnd: (...values) => {
      observer.ended('success');
      return pass('onResponseEnd', values);
    },
    onResponseError: (controller, error) => {
      failed(error, isAborted(controller));
      return pass('onResponseError', [controller, error]);
    },
  };
  const isCurrent = typeof Reflect.get(handler, 'onRequestStart') === 'function';
  const entries: [string, Callback][] = [];
  for (const name of isCurrent ? currentNames : earlierNames) {
    // Undici tests which callbacks a legacy handler defines, so the wrapper must not define additional callbacks.
    if (!isCurrent && typeof Reflect.get(handler, name) !== 'function') continue;
    entries.push([name, observed[name] ?? ((...values) => pass(name, values))]);
  }
  return Object.fromEntries(entries);
}

function isAborted(controller: unknown): boolean {
  return (
    typeof controller === 'object' &&
    controller !== null &&
    'aborted' in controller &&
    controller.aborted === true
  );
}
