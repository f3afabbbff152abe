/** WebSockets through `proxyNode`, after `allowWebSockets`. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { allowWebSockets, proxyNode } from '../src/fetch/proxy/index.js';
import { ask } from './fronts.js';
import { dial, nextRequest, serve, startFront } from './reporting-front.js';

const handshake = 'GET / HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n';
const switching = 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n';

function echoOn(server: Server): void {
  new WebSocketServer({ server, perMessageDeflate: true }).on('connection', (socket) =>
    socket.on('message', (data) =>
      String(data) === 'bye' ? socket.close(4001, 'asked') : socket.send(data),
    ),
  );
}

async function open(url: string, options?: object): Promise<WebSocket> {
  const socket = new WebSocket(url, ['chat'], options);
  await once(socket, 'open');
  return socket;
}

async function echoOf(socket: WebSocket, message: string | Buffer): Promise<Buffer> {
  socket.send(message);
  return (await once(socket, 'message'))[0];
}

async function nextUpgrade(server: Server): Promise<Socket> {
  return (await once(server, 'upgrade'))[1].on('error', () => {});
}

describe('a WebSocket', () => {
  it('passes messages, subprotocols, compression and close codes, and is in flight until it ends', async () => {
    const { a, url, upstream, nextReport } = await startFront();
    echoOn(a);
    const socket = await open(url);
    expect([socket.protocol, socket.extensions]).toEqual(['chat', 'permessage-deflate']);
    expect([String(await echoOf(socket, 'hello')), upstream.balancer.status()[0]?.inFlight]).toEqual([
      'hello',
      1,
    ]);
    socket.send('bye');
    expect((await once(socket, 'close')).map(String)).toEqual(['4001', 'asked']);
    expect(await nextReport()).toMatchObject({ outcome: 'complete', status: 101, server: 'a' });
    expect(upstream.balancer.status()[0]).toMatchObject({ inFlight: 0, requests: { success: 1 } });
  });

  it('passes a message that is longer than all buffers, also through HTTPS', async () => {
    const { a, upstream } = await startFront();
    echoOn(a);
    const authority = createAuthority({ name: 'test', days: 1 });
    const pair = issueCertificate(authority, { dnsNames: ['a.test'], ipAddresses: ['127.0.0.1'], days: 1 });
    const front = createHttpsServer(pair, (request, response) => void proxyNode(upstream, request, response));
    allowWebSockets(front);
    const socket = await open((await serve(front)).replace('http', 'wss'), {
      ca: authority.cert,
      perMessageDeflate: false,
    });
    const message = Buffer.from(Uint32Array.from({ length: 2 ** 21 }, (_, at) => at).buffer);
    expect((await echoOf(socket, message)).equals(message)).toBe(true);
  });

  it('may be quiet for longer than any time limit', async () => {
    const { a, url, front } = await startFront({ idleTimeoutMs: 10 });
    echoOn(a);
    front.timeout = 60_000;
    const arriving = nextRequest(front);
    const socket = await open(url);
    await sleep(50);
    expect([String(await echoOf(socket, 'here')), (await arriving)[0].socket.timeout]).toEqual(['here', 0]);
  });

  it('is closed by a cut, which is no failure', async () => {
    const { a, url, upstream, nextReport, failures } = await startFront();
    echoOn(a);
    const closed = once(await open(url), 'close');
    await upstream.drain('a', { cutAfterMs: 0 });
    expect([(await closed)[0], (await nextReport()).outcome, failures()]).toEqual([1006, 'cut', 0]);
  });

  it('breaks with the connection of either side, which is no failure', async () => {
    const { a, url, nextReport, failures } = await startFront();
    for (const outcome of ['failed', 'abandoned']) {
      const client = dial(url, handshake);
      const server = await nextUpgrade(a);
      server.write(switching);
      await once(client, 'data');
      const [breaking, other] = outcome === 'failed' ? [server, client] : [client, server];
      breaking.resetAndDestroy();
      await new Promise((resolve) => other.resume().on('end', resolve).on('close', resolve));
      expect([(await nextReport()).outcome, failures()]).toEqual([outcome, 0]);
    }
  });

  it('ends a minute after its client, if the server stays', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const { a, url, upstream, nextReport } = await startFront();
    const client = dial(url, handshake);
    const server = await nextUpgrade(a);
    server.write(switching);
    await once(client, 'data');
    client.end();
    await once(server.resume(), 'end');
    await vi.advanceTimersByTimeAsync(60_000);
    await nextReport();
    expect(upstream.balancer.status()[0]?.inFlight).toBe(0);
  });

  it.each(['client', 'server'])('ends if its %s takes nothing for a minute', async (side) => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const { a, url, upstream, nextReport, failures } = await startFront();
    const client = dial(url, handshake);
    const server = await nextUpgrade(a);
    server.write(switching);
    await once(client, 'data');
    const [reader, writer] = side === 'client' ? [client, server] : [server, client];
    reader.pause();
    writer.write(Buffer.alloc(2 ** 25));
    const reported = nextReport().then(() => true);
    while (!(await Promise.race([reported, nextTurn(false)]))) await vi.advanceTimersByTimeAsync(10_000);
    expect([upstream.balancer.status()[0]?.inFlight, failures()]).toEqual([0, 0]);
  });

  it('may be quiet for long after its client has caught up', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
    onTestFinished(() => void vi.useRealTimers());
    const { a, url } = await startFront();
    echoOn(a);
    const socket = await open(url, { perMessageDeflate: false });
    await echoOf(socket, Buffer.alloc(2 ** 23));
    await vi.advanceTimersByTimeAsync(120_000);
    expect(String(await echoOf(socket, 'here'))).toBe('here');
  });

  it('keeps its server from closing only until the result of allowWebSockets is called', async () => {
    const { a, url, front, closeWebSockets } = await startFront();
    echoOn(a);
    const socket = await open(url);
    front.close();
    closeWebSockets();
    await Promise.all([once(front, 'close'), once(socket, 'close')]);
  });
});

describe('a handshake', () => {
  it('is retried like a GET, but never hedged', async () => {
    const hedging = { waitMs: 0, answered: () => {}, tryHedge: vi.fn(() => true) };
    const { a, b, url } = await startFront({ hedging: hedging as never });
    a.on('request', (_, response) => setTimeout(() => response.writeHead(503).end(), 20));
    echoOn(b);
    expect(String(await echoOf(await open(url), 'hello'))).toBe('hello');
    expect(hedging.tryHedge).not.toHaveBeenCalled();
  });

  it('counts against a server that leaves it unanswered, but not one that refuses it by closing', async () => {
    const { a, b, url, failures } = await startFront();
    echoOn(b);
    a.on('upgrade', (_, socket) => socket.destroy());
    await open(url);
    expect(failures()).toBe(0);
    const hanging = await startFront({ attemptTimeoutMs: 100 });
    hanging.a.on('upgrade', (_, socket) => socket.on('error', () => {}));
    dial(hanging.url, handshake);
    await hanging.nextReport();
    expect(hanging.failures()).toBe(1);
  });

  it('holds back the bytes of its client until the status 101, and loses none of either side', async () => {
    const { a, url, nextReport } = await startFront();
    const client = dial(url, `${handshake}early`);
    const [, server, head] = await once(a, 'upgrade');
    await sleep(20);
    expect(head.length + server.readableLength).toBe(0);
    server.write(`${switching}greeting`);
    expect(String(await once(server, 'data'))).toBe('early');
    server.end();
    expect(await text(client)).toMatch(/^HTTP\/1.1 101 .*\r\n\r\ngreeting$/s);
    expect(await nextReport()).toMatchObject({ requestBytes: 5, responseBytes: 8 });
  });

  it('that a server refuses gets the whole answer, and carries no further request', async () => {
    const { a, url } = await startFront();
    const paths: unknown[] = [];
    a.on('request', ({ url: path }, response) => {
      paths.push(path);
      response.writeHead(403, { 'content-length': 2 ** 22 }).end('x'.repeat(2 ** 22));
    });
    const received = await text(dial(url, `${handshake}GET /admin HTTP/1.1\r\nhost: x\r\n\r\n`));
    expect([received.slice(0, 12), received.split('\r\n\r\n')[1]?.length, paths]).toEqual([
      'HTTP/1.1 403',
      2 ** 22,
      ['/'],
    ]);
  });

  it('gets 502 if a server switches to another protocol, and 501 with the option fetch', async () => {
    const { a, url } = await startFront();
    a.on('upgrade', (_, socket) => socket.on('error', () => {}).write(switching.replace('websocket', 'h2c')));
    expect(await text(dial(url, handshake))).toMatch(/^HTTP\/1.1 502/);
    expect(await text(dial((await startFront({ fetch })).url, handshake))).toMatch(/^HTTP\/1.1 501/);
  });

  it.each(['leaves', 'times out'])('ends like any request if its client %s', async (how) => {
    const front = createServer();
    if (how === 'times out') front.timeout = 20;
    allowWebSockets(front);
    const client = dial(await serve(front), handshake);
    const [request, response] = await nextRequest(front);
    if (how === 'leaves') client.end();
    await Promise.all([request, response].map((each) => new Promise((resolve) => each.on('close', resolve))));
  });

  it('without a Host is refused by Node', async () => {
    expect(await text(dial((await startFront()).url, handshake.replace('host: x\r\n', '')))).toMatch(
      /^HTTP\/1.1 400/,
    );
  });
});

it.each([
  ['GET', 'h2c', undefined],
  ['POST', 'h2c', 'body'],
  ['POST', 'websocket', 'body'],
])('a %s that offers %s is an ordinary request', async (method, upgrade, body) => {
  const { a, url } = await startFront();
  a.on('request', (request, response) => {
    void text(request).then((received) => response.end(`${request.headers.upgrade} ${received}`));
  });
  const answer = await ask(url, { method, headers: { connection: 'upgrade', upgrade } }, body);
  expect(String(answer.body)).toBe(`undefined ${body ?? ''}`);
});

it("an upgrade with a body gets 400 if another server passes it on, as Fastify's second one does", async () => {
  const { front } = await startFront();
  const second = createServer().on('upgrade', (...upgrade) => front.emit('upgrade', ...upgrade));
  const head =
    'POST / HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: h2c\r\ncontent-length: 2\r\n\r\n';
  expect(await text(dial(await serve(second), head))).toMatch(/^HTTP\/1.1 400/);
});

it('allowWebSockets refuses another listener for upgrade, and anything but a server', () => {
  expect(() => allowWebSockets(createServer().on('upgrade', () => {}))).toThrow('a server of its own');
  const server = createServer();
  allowWebSockets(server);
  expect(() => server.on('upgrade', () => {})).toThrow('a server of its own');
  expect(() => allowWebSockets((() => {}) as never)).toThrow('node:http');
});
