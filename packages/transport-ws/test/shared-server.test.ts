/** A transport under a path of the application's HTTP server, and behind a proxy that ends TLS. */
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import {
  createServer,
  type Server as HttpServer,
  type IncomingMessage,
  request,
  type ServerResponse,
} from 'node:http';
import { createServer as createSecureServer, request as requestSecurely } from 'node:https';
import { type AddressInfo, connect, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import tls from 'node:tls';
import { needs } from '@synod/testing/internal/processes';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { createAuthority, issueCertificate } from '../src/certificates.js';
import type { WebSocketTransportOptions } from '../src/index.js';
import { closeNodes, portOf, startNode, startPair, untilUp, urlOf } from './test-node.js';

afterEach(closeNodes);

const authority = createAuthority({ name: 'test authority', days: 1 });
const keys = issueCertificate(authority, { dnsNames: ['b'], ipAddresses: ['127.0.0.1'], days: 1 });
const peers = { a: 'ws://127.0.0.1:1' };
const onRequest = ({ url }: IncomingMessage, response: ServerResponse) => response.end(`transport ${url}`);
const application = (incoming: IncomingMessage, response: ServerResponse) =>
  void text(incoming).then((body) => response.end(`application ${incoming.url}${body}`));

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return (server.address() as AddressInfo).port;
}

function mountedAt(server: HttpServer, path: string) {
  return { listen: { server, path }, insecureAllowAnyPeer: true };
}

async function startShared(options: Partial<WebSocketTransportOptions> = {}) {
  const server = createServer(application);
  const origin = `127.0.0.1:${await listen(server)}`;
  const pair = await startPair({}, { ...mountedAt(server, '/synod'), onRequest, ...options });
  const get = async (path: string) => (await fetch(`http://${origin}${path}`)).text();
  return { server, origin, get, ...pair };
}

it('takes the requests under its path, and gives the path back when it is closed', async () => {
  const { server, origin, get, b } = await startShared();
  const seen: unknown[] = [];
  server.prependListener('request', ({ url }) => seen.push(url));
  expect(urlOf(b)).toBe(`ws://${origin}/synod`);
  expect(await get('/synod/join?x=1')).toBe('transport /join?x=1');
  expect(await get('/synod')).toBe('transport /');
  expect(await get('/synodic')).toBe('application /synodic');
  expect(seen).toEqual(['/synodic']);
  await b.transport.close();
  expect(await get('/synod/join')).toBe('application /synod/join');
  expect(server.listenerCount('upgrade')).toBe(0);
});

it('leaves other upgrades to a WebSocket server of the application, which sees no peer', async () => {
  const server = createServer();
  const port = await listen(server);
  const seen: unknown[] = [];
  new WebSocketServer({ server }).on('connection', (socket, { url }) => {
    seen.push(url);
    socket.close();
  });
  await startPair({}, mountedAt(server, '/synod'));
  for (const path of ['/chat', '/synod/clients'])
    await once(new WebSocket(`ws://127.0.0.1:${port}${path}`), 'close');
  expect(seen).toEqual(['/chat', '/synod/clients']);
});

it.each([
  ['http', () => createServer(application), request],
  ['https', () => createSecureServer(keys, application), requestSecurely],
])('an %s application without upgrades still answers a request that offers one', async (_, create, send) => {
  const server = create();
  const port = await listen(server);
  await startNode('b', mountedAt(server, '/synod'));
  const headers = { connection: 'Upgrade', upgrade: 'h2c' };
  const sent = send({ host: '127.0.0.1', port, method: 'POST', headers, ca: authority.cert, agent: false });
  const body = 'x'.repeat(200_000);
  const [response] = await once(sent.end(body), 'response');
  expect(await text(response)).toBe(`application /${body}`);
});

const smuggled = 'DELETE /users HTTP/1.1\r\nHost: a\r\n\r\n';
const offer = 'Host: a\r\nConnection: upgrade\r\nUpgrade: h2c\r\n';
const many = 'a: b\r\n'.repeat(2100);
const withLength = `Content-Length: ${smuggled.length}\r\n\r\n${smuggled}`;
const chunked = `Transfer-Encoding: chunked\r\n\r\n${smuggled.length.toString(16)}\r\n${smuggled}\r\n0\r\n\r\n`;

