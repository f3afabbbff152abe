/** The proxy for Node's HTTP server, and for frameworks that expose its request and response. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Http2ServerRequest, Http2ServerResponse } from 'node:http2';
import { InvalidArgumentError } from '@synod/core';
import { deferred, describeValue, onAbort } from '@synod/core/toolkit';
import type { BalancedFetch } from '../balanced-fetch.js';
import { forward } from './forward.js';
import { checkProxyOptions, noOptions, type ProxyOptions } from './forwarded-request.js';
import { NodeRequest } from './node-request.js';
import { writeAnswer } from './node-response.js';
import { type ProxyReport, Trace } from './report.js';

/**
 * Forwards a request to one of the servers, and writes the response. Failures get the same statuses as with `proxy`. If
 * the response's body breaks, so does the client's connection. After `allowWebSockets`, it also passes WebSockets.
 * Informational responses, such as 103, are passed on too.
 *
 * @param upstream - A result of `balancedFetch`, with the servers and the settings.
 * @returns A report for the access log, when the response or the WebSocket has ended or broken, or the client has left.
 * @throws InvalidArgumentError when an argument is not valid, or the body has been read and the options have none.
 * Nothing has been written then.
 * @example
 * ```ts
 * import { createServer } from 'node:http';
 *
 * // Needs a server at one of these addresses.
 * const upstream = balancedFetch(['http://10.0.0.1:8080', 'http://10.0.0.2:8080'], { attemptTimeoutMs: 30_000 });
 * createServer((request, response) => proxyNode(upstream, request, response)).listen(8000);
 * ```
 */
export async function proxyNode(
  upstream: BalancedFetch,
  request: IncomingMessage | Http2ServerRequest,
  response: ServerResponse | Http2ServerResponse,
  options: ProxyOptions = noOptions,
): Promise<ProxyReport> {
  checkProxyOptions(options);
  if (typeof request?.socket?.once !== 'function' || typeof response?.writeHead !== 'function')
    throw new InvalidArgumentError(
      `request is ${describeValue(request)} and response is ${describeValue(response)}: they must be those of node:http or node:http2, such as request.raw and reply.raw in Fastify`,
    );
  // The two APIs have the same members, except where the code asks for the version of HTTP.
  return await answerClient(upstream, request as IncomingMessage, response as ServerResponse, options);
}

async function answerClient(
  upstream: BalancedFetch,
  request: IncomingMessage,
  response: ServerResponse,
  options: ProxyOptions,
): Promise<ProxyReport> {
  const client = new NodeRequest(request, response);
  const trace = new Trace();
  try {
    if (response.socket === null && !response.writableEnded) await turnOf(response, client.signal);
    const answer = await forward(upstream, client, options, trace);
    trace.answered();
    const writing = writeAnswer(answer, response, client.signal, trace);
    const outcome = typeof writing === 'string' ? writing : await writing;
    return trace.report(outcome, response.headersSent ? response.statusCode : 499);
  } finally {
    client.dropRest();
  }
}

/**
 * Waits until the responses before that of a pipelined request have ended, or the client has left. Writes that ran in
 * parallel could change their order (RFC 9112 §9.3.2).
 */
async function turnOf(response: ServerResponse, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return;
  const { promise, resolve } = deferred();
  response.once('socket', () => resolve());
  await promise.finally(onAbort(signal, () => resolve()));
}
