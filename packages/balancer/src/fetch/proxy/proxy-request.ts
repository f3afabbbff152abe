/** The proxy for servers that pass a `Request` and expect a `Response`. */
import { InvalidArgumentError } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';
import type { BalancedFetch } from '../balanced-fetch.js';
import { type Answer, isBodiless, linesOf, ownAnswer } from './answer.js';
import { clientSilenceMsMax } from './client-body.js';
import { forward } from './forward.js';
import { type ClientRequest, checkProxyOptions, noOptions, type ProxyOptions } from './forwarded-request.js';
import { Trace } from './report.js';

/**
 * Forwards a request to one of the servers, and returns the response as soon as it begins. If its body breaks later, the
 * stream fails.
 *
 * A `Request` does not show its connection, and a client can choose the scheme and host of its URL. So the option
 * `headers` must set `X-Forwarded-Host` and `X-Forwarded-Proto`, or leave them out with `null`, unless `trustsForwarded`
 * is set. `X-Forwarded-For` is not set either, unless you pass it there.
 *
 * @param upstream - A result of `balancedFetch`, with the servers and the settings.
 * @returns The server's response. Without one, the status is 503 if no server could take the request, 504 after a
 * timeout, 502 after another failure, 400, 415 or 501 if the request cannot be forwarded, 408 if its body pauses for a
 * minute, and 499 if the client has left.
 * @throws InvalidArgumentError when an argument is not valid, the options say nothing about those two headers, or the
 * body has been read and the options have none.
 * @example
 * ```ts
 * declare const request: Request;
 *
 * const upstream = balancedFetch(['http://10.0.0.1:8080', 'http://10.0.0.2:8080'], { sticky: { idleMs: 600_000 } });
 * const response = await proxy(upstream, request, {
 *   key: request.headers.get('x-conversation'),
 *   headers: { 'x-forwarded-host': 'shop.example', 'x-forwarded-proto': 'https' },
 * });
 * ```
 */
export async function proxy(
  upstream: BalancedFetch,
  request: Request,
  options: ProxyOptions = noOptions,
): Promise<Response> {
  checkProxyOptions(options);
  const client = clientOf(request);
  checkOriginIsDeclared(options);
  const answer = await forward(upstream, client, options, new Trace());
  // A `Response` cannot have such a status.
  if (answer.status <= 599) return responseOf(answer, client.method);
  answer.body.cancel();
  return responseOf(ownAnswer(502), client.method);
}

function clientOf(request: Request): ClientRequest {
  const [, target] = /^\w+:\/\/[^/]*([^#]*)/.exec(request?.url) ?? [];
  if (target === undefined)
    throw new InvalidArgumentError(
      `request is ${describeValue(request)}: it must be a Request, such as c.req.raw in Hono; for Node's request, use proxyNode`,
    );
  const { method, signal } = request;
  const headers = Object.fromEntries(request.headers);
  return {
    method,
    target,
    originalTarget: target,
    headers,
    host: undefined,
    protocol: undefined,
    address: undefined,
    signal,
    isHandshake: false,
    openBody: () => openBody(request, headers),
  };
}

/** @throws InvalidArgumentError when the options do not say which host and scheme the servers are told. */
function checkOriginIsDeclared({ headers = {}, trustsForwarded }: ProxyOptions): void {
  if (trustsForwarded) return;
  const names = Object.keys(headers).map((name) => name.toLowerCase());
  const missing = ['x-forwarded-host', 'x-forwarded-proto'].filter((name) => !names.includes(name));
  if (missing.length === 0) return;
  throw new InvalidArgumentError(
    `the option headers lacks ${missing.join(' and ')}, which proxy cannot take from a Request: pass headers such as { 'x-forwarded-host': 'shop.example', 'x-forwarded-proto': 'https' }, with null to send none, or set trustsForwarded behind a proxy of yours`,
  );
}

function openBody(
  request: Request,
  headers: ClientRequest['headers'],
): ReturnType<ClientRequest['openBody']> {
  if (request.method === 'GET' || request.method === 'HEAD')
    return Number(headers['content-length']) > 0 || 'transfer-encoding' in headers ? 'lost' : 'none';
  if (request.bodyUsed || request.body?.locked) return 'used';
  const reader = request.body?.getReader();
  if (reader !== undefined) return () => reader.read();
  // A copy of a request that has kept its length, but not its body, has ended early.
  return Number(headers['content-length']) > 0 ? async () => ({}) : 'none';
}

function responseOf({ status, statusText, headers, body }: Answer, method: string): Response {
  // A `Response` cannot have a body with the status 205.
  if (status === 205) {
    headers['content-length'] = '0';
    body.cancel();
  }
  body.limitUnread(clientSilenceMsMax);
  const content = status === 205 || isBodiless(method, status) ? null : (body.whole() ?? body.toStream());
  // Hono would tell Node the length in advance, which then refuses the bytes above 127 in `Content-Disposition`.
  if (content instanceof Uint8Array) headers['content-length'] ??= String(content.length);
  const lines = Object.values(headers).some(Array.isArray)
    ? linesOf(headers)
    : (headers as Record<string, string>);
  return new Response(content, { status, statusText, headers: lines });
}