it.each([
  ['a body', `POST / HTTP/1.1\r\n${offer}${withLength}`],
  ['more headers than Node.js keeps', `POST / HTTP/1.1\r\n${offer}${many}${withLength}`],
  ['many headers and chunks', `POST / HTTP/1.1\r\n${offer}${many}${chunked}`],
  ['an expectation', `POST / HTTP/1.1\r\n${offer}Expect: 100-continue\r\n${withLength}`],
  ['a request before it', `GET / HTTP/1.1\r\nHost: a\r\n\r\nPOST / HTTP/1.1\r\n${offer}${withLength}`],
  ['the method CONNECT', `CONNECT a:1 HTTP/1.1\r\n${offer}\r\n`],
])(
  'the application sees the same with and without the transport: an offer to upgrade with %s',
  async (_, bytes) => {
    const seenBy = async (isShared: boolean) => {
      const seen: unknown[] = [];
      const server = createServer((incoming, response) => {
        seen.push([incoming.method, incoming.rawHeaders]);
        application(incoming, response);
      });
      server.on('connection', () => seen.push('connection'));
      server.on('connect', (_, socket) => socket.end('tunnel'));
      const port = await listen(server);
      if (isShared) await startNode('b', mountedAt(server, '/synod'));
      const answer = await text(connect(port, '127.0.0.1').end(bytes));
      return { seen, answer: answer.replace(/Date: .*/g, '') };
    };
    expect(await seenBy(true)).toEqual(await seenBy(false));
  },
);

it('shares a server that listens later with another transport, but not a path', async () => {
  const server = createServer();
  const b = await startNode('b', { ...mountedAt(server, '/b'), peers });
  const c = await startNode('c', { ...mountedAt(server, '/c/'), peers });
  await expect(startNode('d', mountedAt(server, '/b/d'))).rejects.toThrow('another transport');
  expect(b.transport.address).toBeUndefined();
  await listen(server);
  await b.transport.close();
  await untilUp(await startNode('a', { peers: { c: urlOf(c) } }), 'c');
});

it('limits unauthenticated connections under its path, and no others', async () => {
  const limits = { pendingHandshakesMax: 1, handshakeBurstPerAddress: 3, handshakesPerSecondPerAddress: 1 };
  const clock = { now: () => 0, after: () => () => {} };
  const { origin, get, b } = await startShared({ limits, clock });
  const idle = new WebSocket(urlOf(b));
  await once(idle, 'open');
  await Promise.all([once(idle, 'close'), get('/synod/join')]);
  expect((await fetch(`http://${origin}/synod/join`)).status).toBe(429);
  await expect(once(new WebSocket(urlOf(b)), 'open')).rejects.toThrow();
  expect(await get('/')).toBe('application /');
  expect(b.transport.connected()).toEqual(['a']);
});

it('refuses mutual TLS, which it could not enforce on the server of the application', async () => {
  const options = {
    listen: { server: createServer(), path: '/synod' },
    tls: { ...keys, ca: authority.cert },
  };
  await expect(startNode('b', options)).rejects.toThrow('set tls.mutual to false');
});

it('serves requests on a port of its own relative to its path', async () => {
  const { b } = await startPair({}, { listen: { port: 0, path: '/synod' }, onRequest });
  expect(await (await fetch(`http://127.0.0.1:${portOf(b)}/synod/join`)).text()).toBe('transport /join');
});

it(
  ...needs(
    'POSIX',
    'connects through a proxy that ends TLS before a Unix domain socket, if its certificate is trusted',
  ),
  async () => {
    const directory = mkdtempSync(join(tmpdir(), 'synod-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const server = createServer().listen(join(directory, 'socket'));
    onTestFinished(() => void server.close());
    const proxy = tls.createServer(keys, (front) => {
      const back = connect(join(directory, 'socket'));
      front.on('error', () => back.destroy()).pipe(back);
      back.on('error', () => front.destroy()).pipe(front);
    });
    const address = `wss://127.0.0.1:${await listen(proxy)}/synod`;
    const b = await startNode('b', { ...mountedAt(server, '/synod'), peers });
    const a = await startNode('a', { peers: { b: address } });
    await a.recorder.until(() => a.recorder.events('retrying').length > 0);
    expect(a.recorder.events('retrying')[0]?.reason).toContain('certificate');
    // Has the effect of NODE_EXTRA_CA_CERTS, which Node.js reads only when it starts.
    const original = tls.connect;
    const trusting = vi.spyOn(tls, 'connect');
    trusting.mockImplementation((options: unknown) => original({ ...Object(options), ca: authority.cert }));
    onTestFinished(() => trusting.mockRestore());
    await Promise.all([untilUp(a, 'b'), untilUp(b, 'a')]);
    expect(b.transport.stats().pendingHandshakes).toBe(0);
  },
);

it.each([
  ['100-continue', 'checkContinue'],
  ['other', 'checkExpectation'],
])(
  'takes a request with the expectation %s, and runs none that is pipelined behind it',
  async (value, event) => {
    const { server } = await startShared();
    const seen: unknown[] = [];
    for (const name of [event, 'request'])
      server.prependListener(name, ({ url }: IncomingMessage, response: ServerResponse) => {
        seen.push(url);
        response.destroy();
      });
    const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
    socket.write(
      `POST /synod/join HTTP/1.1\r\nhost: a\r\nexpect: ${value}\r\n\r\nPOST /order HTTP/1.1\r\nhost: a\r\n\r\n`,
    );
    expect(await text(socket)).toContain('transport /join');
    expect(seen).toEqual([]);
  },
);
