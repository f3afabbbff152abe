/** An HTTP request as handlers see it, with a size limit for its body. */
import type { IncomingHttpHeaders, IncomingMessage, ServerResponse } from 'node:http';
import { parseChoice, parseInteger } from '@synod/core/internal';
import { RestError } from './rest-errors.js';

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
  readonly #init: HttpRequestInit;
  #bodyBytes = 0;
  #query: URLSearchParams | undefined;

  /** @param init - The request's parts. */
  constructor(init: HttpRequestInit) {
    this.#init = init;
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
   * Returns a query parameter that is true or false. Default `false`.
   *
   * @throws InvalidArgumentError for any other value.
   */
  flag(name: string): boolean {
    return parseChoice(this.query.get(name) ?? 'false', name, ['', 'true', 'false']) !== 'false';
  }

  /**
   * Reads the whole body. Can be called only once.
   *
   * @throws {@link RestError} `BODY_TOO_LARGE`, `OVERLOADED`, or `MALFORMED_REQUEST` when the body is incomplete.
   */
  async body(): Promise<Buffer> {
    const { incoming, outgoing, budget, bodyBytesMax } = this.#init;
    // A middleware of the application, such as `express.json()`, has already read and parsed the body.
    if (incoming.readableEnded) {
      const parsed: unknown = Reflect.get(incoming, 'body') ?? '';
      return Buffer.from(
        typeof parsed === 'string' || parsed instanceof Uint8Array ? parsed : JSON.stringify(parsed),
      );
    }
    if (this.headers.expect !== undefined && contentLengthOf(incoming) <= bodyBytesMax) {
      outgoing.writeContinue();
    }
    const body = await readBody(incoming, bodyBytesMax, budget);
    this.#bodyBytes = body.length;
    return body;
  }

  /** Returns the body's memory to the shared budget. */
  release(): void {
    this.#init.budget.release(this.#bodyBytes);
    this.#bodyBytes = 0;
  }
}

const timeoutMsDefault = 5_000;
const timeoutMsMax = 60_000;

/**
 * Returns the remaining timeout of a request in milliseconds, from its header `Synod-Timeout-Ms`. Default 5000.
 *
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

/** Memory budget that the bodies of all requests in flight share. */
export class BodyBudget {
  readonly #bytesMax: number;
  #bytes = 0;

  /** @param bytesMax - Maximum number of bytes in use. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Returns the number of bytes in use. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Reserves bytes.
   *
   * @returns `false`, without reserving any, when the budget does not have enough left.
   */
  tryReserve(bytes: number): boolean {
    if (this.#bytes + bytes > this.#bytesMax) return false;
    this.#bytes += bytes;
    return true;
  }

  /** Releases reserved bytes. */
  release(bytes: number): void {
    this.#bytes -= bytes;
  }
}

/**
 * Reads a whole body with limited memory: each body has a maximum length, and all bodies in memory share a budget, so
 * that many clients cannot exhaust the memory of a node.
 *
 * @param incoming - The request.
 * @param bytesMax - Maximum number of bytes in the body.
 * @param budget - The shared budget. The caller must release the body's bytes after use.
 * @throws {@link RestError} `BODY_TOO_LARGE` as soon as the body is known to be too long.
 * @throws {@link RestError} `OVERLOADED` when the budget is exhausted.
 * @throws {@link RestError} `MALFORMED_REQUEST` when the client disconnects before the end.
 */
async function readBody(incoming: IncomingMessage, bytesMax: number, budget: BodyBudget): Promise<Buffer> {
  const contentLength = contentLengthOf(incoming);
  if (contentLength > bytesMax) throw bodyTooLarge(bytesMax);
  if (contentLength === 0 && incoming.headers['transfer-encoding'] === undefined) return Buffer.alloc(0);
  return await new Promise<Buffer>((resolve, reject) => {
    const chunks: Buffer[] = [];
    let length = 0;
    const fail = (error: RestError): void => {
      detach();
      budget.release(length);
      reject(error);
    };
    const onData = (chunk: Buffer): void => {
      if (length + chunk.length > bytesMax) return fail(bodyTooLarge(bytesMax));
      if (!budget.tryReserve(chunk.length)) return fail(budgetExhausted());
      length += chunk.length;
      chunks.push(chunk);
    };
    const onEnd = (): void => {
      detach();
      resolve(chunks.length === 1 ? (chunks[0] ?? Buffer.alloc(0)) : Buffer.concat(chunks, length));
    };
    const onClosed = (): void =>
      fail(
        new RestError({
          code: 'MALFORMED_REQUEST',
          message: 'the connection was closed before the request body was complete',
        }),
      );
    const detach = (): void => {
      incoming.off('data', onData).off('end', onEnd).off('error', onClosed).off('close', onClosed);
    };
    incoming.on('data', onData).on('end', onEnd).on('error', onClosed).on('close', onClosed);
  });
}

function contentLengthOf(incoming: IncomingMessage): number {
  // The HTTP parser of Node.js has validated the header. Without the header, the body is empty or chunked.
  return Number(incoming.headers['content-length'] ?? 0);
}

function bodyTooLarge(bytesMax: number): RestError {
  return new RestError({
    code: 'BODY_TOO_LARGE',
    message: `the body is too long: at most ${bytesMax} bytes are allowed`,
  });
}

function budgetExhausted(): RestError {
  const message = 'the memory for request bodies is exhausted: try again in a moment';
  return new RestError({ code: 'OVERLOADED', message, retryable: true });
}
