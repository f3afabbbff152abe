/** A front with `proxyNode` and WebSockets that keeps its reports, before two servers. All of it ends with the test. */
import { EventEmitter, on, once } from 'node:events';
import * as http from 'node:http';
import { connect, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { type BalancedFetchOptions, balancedFetch } from '../src/fetch/index.js';
import { allowWebSockets, type ProxyOptions, type ProxyReport, proxyNode } from '../src/fetch/proxy/index.js';
import { EndpointHealth } from '../src/index.js';

/** Starts a server until the end of the test, and returns its address. */
export async function serve(server: http.Server): Promise<string> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket));
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${Object(server.address()).port}`;
}

/** Creates a server with an async handler. A rejection fails the test run. */
export function asyncServer(
  handle: (...args: Parameters<http.RequestListener>) => Promise<unknown>,
): http.Server {
  return http.createServer((request, response) => void handle(request, response));
}

/** Opens a connection, and sends text on it. */
export function dial(url: string, text: string): Socket {
  const socket = connect(Number(new URL(url).port), '127.0.0.1').on('error', () => {});
  socket.write(text);
  return socket;
}

/** Starts the front. Requests go to `a` first, which has no listeners. The backup `b` answers with its name. */
export async function startFront(options: BalancedFetchOptions = {}, proxyOptions?: ProxyOptions) {
  const a = http.createServer();
  const b = http.createServer((request, response) => request.resume().on('end', () => response.end('b')));
  const servers = [
    { id: 'a', url: await serve(a) },
    { id: 'b', url: await serve(b), priority: 1 },
  ];
  const health = new EndpointHealth();
  const upstream = balancedFetch(servers, { health, ...options });
  const events = new EventEmitter();
  const reports = on(events, 'report');
  const front = http.createServer((request, response) => {
    void proxyNode(upstream, request, response, proxyOptions).then((report) => events.emit('report', report));
  });
  const closeWebSockets = allowWebSockets(front);
  return {
    a,
    b,
    upstream,
    front,
    closeWebSockets,
    url: await serve(front),
    nextReport: async (): Promise<ProxyReport> => (await reports.next()).value?.[0],
    /** Returns the number of the latest requests that count against `a`. */
    failures: () => health.status()[0]?.failuresInARow,
  };
}

/** Resolves at the next request of a server. */
export async function nextRequest(server: http.Server): Promise<[http.IncomingMessage, http.ServerResponse]> {
  const [request, response] = await once(server, 'request');
  return [request.on('error', () => {}), response];
}

/** Returns the head of a request whose body is too long to be kept, and its first byte. */
export function longUpload(bytes = 2 ** 21): string {
  return `PUT / HTTP/1.1\r\nhost: x\r\ncontent-length: ${bytes}\r\n\r\nx`;
}

/** A request without a body. */
export const plainGet = 'GET / HTTP/1.1\r\nhost: x\r\n\r\n';
