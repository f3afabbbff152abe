/** The part that both forms of the proxy share: from the request of a client to the answer for it. */
import { InvalidArgumentError, isSynodError } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';
import { safeMethods } from '../attempts/repeating.js';
import type { BalancedFetch } from '../balanced-fetch.js';
import { hasTimedOut, isTimeout } from '../blame/error-codes.js';
import { copyBinary, isBinary } from '../bodies/binary.js';
import type { ServerEndpoint } from '../servers/server.js';
import { checkCallOptions } from '../settings.js';
import { type Upstream, upstreamKey } from '../upstream.js';
import { type Answer, ownAnswer } from './answer.js';
import { ClientBody } from './client-body.js';
import { dispatchSender, usableDispatcher } from './dispatched-attempt.js';
import { refusalOfFetch, sendWithFetch } from './fetched-attempt.js';
import { forwardedHeaders, hasClearHost } from './forwarded-headers.js';
import type { ClientRequest, ForwardedBody, ForwardedRequest, ProxyOptions } from './forwarded-request.js';
import { hasUnknownCoding, withoutHopByHop } from './hop-by-hop.js';
import { forwardedPath, locationAtFront } from './paths.js';
import type { Trace } from './report.js';

/**
 * Sends a client's request to a server, with retries. A failure of the client or of the servers gives an answer too.
 *
 * @param options - Options that have passed `checkProxyOptions`.
 * @throws InvalidArgumentError when an argument is not valid. Exceptions of the user's callbacks are passed on.
 */
export async function forward(
  balanced: BalancedFetch,
  client: ClientRequest,
  options: ProxyOptions,
  trace: Trace,
): Promise<Answer> {
  const upstream = upstreamOf(balanced);
  const key =
    (Array.isArray(options.key) ? options.key.join(', ') : (options.key as string | null)) ?? undefined;
  checkCallOptions(upstream.settings, key, options.isIdempotent);
  const { method, signal, isHandshake } = client;
  const path = forwardedPath(client.target, options.path);
  if (path === undefined) return ownAnswer(400, 'send a path without a host, dot segments, backslashes or #');
  if (!hasClearHost(client))
    return ownAnswer(400, 'send one host: a name or an address, with at most a port');
  const headers = forwardedHeaders(client, options);
  if (headers === undefined)
    return ownAnswer(400, 'two headers differ only in the punctuation of their names');
  if (hasUnknownCoding(client.headers)) return ownAnswer(501, 'send no other Transfer-Encoding than chunked');
  if (hasUnclearEncoding(client, options)) return ownAnswer(415, 'send the body without a Content-Encoding');
  const source = sourceOfBody(client, options);
  if (source === 'lost') return ownAnswer(400, `send a ${method} without a body`);
  let body: ForwardedBody | undefined;
  if (source instanceof ClientBody) {
    trace.body = source;
    body = await source.read().catch(() => undefined);
    if (body === undefined) return answerToClientsFault(signal, source);
  } else body = source;
  const upload = body !== null && Symbol.asyncIterator in body ? trace.body : undefined;
  if (upload !== undefined) headers['content-length'] = client.headers['content-length'];
  const isRepeatable = options.isIdempotent ?? safeMethods.has(method);
  const request: ForwardedRequest = {
    client,
    method,
    path,
    headers,
    body,
    upload,
    signal,
    isRepeatable,
    isHandshake,
    key,
  };
  const dispatcher = usableDispatcher(upstream.settings);
  const refusal = dispatcher === undefined ? refusalOfFetch(request) : undefined;
  if (refusal !== undefined) return refusal;
  const preparing = upstream.prepare(signal);
  if (preparing !== undefined && (await hasRejected(preparing))) return ownAnswer(503);
  try {
    signal.throwIfAborted();
    const result = await (dispatcher === undefined
      ? sendWithFetch(upstream, request, trace)
      : upstream.send(request, dispatchSender(request, upstream.settings, dispatcher, trace)));
    const { exchange } = result;
    trace.used = exchange;
    // Only if the path is the client's own is it known where the server's other paths are at the front.
    if (result.type === 'response')
      return passedOn(result.response, path === client.originalTarget ? exchange.endpoint : undefined);
    if (signal.aborted || exchange.blame?.party === 'request') return answerToClientsFault(signal, upload);
    return ownAnswer(hasTimedOut(result.error) ? 504 : 502);
  } catch (error) {
    if (signal.aborted) return answerToClientsFault(signal, upload);
    if (isSynodError(error) && error.code === 'NO_SERVER') return ownAnswer(503);
    throw error;
  }
}

function upstreamOf(balanced: BalancedFetch): Upstream {
  const upstream: Upstream | undefined = Object(balanced)[upstreamKey];
  if (upstream !== undefined) return upstream;
  throw new InvalidArgumentError(
    `upstream is ${describeValue(balanced)}: it must be a result of balancedFetch()`,
  );
}

/** Returns whether the option `body` has bytes that a body parser may or may not have decompressed. */
function hasUnclearEncoding(client: ClientRequest, { body, headers }: ProxyOptions): boolean {
  if (body === undefined || !isBinary(body)) return false;
  if (/^(identity)?$/i.test(String(client.headers['content-encoding'] ?? ''))) return false;
  return !Object.keys(headers ?? {}).some((name) => name.toLowerCase() === 'content-encoding');
}

/** @throws InvalidArgumentError when the client's body has been read, and the options have none. */
function sourceOfBody(
  client: ClientRequest,
  { body }: ProxyOptions,
): Uint8Array | ClientBody | 'lost' | null {
  if (body !== undefined) return typeof body === 'string' ? new TextEncoder().encode(body) : copyBinary(body);
  const reader = client.openBody();
  if (reader === 'used')
    throw new InvalidArgumentError(
      'the body of the request has already been read: pass it as the option body, or call the proxy before any body parser',
    );
  if (reader === 'none') return null;
  return reader === 'lost' ? reader : new ClientBody(reader, client.headers['content-length']);
}

function hasRejected(promise: Promise<unknown>): Promise<boolean> {
  return promise.then(
    () => false,
    () => true,
  );
}

/** @param server - Set if a `Location` that names this server is to be rewritten. */
function passedOn(answer: Answer, server: ServerEndpoint | undefined): Answer {
  if (answer.outcome !== undefined) return answer;
  const { status, statusText, headers, body, socket } = answer;
  // Another protocol than WebSocket could carry requests past the middleware.
  if (hasUnknownCoding(headers) || (socket !== undefined && !/^websocket$/i.test(String(headers.upgrade)))) {
    body.cancel();
    return ownAnswer(502);
  }
  const kept = withoutHopByHop(headers);
  if (socket !== undefined) Object.assign(kept, { connection: 'Upgrade', upgrade: 'websocket' });
  if (server !== undefined && typeof kept.location === 'string')
    kept.location = locationAtFront(kept.location, server);
  const disposition = kept['content-disposition'];
  // After a `Content-Length`, Node's server refuses or changes the bytes above 127 in this header.
  const ordered = disposition === undefined ? kept : { 'content-disposition': disposition, ...kept };
  return { status, statusText, headers: ordered, body, socket };
}

function answerToClientsFault(signal: AbortSignal, body: ClientBody | undefined): Answer {
  if (signal.aborted) return ownAnswer(isTimeout(signal.reason) ? 504 : 499);
  if (body?.hasTimedOut) return ownAnswer(408);
  return ownAnswer(
    400,
    body?.hasFailed ? 'the body has broken, or is shorter than its Content-Length' : undefined,
  );
}
