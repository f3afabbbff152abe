/**
 * Observes a request through the callbacks of its undici handler. This shows when a response body has ended, without
 * reading the response.
 */

import { type ExchangeEnd, endOfError } from '../blame/blame.js';
import { Transfer } from './transfers.js';

/** Receives the events of a request. */
export interface Observer {
  /** Called when a connection is ready, before the first byte is written. If it throws, nothing is written. */
  starting(): void;
  /** Called when a status line has arrived, including informational ones (1xx). */
  statusReceived(status: number, headers: unknown): void;
  /** Called for the status 101. If it is missing, the upgrade ends the request as a success. */
  upgraded?(): void;
  /** Called for each part of the response body. */
  dataReceived?(): void;
  /** Returns whether undici's retry handler must pass the error of the request on, instead of sending it again. */
  isFinal?(): boolean;
  /** Called when the response has arrived completely or the request has failed. */
  ended(end: ExchangeEnd, error?: unknown): void;
}

type Callback = (...values: unknown[]) => unknown;
type Handler = Readonly<Record<string, Callback | undefined>>;

/** Lets a handler pause, resume or abort its request. */
export interface Controller {
  readonly aborted: boolean;
  readonly paused: boolean;
  abort(reason: Error): void;
  pause(): void;
  resume(): void;
}

/**
 * Creates a handler that passes on every callback unchanged and reports the events to an observer.
 *
 * @param observer - Is called before the handler.
 */
export function observeHandler(handler: object, observer: Observer): object {
  return new ObservedHandler(handler as Handler, observer);
}

/**
 * Passes an error to the handler, as undici does. Throwing it could end the process, because retries call the
 * dispatcher from a timer.
 *
 * @param isFinal - Whether to keep undici's retry handler from sending the request again.
 */
export function reportError(handler: object, error: unknown, isFinal = false): false {
  const { onResponseError } = handler as Handler;
  if (onResponseError === undefined) throw error;
  onResponseError.call(handler, isFinal ? aborted(undefined, error) : undefined, error);
  return false;
}

/** Returns a controller that reports an abort. Undici's retry handler then passes the error on unchanged. */
function aborted(controller: unknown, reason: unknown): object {
  const ignore = () => {};
  const { paused = false, rawHeaders, rawTrailers } = Object(controller);
  return {
    aborted: true,
    reason,
    paused,
    rawHeaders,
    rawTrailers,
    abort: ignore,
    pause: ignore,
    resume: ignore,
  };
}

/** A class is much cheaper than creating closures for each request. */
class ObservedHandler {
  readonly #handler: Handler;
  readonly #observer: Observer;
  /** Whether the caller's handler threw. Undici's error alone would look like a broken connection. */
  #hasThrown = false;
  #transfer: Transfer | undefined;

  constructor(handler: Handler, observer: Observer) {
    this.#handler = handler;
    this.#observer = observer;
  }

  onRequestStart(controller: Controller, context: unknown): unknown {
    this.#observer.starting();
    this.#transfer?.close();
    this.#transfer = new Transfer(controller);
    return this.#pass(this.#handler.onRequestStart, controller, context);
  }

  onBodySent(chunk: unknown): unknown {
    return this.#pass(this.#handler.onBodySent, chunk);
  }

  onRequestSent(): unknown {
    return this.#pass(this.#handler.onRequestSent);
  }

  onRequestUpgrade(controller: Controller, status: number, headers: unknown, socket: unknown): unknown {
    if (this.#observer.upgraded === undefined) this.#observer.ended('success');
    else this.#observer.upgraded();
    return this.#pass(this.#handler.onRequestUpgrade, controller, status, headers, socket);
  }

  onResponseStarted(): unknown {
    return this.#pass(this.#handler.onResponseStarted);
  }

  onResponseStart(controller: Controller, status: number, headers: unknown, text: unknown): unknown {
    this.#observer.statusReceived(Number(status), headers);
    const result = this.#pass(this.#handler.onResponseStart, controller, status, headers, text);
    this.#transfer?.headersPassed(headers);
    return result;
  }

  onResponseData(controller: Controller, chunk: Uint8Array): unknown {
    this.#observer.dataReceived?.();
    const result = this.#pass(this.#handler.onResponseData, controller, chunk);
    this.#transfer?.dataPassed(chunk.length);
    return result;
  }

  onResponseEnd(controller: Controller, trailers: unknown): unknown {
    this.#transfer?.close();
    const error = this.#transfer?.cutError();
    if (error !== undefined) return this.onResponseError(controller, error);
    this.#observer.ended('success');
    return this.#pass(this.#handler.onResponseEnd, controller, trailers);
  }

  onResponseError(controller: Controller | undefined, error: unknown): unknown {
    this.#transfer?.close();
    const isAborted = controller?.aborted === true;
    const wasIdle = this.#transfer?.wasIdle === true;
    this.#observer.ended(endOfError(error, isAborted || this.#hasThrown, wasIdle), error);
    const isFinal = this.#observer.isFinal?.() === true && !isAborted;
    return this.#pass(
      this.#handler.onResponseError,
      isFinal ? aborted(controller, error) : controller,
      error,
    );
  }

  #pass(callback: Callback | undefined, ...values: unknown[]): unknown {
    try {
      return callback?.apply(this.#handler, values);
    } catch (error) {
      this.#hasThrown = true;
      throw error;
    }
  }
}
