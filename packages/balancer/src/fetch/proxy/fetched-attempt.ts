/** The attempts of the proxy where undici's dispatcher cannot be used: on Bun and Deno, and with the option `fetch`. */
import { type AttemptResult, discard, startAttempt } from '../attempts/attempt.js';
import type { OutgoingRequest } from '../attempts/outgoing-request.js';
import { StreamBody } from '../bodies/stream-body.js';
import { sendableText, WatchedBody } from '../bodies/watched-body.js';
import type { Upstream } from '../upstream.js';
import { type Answer, addHeader, type HeaderRecord, isBodiless, linesOf } from './answer.js';
import type { ForwardedRequest } from './forwarded-request.js';

/** The content codings that `fetch` decodes although it has not asked for them. That of Deno then decodes none. */
const decodedCodings = /^((x-)?gzip|deflate|br)(\s*,\s*((x-)?gzip|deflate|br))*$/i;

/** Sends a request with `fetch`, and retries it. */
export async function sendWithFetch(
  upstream: Upstream,
  request: ForwardedRequest,
): Promise<AttemptResult<Answer>> {
  const { method, path, body, signal, isRepeatable, key } = request;
  const isStream = body !== null && Symbol.asyncIterator in body;
  const init = {
    method,
    // Ask for no compression, because `fetch` would undo it.
    headers: linesOf({ ...request.headers, 'accept-encoding': 'identity' }),
    body: isStream || body?.length ? body : null,
    redirect: 'manual',
    duplex: 'half',
  } as RequestInit;
  try {
    // What `fetch` refuses, such as a GET with a body, would otherwise count against each server.
    new Request('http://server.invalid', { ...init, body: init.body ? '' : null });
  } catch (cause) {
    const error = Object.assign(new TypeError('fetch refuses the request', { cause }), {
      code: 'INVALID_ARGUMENT',
    });
    return { type: 'error', error, isServerFault: false, wasNeverSent: false };
  }
  const stream = isStream ? new StreamBody(init.body, false) : undefined;
  const outgoing: OutgoingRequest = {
    path,
    init,
    method,
    signal,
    isReplayable: !isStream,
    isRepeatable,
    key,
  };
  const result = await upstream
    .send(request, {
      start: (choice) => startAttempt(outgoing, choice, upstream.settings, stream, true),
      body: () => (stream === undefined ? 'kept' : stream.isIntact ? 'unread' : 'spent'),
      discard,
    })
    .finally(() => stream?.release());
  return result.type === 'error' ? result : { ...result, response: answerOf(result.response, request) };
}

function answerOf(response: Response, { method, signal }: ForwardedRequest): Answer {
  const { status, statusText } = response;
  const headers: HeaderRecord = {};
  for (const [name, value] of response.headers) addHeader(headers, name, value);
  const isDecoded = !('Deno' in globalThis) && decodedCodings.test(String(headers['content-encoding']));
  if (isDecoded && !isBodiless(method, status)) {
    delete headers['content-encoding'];
    delete headers['content-length'];
    // A strong ETag stands for the encoded bytes.
    if (String(headers.etag).startsWith('"')) headers.etag = `W/${headers.etag}`;
  }
  return {
    status,
    statusText: sendableText(statusText),
    headers,
    body: new WatchedBody(response, { signal }).buffer,
  };
}
