/**
 * Limits the retries of undici's `interceptors.retry()`, which by itself would give wrong results in three cases. It
 * repeats a PUT or DELETE that a server may still execute. It can send a stream again that has been read. And it asks for the rest of a broken response even if it
 * cannot tell whether the rest belongs to the same version, which takes a strong ETag (RFC 9110 §15.3.7.3).
 */
import { SynodError } from '@synod/core';
import { isRepeatable } from '../attempts/repeating.js';
import { spentBodyError } from '../bodies/stream-body.js';
import { headerOf } from '../dispatcher/headers.js';

/** Returns whether a handler is undici's `RetryHandler`, which belongs to one request. */
export function isRetryHandler(handler: object): boolean {
  return 'retryOpts' in handler;
}

/** Returns whether a handler is undici's `RedirectHandler`, which belongs to one request. */
export function isRedirectHandler(handler: object): boolean {
  return 'history' in handler;
}

/** The streams from which undici may have read, whichever handler dispatches them again. */
const spentBodies = new WeakSet<object>();

/** Returns whether a body is a stream that an earlier request may have read. */
export function isSpent(body: unknown): boolean {
  return spentBodies.has(Object(body));
}

/** Follows one attempt, to decide whether its request may be dispatched again. */
export class RetryGuard {
  readonly #method: string;
  /** Whether the request may be repeated after a server may have received it. */
  readonly isRepeatable: boolean;
  /** The body, if it is a stream or an iterator. */
  readonly #stream: object | undefined;
  #hasStarted = false;
  #status = 0;
  #headers: unknown;
  #hasData = false;
  #isComplete = false;
  #error: unknown;

  /** @param headers - An object, or a list of names and values. */
  constructor(method: string, headers: unknown, body: unknown) {
    this.#method = method;
    const given = Object(body);
    this.#stream = Symbol.asyncIterator in given || 'next' in given ? given : undefined;
    this.isRepeatable = isRepeatable(method, (name) => headerOf(headers, name));
  }

  /** Records that undici is about to write the request. */
  starting(): void {
    this.#hasStarted = true;
    // Any other async iterable may start again for each request.
    const stream = this.#stream;
    if (stream && ('next' in stream || 'pipe' in stream || 'pipeTo' in stream)) spentBodies.add(stream);
  }

  /** Records a status line and its headers. */
  statusReceived(status: number, headers: unknown): void {
    this.#hasStarted = true;
    this.#status = status;
    this.#headers = headers;
  }

  /** Records a part of the response body. */
  dataReceived(): void {
    this.#hasData = true;
  }

  /** Records the end of the response, or an error. */
  ended(isComplete: boolean, error: unknown): void {
    this.#isComplete ||= isComplete;
    this.#error = error;
  }

  /** Whether the response is a complete redirect, which asks for a further request. */
  get isRedirected(): boolean {
    return this.#status >= 300 && this.#status < 400 && this.#isComplete;
  }

  /** Whether the request must not be sent again once it has started. */
  get isSentOnce(): boolean {
    return !this.isRepeatable || this.#stream !== undefined;
  }

  /** Whether the body is a stream from which undici may have read. */
  get isBodySpent(): boolean {
    return this.#stream !== undefined && this.#hasStarted;
  }

  /** Whether the request must not be dispatched again. */
  get isFinal(): boolean {
    return this.#mayHaveWritten || this.isBodySpent || this.#isCut;
  }

  /** Returns the error for a request that is dispatched again although it {@link isFinal}. */
  refusal(): SynodError {
    if (this.isBodySpent && !this.#mayHaveWritten) return spentBodyError(this.#error);
    const outcome = this.#status >= 400 ? `got status ${this.#status}` : 'got no complete response';
    const advice = this.#mayHaveWritten
      ? 'a server may have executed it: send an Idempotency-Key that the servers support'
      : 'the rest could belong to another version: let the servers send a strong ETag';
    return new SynodError({
      code: 'NOT_REPEATED',
      message: `the ${this.#method} request ${outcome}, and is not retried, because ${advice}`,
      effect: 'unknown',
      cause: this.#error,
    });
  }

  get #mayHaveWritten(): boolean {
    // A demand for credentials says that nothing was executed.
    const needsCredentials = this.#status === 401 || this.#status === 407;
    return this.#hasStarted && !this.isRepeatable && !this.isRedirected && !needsCredentials;
  }

  get #isCut(): boolean {
    if (this.#isComplete) return false;
    if (this.#status < 200 || this.#status >= 300) return this.#hasData;
    return !/^"[^"]*"$/.test(headerOf(this.#headers, 'etag') ?? '');
  }
}
