/** Writes an answer to a response of Node's HTTP server. */
import type { ServerResponse } from 'node:http';
import { deferred, onAbort } from '@synod/core/toolkit';
import type { BodySink } from '../bodies/body-buffer.js';
import { IdleTimer } from '../time-limits.js';
import { type Answer, type HeaderRecord, ownAnswer } from './answer.js';
import { clientSilenceMsMax } from './client-body.js';
import { withoutHopByHop } from './hop-by-hop.js';
import type { ProxyReport, Trace } from './report.js';
import { tunnel } from './web-sockets.js';

type Outcome = ProxyReport['outcome'];

/**
 * Headers whose values apply independently, so that those of a server are added to those of a middleware. Of any other
 * header, such as `Content-Type`, two values would be invalid, and the server's wins.
 */
const listHeaders = new Set([
  'access-control-expose-headers',
  'cache-control',
  'cdn-cache-control',
  'clear-site-data',
  'content-security-policy',
  'content-security-policy-report-only',
  'link',
  'server-timing',
  'set-cookie',
  'surrogate-control',
  'vary',
  'x-robots-tag',
]);

/** Informational responses cannot be paused, so they are dropped while this many bytes wait for the client. */
const unsentBytesMax = 64 * 1024;

/** Passes an informational response (1xx) on, if the client can get it. HTTP/1.0 has none (RFC 9110 §15.2). */
export function writeInformation(status: number, headers: HeaderRecord, response: ServerResponse): void {
  if (response.headersSent || response.req?.httpVersion === '1.0' || response.writableLength > unsentBytesMax)
    return;
  const { 'content-length': _, ...kept } = withoutHopByHop(headers);
  try {
    response.writeInformation(status, isHttp2(response) ? inSingleLines(kept) : kept);
  } catch {
    // The final response does not depend on it.
  }
}

/**
 * Writes an answer, and returns how that has ended. Returns a promise if the body is still arriving.
 *
 * @param signal - Aborted when the client has left.
 */
export function writeAnswer(
  answer: Answer,
  response: ServerResponse,
  signal: AbortSignal,
  trace: Trace,
): Outcome | Promise<Outcome> {
  const { body, socket } = answer;
  // A middleware may have answered meanwhile, for example after a timeout.
  if (signal.aborted || response.headersSent) {
    body.cancel();
    return 'abandoned';
  }
  // The rest of the request's body will not come.
  if (trace.body?.hasTimedOut) response.shouldKeepAlive = false;
  if (!writeHead(answer, response)) {
    body.cancel();
    for (const name in answer.headers) response.removeHeader(name);
    const failure = ownAnswer(502);
    writeHead(failure, response);
    response.end(failure.body.whole());
    return 'failed';
  }
  if (socket !== undefined) return tunnel(response, socket, body, trace);
  const whole = body.whole();
  if (whole === undefined) return stream(answer, response, signal, trace);
  trace.responseBytes = whole.length;
  end(response, whole);
  return answer.outcome ?? 'complete';
}

/** Returns `false` if Node refuses the server's headers. */
function writeHead({ status, statusText, headers }: Answer, response: ServerResponse): boolean {
  try {
    addListsOfMiddleware(headers, response);
    if (isHttp2(response)) response.writeHead(status, inSingleLines(headers));
    else if (statusText === '') response.writeHead(status, headers);
    else response.writeHead(status, statusText, headers);
    return true;
  } catch {
    return false;
  }
}

function addListsOfMiddleware(headers: HeaderRecord, response: ServerResponse): void {
  for (const name of response.getHeaderNames()) {
    if (!listHeaders.has(name) || headers[name] === undefined) continue;
    const values = [response.getHeader(name), headers[name]].flat().map(String);
    // One line, because some caches read only the last line of `Vary`. Cookies cannot be joined.
    headers[name] = name === 'set-cookie' ? values : [...new Set(values)].join(', ');
  }
}

function isHttp2(response: ServerResponse): boolean {
  return response.req?.httpVersionMajor > 1;
}

/** Node's HTTP/2 refuses a second line of many headers. One line means the same, except for cookies (RFC 9110 §5.3). */
function inSingleLines(headers: HeaderRecord): HeaderRecord {
  for (const [name, value] of Object.entries(headers))
    if (Array.isArray(value) && name !== 'set-cookie') headers[name] = [...new Set(value)].join(', ');
  return headers;
}

/** Writes a body while it arrives. */
function stream(
  answer: Answer,
  response: ServerResponse,
  signal: AbortSignal,
  trace: Trace,
): Promise<Outcome> {
  const { body } = answer;
  const { promise, resolve } = deferred<Outcome>();
  const leave = () => {
    resolve('abandoned');
    body.cancel();
  };
  const unread = new IdleTimer(clientSilenceMsMax, () => {
    leave();
    breakOff(response, answer);
  });
  const sink: BodySink = {
    write: (chunk) => {
      if (response.writableEnded) {
        leave();
        return false;
      }
      trace.responseBytes += chunk.length;
      const wantsMore = writeNow(response, chunk);
      if (!wantsMore) unread.start();
      return wantsMore;
    },
    end: () => {
      end(response);
      resolve('complete');
    },
    // Wait for a moment, so that the parts that were written last are still sent.
    fail: () =>
      void setImmediate(() => {
        resolve('failed');
        breakOff(response, answer);
      }),
  };
  response.on('drain', () => {
    unread.pause();
    body.flow(sink);
  });
  // This sends the headers. `flushHeaders` would change their bytes above 127.
  writeNow(response, new Uint8Array(0));
  const stopListening = onAbort(signal, leave);
  body.flow(sink);
  return promise.finally(() => {
    stopListening();
    unread.stop();
  });
}

/** Express's `compression()` holds back the parts of a body, such as events, until its method `flush` is called. */
function writeNow(response: ServerResponse & { flush?(): void }, chunk: Uint8Array): boolean {
  const wantsMore = response.write(chunk);
  response.flush?.();
  return wantsMore;
}

/** Ends a response. If the client does not take its last bytes, closes the connection. */
function end(response: ServerResponse, bytes?: Uint8Array): void {
  if (bytes === undefined) response.end();
  else response.end(bytes);
  if (!(response.writableLength > 0)) return;
  const timer = setTimeout(() => response.destroy(), clientSilenceMsMax).unref();
  const stop = () => clearTimeout(timer);
  response.once('finish', stop).once('close', stop);
}

/** Ends a response so that the client sees that it is not complete. */
function breakOff(response: ServerResponse, { headers }: Answer): void {
  try {
    // HTTP/1.0 has no chunks, so a normal close would look like the end of the body.
    if (response.req.httpVersion === '1.0' && headers['content-length'] === undefined)
      response.socket?.resetAndDestroy();
  } catch {
    // Only a TCP socket can be reset.
  }
  // Without an error, HTTP/2 would end the stream normally.
  response.destroy(isHttp2(response) ? new Error('the body of the response broke') : undefined);
}
