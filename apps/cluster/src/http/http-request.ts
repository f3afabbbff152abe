/** An HTTP request as handlers see it, with a size limit for its body. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { parseInteger } from '@synod/core';
import { type BodyBudget, readBody } from './request-body.js';

/** Constructor options of an {@link HttpRequest}. */
export interface HttpRequestInit {
  /** The request object of Node.js. */
  readonly incoming: IncomingMessage;
  /** The response object of Node.js. */
  readonly outgoing: ServerResponse;
  /** Memory budget that all request bodies share. */
  readonly budget: BodyBudget;
  /** Maximum number of bytes in the body. */
  readonly bodyBytesMax: number;
  /** Raw path and query. */
  readonly target: string;
  /** Raw path, without the query. */
  readonly path: string;
  /** The part of the path that matched `*` in the route. */
  readonly rest: string;
}

/** An HTTP request. Its path is not decoded or normalized. */
export class HttpRequest {
  /** Method in upper case. */
  readonly method: string;
  /** Raw path, without the query. */
  readonly path: string;
  /** Raw path and query. */
  readonly target: string;
  /** Headers, names in lower case. */
  readonly headers: IncomingHttpHeaders;
  /** The part of the path that matched `*` in the route. */
  readonly rest: string;
  /**
   * Milliseconds for which the request waited before its handler ran. This time counts towards the request's timeout.
   */
  waitedMs = 0;
  readonly #incoming: IncomingMessage;
  readonly #outgoing: ServerResponse;
  readonly #budget: BodyBudget;
  readonly #bodyBytesMax: number;
  #bodyBytes = 0;
  #query: URLSearchParams | undefined;

  /** @param init - The request's parts. */
  constructor(init: HttpRequestInit) {
    this.#incoming = init.incoming;
    this.#outgoing = init.outgoing;
    this.#budget = init.budget;
    this.#bodyBytesMax = init.bodyBytesMax;
    this.method = init.incoming.method ?? 'GET';
    this.target = init.target;
    this.path = init.path;
    this.headers = init.incoming.headers;
    this.rest = init.rest;
  }

  /** Returns the query parameters. */
  get query(): URLSearchParams {
    this.#query ??= new URLSearchParams(this.target.slice(this.path.length + 1));
    return this.#query;
  }

  /**
   * Returns a header as one string.
   *
   * @param name - Name of the header in lower case.
   */
  header(name: string): string | undefined {
    const value = this.headers[name];
    return Array.isArray(value) ? value[0] : value;
  }

  /**
   * Reads the whole body. Can be called only once.
   *
   * @throws {@link RestError} `BODY_TOO_LARGE`, `OVERLOADED`, or `MALFORMED_REQUEST` when the body is incomplete.
   */
  async body(): Promise<Buffer> {
    if (
      this.headers.expect !== undefined &&
      Number(this.headers['content-length'] ?? 0) <= this.#bodyBytesMax
    ) {
      this.#outgoing.writeContinue();
    }
    const body = await readBody(this.#incoming, this.#bodyBytesMax, this.#budget);
    this.#bodyBytes = body.length;
    return body;
  }

  /** Returns the body's memory to the shared budget. */
  release(): void {
    this.#budget.release(this.#bodyBytes);
    this.#bodyBytes = 0;
  }
}

const timeoutMsDefault = 5_000;
const timeoutMsMax = 60_000;

/**
 * Returns the remaining timeout of a request in milliseconds, from its header `Synod-Timeout-Ms`. Default 5000.
 *
 * @param request - The request.
 * @throws InvalidArgumentError when the header is not an integer from 1 to 60000.
 */
export function readTimeoutMs(request: HttpRequest): number {
  const header = request.header('synod-timeout-ms');
  const timeoutMs =
    header === undefined
      ? timeoutMsDefault
      : parseInteger(Number(header), 'Synod-Timeout-Ms', 1, timeoutMsMax);
  return Math.max(1, timeoutMs - request.waitedMs);
}
