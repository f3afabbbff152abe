/** Sends large responses. Each holds memory or a file, so their number and their time without progress are limited. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { setImmediate } from 'node:timers/promises';
import type { Download } from '@synod/telemetry';
import { hidesCutBody } from '../wire/cut-body.js';
import type { HttpRequest } from './http-request.js';
import { RestError } from './rest-errors.js';
import type { HttpHandler } from './routes.js';

/** Limits of one kind of download. */
export interface DownloadLimits {
  /** Maximum number of concurrent downloads. */
  readonly concurrentMax: number;
  /** Time without progress after which the client is disconnected, in milliseconds. */
  readonly stallMs: number;
}

/**
 * Returns the handler of one kind of download. It refuses with `TOO_MANY_STREAMS` when too many are in progress, and
 * refuses HTTP/1.0.
 *
 * @param noun - Plural name of the downloads, for errors.
 */
export function downloadHandler(
  noun: string,
  { concurrentMax, stallMs }: DownloadLimits,
  open: (request: HttpRequest) => Promise<Download>,
): HttpHandler {
  let running = 0;
  return async (request, outgoing): Promise<'streamed'> => {
    checkDownloadVersion(outgoing.req);
    if (running >= concurrentMax) {
      const message = `too many ${noun}: at most ${concurrentMax} can run at the same time, so try again later`;
      throw new RestError({ code: 'TOO_MANY_STREAMS', message, retryable: true });
    }
    running++;
    try {
      const { headers, body } = await open(request);
      outgoing.writeHead(200, {
        'content-type': 'application/octet-stream',
        'cache-control': 'no-store',
        ...headers,
      });
      for await (const chunk of outgoing.req.method === 'HEAD' ? [] : body) {
        await (outgoing.write(chunk) ? setImmediate() : drained(outgoing, stallMs));
        if (outgoing.destroyed) return 'streamed';
      }
      outgoing.end();
      return 'streamed';
    } finally {
      running--;
    }
  };
}

/**
 * Checks that the client could tell a complete download from a cut one. HTTP/1.0 has no chunked encoding, so a body of
 * unknown length ends with its connection in both cases (RFC 9112 §6.3).
 *
 * @throws {@link RestError} `HTTP_VERSION_REFUSED` for HTTP/1.0, unless the request asks only for the headers.
 */
export function checkDownloadVersion(request: IncomingMessage): void {
  if (!hidesCutBody(request)) return;
  const message = `the request uses HTTP/${request.httpVersion}, with which a cut download would look complete: use HTTP/1.1, in a proxy too (nginx: proxy_http_version 1.1)`;
  throw new RestError({ code: 'HTTP_VERSION_REFUSED', message });
}

/** Waits until the client has read some data. A client that reads nothing for too long is disconnected. */
function drained(outgoing: ServerResponse, stallMs: number): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => outgoing.req.socket.destroy(), stallMs);
    const done = (): void => {
      clearTimeout(timer);
      outgoing.off('drain', done).off('close', done);
      resolve();
    };
    outgoing.on('drain', done).on('close', done);
    if (outgoing.destroyed) done();
  });
}
