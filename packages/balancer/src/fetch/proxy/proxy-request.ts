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
 * stream fails. A `Request` does not show the client's address, so pass `X-Forwarded-For` in the option `headers`.
 *
 * @param upstream - A result of `balancedFetch`, with the servers and the settings.
 * @returns The server's response. Without one, the status is 503 if no server could take the request, 504 after a
 * timeout, 502 after another failure, 400, 415 or 501 if the request cannot be forwarded, 408 if its body pauses for a
 * minute, and 499 if the client has left.
 * @throws InvalidArgumentError when an argument is not valid, or the body has been read and the options have none.
 * @example
 * ```ts
 * declare const request: Request;
 *
 * const upstream = balancedFetch(['http://10.0.0.1:8080', 'http://10.0.0.2:8080'], { sticky: { idleMs: 600_000 } });
 * const response = await proxy(upstream, request, { key: request.headers.get('x-conversation') });
 * ```
 */
export async function proxy(
  upstream: BalancedFetch,
  request: Request,
  options: ProxyOptions = noOptions,
): Promise<Response> {
  checkProxyOptions(options);
  const client = clientOf(request);
  const answer = await forward(upstream, client, options, new Trace());
  // A `Response` cannot have such a status.
  if (answer.status <= 599) return responseOf(answer, client.method);
  answer.body.cancel();
  return responseOf(ownAnswer(502), client.method);
}

function clientOf(request: Request): ClientRequest {
  const [, protocol, host, target] = /^(\w+):\/\/([^/]*)([^#]*)/.exec(request?.url) ?? [];
  if (protocol === undefined || target === undefined)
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
    host,
    protocol,
    address: undefined,
    signal,
    isHandshake: false,
    openBody: () => openBody(request, headers),
  };
}

function openBody(
  request: Request,
  headers: ClientRequest['headers'],
): ReturnType<ClientRequest['openBody']> {
  if (request.method === 'GET' || request.method === 'HEAD')
    return Number(headers['content-length']) > 0 || 'transfer-encoding' in headers ? 'lost' : 'none';
  if (request.bodyUsed || request.body?.locked) return 'used';
  const reader = request.body?.getReader();
  return reader === undefined ? 'none' : () => reader.read();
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
