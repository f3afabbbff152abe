/**
 * Reads request bodies with limited memory: each body has a maximum length, and all bodies in memory share a budget, so
 * that many clients cannot exhaust the memory of a node.
 */
import type { IncomingMessage } from 'node:http';
import { RestError } from '../rest/rest-errors.js';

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
   * @param bytes - Number of bytes.
   * @returns `false`, without reserving any, when the budget does not have enough left.
   */
  tryReserve(bytes: number): boolean {
    if (this.#bytes + bytes > this.#bytesMax) return false;
    this.#bytes += bytes;
    return true;
  }

  /**
   * Releases reserved bytes.
   *
   * @param bytes - Number of bytes.
   */
  release(bytes: number): void {
    this.#bytes -= bytes;
  }
}

/**
 * Reads a whole body.
 *
 * @param incoming - The request.
 * @param bytesMax - Maximum number of bytes in the body.
 * @param budget - The shared budget. The caller must release the body's bytes after use.
 * @throws {@link RestError} `BODY_TOO_LARGE` as soon as the body is known to be too long.
 * @throws {@link RestError} `OVERLOADED` when the budget is exhausted.
 * @throws {@link RestError} `MALFORMED_REQUEST` when the client disconnects before the end.
 */
export async function readBody(
  incoming: IncomingMessage,
  bytesMax: number,
  budget: BodyBudget,
): Promise<Buffer> {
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
