/**
 * Limits the retries of undici's `interceptors.retry()`, which by itself would give wrong results in two cases. It
 * repeats a PUT or DELETE that a server may still execute. And it asks for the rest of a broken response even if it
 * cannot tell whether the rest belongs to the same version, which takes a strong ETag (RFC 9110 §15.3.7.3).
 */
import { SynodError } from '@synod/core';
import { isRepeatable } from '../attempts/repeating.js';
import { headerOf } from '../dispatcher/headers.js';

/** Returns whether a handler is undici's `RetryHandler`, which belongs to one request. */
export function isRetryHandler(handler: object): boolean {
  return 'retryOpts' in handler;
}

/** Follows one attempt, to decide whether its request may be dispatched again. */
export class RetryGuard {
  readonly #method: string;
  /** Whether the request may be repeated after a server may have received it. */
  readonly isRepeatable: boolean;
  #hasStarted = false;
  #status = 0;
  #headers: unknown;
  #hasData = false;
  #isComplete = false;
  #error: unknown;

  /** @param headers - An object, or a list of names and values. */
  constructor(method: string, headers: unknown) {
    this.#method = method;
    this.isRepeatable = isRepeatable(method, (name) => headerOf(headers, name));
  }

  /** Records that undici is about to write the request. */
  starting(): void {
    this.#hasStarted = true;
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

  /** Whether the request must not be dispatched again. */
  get isFinal(): boolean {
    return this.#mayHaveWritten || this.#isCut;
  }

  /** Returns the error for a request that is dispatched again although it {@link isFinal}. */
  refusal(): SynodError {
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
