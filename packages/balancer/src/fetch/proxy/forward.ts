/** The part that both forms of the proxy share: from the request of a client to the answer for it. */
import { InvalidArgumentError, isSynodError } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';
import { isRepeatable } from '../attempts/repeating.js';
import type { BalancedFetch } from '../balanced-fetch.js';
import { hasTimedOut, isCallersMistake, isTimeout } from '../blame/causes.js';
import { checkCallOptions } from '../settings.js';
import { type Upstream, upstreamKey } from '../upstream.js';
import { type Answer, ownAnswer } from './answer.js';
import { dispatchSender, usableDispatcher } from './dispatched-attempt.js';
import { sendWithFetch } from './fetched-attempt.js';
import {
  type ClientRequest,
  type ForwardedRequest,
  forwardedBody,
  forwardedHeaders,
  forwardedPath,
  type ProxyOptions,
} from './forwarded-request.js';
import { hasUnknownCoding, withoutHopByHop } from './hop-by-hop.js';

/** A client that stops reading must not hold its server's place, and so a drain, for ever. nginx waits as long. */
const unreadMsMax = 60_000;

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
): Promise<Answer> {
  const upstream = upstreamOf(balanced);
  const key = Array.isArray(options.key)
    ? options.key.join(', ')
    : (options.key as string | null | undefined);
  checkCallOptions(upstream.settings, key, options.isIdempotent);
  const { method, signal } = client;
  const path = forwardedPath(options.path ?? client.target);
  if (path === undefined) return ownAnswer(400);
  if (hasUnknownCoding(client.headers)) return ownAnswer(501);
  const headers = forwardedHeaders(client, options);
  const reading = forwardedBody(client, options);
  const body = reading !== null && 'then' in reading ? await reading.catch(() => undefined) : reading;
  if (body === undefined) return signal.aborted ? answerToAbort(signal) : ownAnswer(400);
  if (body !== null && Symbol.asyncIterator in body)
    headers['content-length'] = client.headers['content-length'];
  const preparing = upstream.prepare(signal);
  if (
    preparing !== undefined &&
    (await preparing.then(
      () => false,
      () => true,
    ))
  )
    return ownAnswer(503);
  const repeatable = options.isIdempotent ?? isRepeatable(method, (name) => headers[name]?.toString());
  const request: ForwardedRequest = {
    method,
    path,
    headers,
    body,
    signal,
    isRepeatable: repeatable,
    key: key ?? undefined,
  };
  try {
    signal.throwIfAborted();
    const dispatcher = usableDispatcher(upstream.settings);
    const result = await (dispatcher === undefined
      ? sendWithFetch(upstream, request)
      : upstream.send(request, dispatchSender(request, upstream.settings, dispatcher)));
    if (result.type === 'response') return passedOn(result.response);
    if (signal.aborted) return answerToAbort(signal);
    return ownAnswer(hasTimedOut(result.error) ? 504 : isCallersMistake(result.error) ? 400 : 502);
  } catch (error) {
    if (signal.aborted) return answerToAbort(signal);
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

function passedOn({ status, statusText, headers, body }: Answer): Answer {
  if (hasUnknownCoding(headers)) {
    body.cancel();
    return ownAnswer(502);
  }
  body.limitUnread(unreadMsMax);
  const kept = withoutHopByHop(headers);
  const disposition = kept['content-disposition'];
  // After a `Content-Length`, Node's server refuses or changes the bytes above 127 in this header.
  const ordered = disposition === undefined ? kept : { 'content-disposition': disposition, ...kept };
  return { status, statusText, headers: ordered, body };
}

function answerToAbort({ reason }: AbortSignal): Answer {
  return ownAnswer(isTimeout(reason) ? 504 : 499);
}
