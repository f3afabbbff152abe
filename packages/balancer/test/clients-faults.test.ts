/** A client of the proxy that is slow or leaves gets no server ejected, but a broken server is still found or avoided. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:https';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { Random } from '@synod/core';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { allowWebSockets } from '../src/fetch/proxy/index.js';
import { AdaptiveRoundRobin, EndpointHealth, RoundRobin } from '../src/index.js';
import { collectGarbage } from './collect-garbage.js';
import { ask, listenerOf, proxyWithoutOrigin } from './fronts.js';
import { dial, longUpload, nextRequest, plainGet, serve, startFront } from './reporting-front.js';

function useFakeTime(): void {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
}

describe.each([{}, { fetch }])('with %o', (base) => {
  it.each([
    [{}, 5000],
    [{ attemptTimeoutMs: 100_000 }, 100_000],
  ])('and %o, departures count once a server has been silent for %i ms', async (limit, patienceMs) => {
    let nowMs = 0;
    const { a, url, nextReport, failures } = await startFront({ ...base, ...limit, nowMs: () => nowMs });
    const leaveAfter = async (waitMs: number, count = 1) => {
      const clients = [];
      while (clients.length < count) {
        clients.push(dial(url, plainGet));
        await nextRequest(a);
      }
      nowMs += waitMs;
      for (const client of clients) client.destroy();
      for (const _ of clients)
        expect(await nextReport()).toMatchObject({ outcome: 'abandoned', status: 499 });
    };
    await leaveAfter(patienceMs * 0.6, 10);
    expect(failures(), 'requests that wait together').toBe(0);
    await leaveAfter(patienceMs * 0.6);
    expect(failures(), 'a longer silence').toBe(1);
  });

  it.each(['answers others', 'gets no other request'])(
    'clients that leave long polls do not count if the server %s',
    async (meanwhile) => {
      let nowMs = 0;
      const { a, url, nextReport, failures } = await startFront({ ...base, nowMs: () => nowMs });
      const clients = [];
      while (clients.length < 10) {
        clients.push(dial(url, plainGet));
        await nextRequest(a);
      }
      nowMs += 60_000;
      if (meanwhile === 'answers others') {
        a.once('request', (_, response) => response.end());
        await Promise.all([ask(url), nextReport()]);
      }
      for (const client of clients) client.destroy();
      for (const _ of clients) await nextReport();
      expect(failures()).toBe(0);
    },
  );

  it('a server may close the connection of an upload that has stalled', async () => {
    const { a, url, nextReport, failures } = await startFront(base);
    dial(url, longUpload());
    (await nextRequest(a))[0].socket.destroy();
    expect([(await nextReport()).status, failures()]).toEqual([502, 0]);
  });

  it('a server may close the connection of an upload that is too long', async () => {
    const { a, url, nextReport, failures } = await startFront(base);
    dial(url, longUpload(2 ** 25)).write(Buffer.alloc(2 ** 24));
    (await nextRequest(a))[0].socket.resetAndDestroy();
    expect([(await nextReport()).status, failures()]).toEqual([502, 0]);
  });

  it.each([
    [10, 1],
    [2 ** 17, 0],
    [2 ** 20 + 1, 0],
  ])('a reset after %i bytes of a body counts %i times', async (bytes, count) => {
    const { a, url, failures } = await startFront(base);
    a.on('request', (request) => request.resume().on('end', () => request.socket.resetAndDestroy()));
    expect([(await ask(url, { method: 'PUT' }, Buffer.alloc(bytes))).status, failures()]).toEqual([
      502,
      count,
    ]);
  });

  it.each([
    ['headers that are too long', `HTTP/1.1 302 Found\r\nlocation: /${'x'.repeat(20_000)}\r\n\r\n`],
    ['an unrequested 100 Continue', 'HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 204 No Content\r\n\r\n'],
  ])('%s cause no retry or ejection', async (_, answer) => {
    const { a, url, nextReport, failures } = await startFront(base);
    a.on('request', ({ socket }) => socket.write(answer));
    expect([(await ask(url)).status, failures()]).toEqual([502, 0]);
    expect((await nextReport()).attempts).toHaveLength(1);
  });

  it('a server that breaks a connection after the whole request is blamed', async () => {
    const { a, url, failures } = await startFront(base);
    a.on('request', (request) => request.resume().on('end', () => request.socket.destroy()));
    expect([(await ask(url, { method: 'PUT' }, Buffer.alloc(2 ** 21))).status, failures()]).toEqual([502, 1]);
  });

  it('a server that stops reading an upload times out, and is blamed', async () => {
    const { a, url, nextReport, failures } = await startFront({ ...base, attemptTimeoutMs: 100 });
    a.on('request', () => {});
    dial(url, longUpload(2 ** 25 + 1)).write(Buffer.alloc(2 ** 25));
    expect([(await nextReport()).status, failures()]).toEqual([504, 1]);
  });

  it('the time limit does not run while an upload waits for its client', async () => {
    useFakeTime();
    const { a, url, upstream, nextReport } = await startFront({ ...base, attemptTimeoutMs: 2000 });
    const client = dial(url, longUpload());
    const [request, response] = await nextRequest(a);
    await vi.advanceTimersByTimeAsync(50_000);
    client.write(Buffer.alloc(2 ** 21 - 1));
    await text(request);
    response.end();
    expect(await nextReport()).toMatchObject({ status: 200, requestBytes: 2 ** 21 });
    expect(upstream.balancer.status()[0]?.latencyMs).toBe(0);
  });

  it.each([10, 2 ** 21])('a client that is silent for a minute within %i bytes gets 408', async (bytes) => {
    useFakeTime();
    const { a, front, url, nextReport, failures } = await startFront({ ...base, attemptTimeoutMs: 2000 });
    const received = text(dial(url, longUpload(bytes)));
    await nextRequest(bytes === 10 ? front : a);
    await nextTurn();
    await vi.advanceTimersByTimeAsync(61_000);
    expect(await nextReport()).toMatchObject({ outcome: 'abandoned', status: 408 });
    expect([(await received).slice(0, 12), failures()]).toEqual(['HTTP/1.1 408', 0]);
  });
});

it('a Host that the certificate of a server does not name causes no ejection', async () => {
  const authority = createAuthority({ name: 'test', days: 1 });
  const pair = issueCertificate(authority, { dnsNames: ['a.test'], days: 1 });
  const trusted = getCACertificates();
  setDefaultCACertificates([authority.cert]);
  onTestFinished(() => setDefaultCACertificates(trusted));
  const url = await serve(createServer(pair, (_, response) => response.end()));
  const health = new EndpointHealth();
  const upstream = balancedFetch([url.replace('http', 'https')], { health });
  const outcomeOf = async (host?: string) => [
    (await proxyWithoutOrigin(upstream, new Request('http://front/'), { headers: { host } })).status,
    health.status()[0]?.failuresInARow,
  ];
  expect(await outcomeOf('a.test')).toEqual([200, 0]);
  expect(await outcomeOf('other.test')).toEqual([502, 0]);
  expect(await outcomeOf(), "the server's own address").toEqual([502, 1]);
});

it('a server may refuse the name in Host by closing the connection', async () => {
  const server = createHttpServer().on('connection', (socket) => socket.destroy());
  const health = new EndpointHealth();
  const upstream = balancedFetch([(await serve(server)).replace('http', 'https')], { health });
  const { status } = await proxyWithoutOrigin(upstream, new Request('http://front/'), {
    headers: { host: 'other.test' },
  });
  expect([status, health.status()[0]?.failuresInARow]).toEqual([502, 0]);
});

describe('a server with failures that a client could have caused', () => {
  const resetting = () => createHttpServer(({ socket }) => socket.resetAndDestroy());
  const handshake = { headers: { connection: 'upgrade', upgrade: 'websocket' } };

  it.each([
    ['uploads', 'http', resetting, { method: 'PUT' }, Buffer.alloc(2 ** 17)],
    ['handshakes', 'http', resetting, handshake, undefined],
    ['TLS', 'https', () => createServer(), {}, undefined],
  ])('gets few requests if it alone fails at %s', async (_, scheme, create, options, body) => {
    const broken = create();
    let connections = 0;
    broken.on('connection', () => connections++);
    const working = createHttpServer((request, response) => request.resume().on('end', () => response.end()));
    const servers = [(await serve(broken)).replace('http', scheme), await serve(working)];
    const health = new EndpointHealth();
    const strategy = new AdaptiveRoundRobin({ random: new Random(1) });
    const upstream = balancedFetch(servers, { health, strategy, nowMs: () => 0 });
    const front = createHttpServer(listenerOf('proxyNode', upstream, { headers: { host: 'a.test' } }));
    allowWebSockets(front);
    const url = await serve(front);
    for (let sent = 0; sent < 60; sent++) await ask(url, options, body);
    expect(connections).toBeLessThan(15);
    expect(upstream.balancer.status()[0]?.requests.failure).toBe(connections);
    expect(health.status()[0]?.failuresInARow).toBe(0);
  });

  it('is not cleared of its other failures by them', async () => {
    const { a, url, failures } = await startFront();
    a.on('request', ({ socket }) => socket.resetAndDestroy());
    await ask(url, { method: 'PUT' }, 'short');
    await ask(url, { method: 'PUT' }, Buffer.alloc(2 ** 17));
    expect(failures()).toBe(1);
  });
});

it.each([
  ['moves', undefined, 'bbbb'],
  ['keeps', false, 'abab'],
] as const)(
  'a client whose requests a server fails %s its sessions, with ejection: %s',
  async (_, ejection, homes) => {
    const serverOf = async (id: string, statusOfWrites: number) => {
      const server = createHttpServer(({ method }, response) => {
        response.writeHead(method === 'GET' ? 200 : statusOfWrites).end(id);
      });
      return { id, url: await serve(server) };
    };
    const upstream = balancedFetch([await serverOf('a', 503), await serverOf('b', 200)], {
      health: new EndpointHealth({ ejection }),
      strategy: new RoundRobin(),
      sticky: { idleMs: 600_000 },
      nowMs: () => 0,
    });
    const send = async (method: string, key?: string) => {
      const request = new Request(`http://front/${crypto.randomUUID()}`, { method });
      return await (await proxyWithoutOrigin(upstream, request, { key })).text();
    };
    const serversOfSessions = async () => (await Array.fromAsync('1234', (key) => send('GET', key))).join('');
    if ((await send('GET')) === 'a') await send('GET');
    expect(await serversOfSessions()).toBe('abab');
    for (let count = 0; count < 12; count++) await send('POST');
    expect(await serversOfSessions()).toBe(homes);
  },
);

it('an upload that is answered early ends when its client leaves', async () => {
  const { a, front, url, nextReport } = await startFront();
  a.on('request', (_, response) => response.writeHead(413).end());
  const client = dial(url, longUpload());
  const [[request]] = await Promise.all([nextRequest(front), nextReport()]);
  client.destroy();
  await new Promise((resolve) => request.socket.once('close', resolve));
  // The proxy's wait for more of the body has a timer, which would keep the process alive.
  expect(request.destroyed).toBe(true);
});

it('a body in tiny chunks is not kept as an object for each', async () => {
  const { a, upstream } = await startFront();
  a.on('request', (request, response) => request.pipe(response));
  const chunks: WeakRef<Uint8Array>[] = [];
  let kept = 0;
  async function* bytes() {
    for (let byte = 0; byte < 100; byte++) {
      const chunk = Uint8Array.of(byte);
      chunks.push(new WeakRef(chunk));
      yield chunk;
    }
    await nextTurn();
    collectGarbage();
    kept = chunks.filter((chunk) => chunk.deref() !== undefined).length;
  }
  const init = { method: 'PUT', body: ReadableStream.from(bytes()), duplex: 'half' } as const;
  const answer = await proxyWithoutOrigin(upstream, new Request('http://front/', init));
  expect([...(await answer.bytes())]).toEqual([...chunks.keys()]);
  expect(kept).toBeLessThan(10);
});

it('proxy answers 408 too', async () => {
  useFakeTime();
  const { upstream } = await startFront();
  const init = {
    method: 'PUT',
    headers: { 'content-length': '9' },
    body: new ReadableStream(),
    duplex: 'half',
  } as const;
  const answer = proxyWithoutOrigin(upstream, new Request('http://front/', init));
  await vi.advanceTimersByTimeAsync(61_000);
  expect((await answer).status).toBe(408);
});

describe('a client that reads nothing', () => {
  it('loses its connection after a minute, which frees its server', async () => {
    useFakeTime();
    const { a, front, url, upstream, nextReport } = await startFront();
    dial(url, plainGet).pause();
    const [[, atFront], [, atServer]] = await Promise.all([nextRequest(front), nextRequest(a)]);
    atServer.write(Buffer.alloc(2 ** 25));
    const closed = once(atFront, 'close');
    while (!atFront.writableNeedDrain) await nextTurn();
    for (; !atFront.destroyed; await nextTurn()) await vi.advanceTimersByTimeAsync(10_000);
    await closed;
    expect([(await nextReport()).outcome, upstream.balancer.status()[0]?.inFlight]).toEqual(['abandoned', 0]);
  });

  it('may be dropped by its server', async () => {
    const { a, upstream, failures } = await startFront();
    const answer = proxyWithoutOrigin(upstream, new Request('http://front/'));
    const [{ socket }, response] = await nextRequest(a);
    await new Promise((resolve) => response.write(Buffer.alloc(2 ** 19), resolve));
    socket.end();
    const { body } = await answer;
    for (let turns = 0; turns < 20; turns++) await nextTurn();
    await expect(new Response(body).bytes()).rejects.toThrow();
    expect(failures()).toBe(0);
  });
});

it('in a direct call, the time limit starts again whenever the upload moves', async () => {
  useFakeTime();
  const { a, upstream, failures } = await startFront({ attemptTimeoutMs: 2000 });
  const body = new PassThrough();
  body.write('x');
  const outcome = upstream('/', { method: 'PUT', body, duplex: 'half' }).catch((error) => error.name);
  const [request] = await nextRequest(a);
  await once(request, 'data');
  for (let parts = 0; parts < 3; parts++) {
    await vi.advanceTimersByTimeAsync(1500);
    body.write('x');
    expect(await Promise.race([outcome, once(request, 'data').then(String)])).toBe('x');
  }
  await vi.advanceTimersByTimeAsync(2100);
  expect([await outcome, failures()]).toEqual(['TimeoutError', 0]);
});
