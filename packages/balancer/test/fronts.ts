/** The ways in which a request can reach balanced servers, each as a server of its own, and a client that changes nothing. */
import { once } from 'node:events';
import * as http from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import type { BalancedFetch } from '../src/fetch/index.js';
import { type ProxyOptions, proxy, proxyNode } from '../src/fetch/proxy/index.js';

/** What a client has received. */
export interface Received {
  readonly status: number;
  readonly headers: http.IncomingHttpHeaders;
  readonly body: Buffer;
  readonly isComplete: boolean;
}

/** Calls `proxy` for a front that tells its servers no origin, unless the options do. */
export function proxyWithoutOrigin(
  upstream: BalancedFetch,
  request: Request,
  options: ProxyOptions = {},
): Promise<Response> {
  const headers = { 'x-forwarded-host': null, 'x-forwarded-proto': null, ...options.headers };
  return proxy(upstream, request, { ...options, headers });
}

/** Returns the listener of a server that forwards each request with `proxyNode`, or as a `Request` with `proxy`. */
export function listenerOf(
  form: 'proxy' | 'proxyNode',
  upstream: BalancedFetch,
  options?: ProxyOptions,
): http.RequestListener {
  if (form === 'proxyNode')
    return (request, response) => void proxyNode(upstream, request, response, options);
  const serve = async (incoming: http.IncomingMessage, outgoing: http.ServerResponse) => {
    const { method = 'GET', url = '/' } = incoming;
    const left = new AbortController();
    outgoing.on('close', () => outgoing.writableFinished || left.abort());
    const request = new Request(url.startsWith('/') ? `http://${incoming.headers.host}${url}` : url, {
      method,
      headers: incoming.headers as Record<string, string>,
      body: /GET|HEAD/.test(method) ? null : Readable.toWeb(incoming),
      duplex: 'half',
      signal: left.signal,
    });
    // The signal of a `Request` follows another one only while that request has not been garbage-collected.
    outgoing.on('close', () => request);
    const origin = { 'x-forwarded-host': incoming.headers.host, 'x-forwarded-proto': 'http' };
    const { status, headers, body } = await proxy(upstream, request, {
      ...options,
      headers: { ...origin, ...options?.headers },
    });
    outgoing.writeHead(status, [...headers].flat()).write(Buffer.alloc(0));
    await pipeline(body ?? [], outgoing).catch(() => {});
  };
  return (request, response) => void serve(request, response);
}

/** Starts a server until a signal is aborted, and returns its address. */
export async function listen(listener: http.RequestListener, signal: AbortSignal): Promise<string> {
  const server = http.createServer(listener).listen({ host: '127.0.0.1', port: 0, signal });
  signal.addEventListener('abort', () => server.closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${Object(server.address()).port}`;
}

/** Sends a request, and reads its response until it ends or breaks. An array is sent as chunks. */
export async function ask(
  url: string,
  options: http.RequestOptions = {},
  body?: string | Buffer | Buffer[],
): Promise<Received> {
  const request = http.request(url, { agent: false, ...options }).on('error', () => {});
  if (Array.isArray(body)) Readable.from(body).pipe(request);
  else request.end(body);
  const [response]: http.IncomingMessage[] = await once(request, 'response');
  const { statusCode: status = 0, headers = {} } = response ?? {};
  const chunks: Buffer[] = [];
  await new Promise((resolve) => response?.on('data', (chunk) => chunks.push(chunk)).on('close', resolve));
  return { status, headers, body: Buffer.concat(chunks), isComplete: response?.complete === true };
}
