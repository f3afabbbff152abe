/** The attempts of the proxy where undici's dispatcher cannot be used: on Bun and Deno, and with the option `fetch`. */
import { type AttemptResult, discard, startAttempt } from '../attempts/attempt.js';
import type { OutgoingRequest } from '../attempts/outgoing-request.js';
import { sendableText, WatchedBody } from '../attempts/watched-body.js';
import { StreamBody } from '../bodies/stream-body.js';
import { clientPatienceMs } from '../time-limits.js';
import type { Upstream } from '../upstream.js';
import { type Answer, addHeader, type HeaderRecord, isBodiless, linesOf, ownAnswer } from './answer.js';
import type { ForwardedRequest } from './forwarded-request.js';
import type { Trace } from './report.js';

/** The content codings that `fetch` decodes although it has not asked for them. That of Deno then decodes none. */
const decodedCodings = /^((x-)?gzip|deflate|br)(\s*,\s*((x-)?gzip|deflate|br))*$/i;

/** Returns the answer to a request that `fetch` cannot send. Its error would otherwise count against each server. */
export function refusalOfFetch(request: ForwardedRequest): Answer | undefined {
  if (request.isHandshake) return ownAnswer(501, 'this proxy passes no WebSockets');
  try {
    const init = initOf(request);
    new Request('http://server.invalid', { ...init, body: init.body ? '' : null });
    return undefined;
  } catch {
    return ownAnswer(400);
  }
}

/** Sends a request with `fetch`, and retries it. */
export async function sendWithFetch(
  upstream: Upstream,
  request: ForwardedRequest,
  trace: Trace,
): Promise<AttemptResult<Answer>> {
  const { method, upload, signal, isRepeatable, key } = request;
  const init = initOf(request);
  const stream = upload && new StreamBody(init.body, false);
  const outgoing: OutgoingRequest = {
    // Node.js gives each byte of a target as one character, which `fetch` would encode as two bytes.
    path: request.path.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`),
    init,
    method,
    signal,
    isReplayable: stream === undefined,
    isRepeatable,
    key,
    client: { upload, patienceMs: clientPatienceMs(upstream.settings), forwarded: { body: request.body } },
  };
  const result = await upstream
    .send(request, {
      start: (choice) => trace.attempted(startAttempt(outgoing, choice, upstream.settings, stream, true)),
      body: () => (stream === undefined ? 'kept' : stream.isIntact ? 'unread' : 'spent'),
      discard,
    })
    .finally(() => stream?.release());
  return result.type === 'error' ? result : { ...result, response: answerOf(result.response, request) };
}

function initOf({ method, headers, body }: ForwardedRequest): RequestInit {
  return {
    method,
    // Ask for no compression, because `fetch` would undo it.
    headers: linesOf({ ...headers, 'accept-encoding': 'identity' }),
    body: body instanceof Uint8Array && body.length === 0 ? null : body,
    redirect: 'manual',
    duplex: 'half',
  } as RequestInit;
}

function answerOf(response: Response, { method, signal }: ForwardedRequest): Answer {
  const { status, statusText } = response;
  const headers: HeaderRecord = {};
  for (const [name, value] of response.headers) addHeader(headers, name, value);
  const coding =
    'Deno' in globalThis || isBodiless(method, status) ? '' : String(headers['content-encoding']);
  // Some implementations of `fetch` decode zstd and others do not, and nothing shows which has happened.
  if (/\bzstd\b/i.test(coding)) {
    discard(response);
    return ownAnswer(502);
  }
  if (decodedCodings.test(coding)) {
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
