import { once } from 'node:events';
import * as http from 'node:http';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type BalancedFetchOptions, balancedFetch } from '../src/fetch/index.js';
import { type ProxyOptions, proxy, proxyNode } from '../src/fetch/proxy/index.js';
import { EndpointHealth } from '../src/index.js';
import { ask, listen, listenerOf } from './fronts.js';
import { type RequestHandler, startServers, status, type TestServer } from './servers.js';

let a: TestServer;
let b: TestServer;
let closing: AbortController;
beforeEach(async () => {
  [a, b] = (await startServers(2)) as [TestServer, TestServer];
  closing = new AbortController();
});
afterEach(async () => {
  closing.abort();
  await Promise.all([a.stop(), b.stop()]);
});

const echo: RequestHandler = ({ url, headers }, response, body) =>
  void response.end(JSON.stringify({ url, headers, bytes: body.length }));
const echoed = async (...args: Parameters<typeof ask>) => JSON.parse(String((await ask(...args)).body));
const longMs = 60_000;
const mebibyte = Buffer.alloc(2 ** 20, 'x');

describe.each([
  ['proxyNode', {}],
  ['proxy', {}],
  ['proxyNode', { fetch }],
] as const)('%s with %o', (form, base) => {
  /** Requests go to `a` first. */
  async function start(options: BalancedFetchOptions = {}, proxyOptions?: ProxyOptions) {
    const servers = [{ url: `${a.url}/api` }, { url: b.url, priority: 1 }];
    const upstream = balancedFetch(servers, { ...base, ...options });
    const inFlight = () => upstream.balancer.status()[0]?.inFlight;
    return {
      upstream,
      inFlight,
      url: await listen(listenerOf(form, upstream, proxyOptions), closing.signal),
    };
  }

  it('removes hop-by-hop headers and Expect, and replaces forwarded headers', async () => {
    a.handler = echo;
    const dropped = {
      'x-hop': '1',
      te: 'trailers',
      'proxy-authorization': 'p',
      expect: '100-continue',
      proxy: 'p',
    };
    const forged = {
      forwarded: 'forged',
      'x-real-ip': 'forged',
      x_forwarded_for: 'forged',
      'x-forwarded-for': 'forged',
    };
    const sent = {
      ...dropped,
      ...forged,
      connection: 'X-Hop, x-forwarded-host',
      host: 'front',
      cookie: 'c=1',
    };
    const { headers } = await echoed((await start()).url, { method: 'POST', headers: sent }, 'body');
    expect(Object.keys(headers).filter((name) => name in dropped)).toEqual([]);
    expect(JSON.stringify(headers)).not.toContain('forged');
    expect(headers).toMatchObject({
      host: new URL(a.url).host,
      cookie: 'c=1',
      'x-forwarded-host': 'front',
      'x-forwarded-proto': 'http',
    });
  });

  it('applies its options', async () => {
    a.handler = echo;
    const options = {
      path: '/new?q',
      body: 'é',
      headers: { 'X-User': 'u', cookie: undefined },
      trustsForwarded: true,
    };
    const headers = {
      'x-user': 'forged',
      cookie: 'c',
      'x-forwarded-for': 'first',
      'content-encoding': 'gzip',
    };
    const seen = await echoed((await start({}, options)).url, { method: 'PUT', headers }, 'old body');
    const chain = form === 'proxy' ? 'first' : 'first, 127.0.0.1';
    expect(seen).toMatchObject({
      url: '/api/new?q',
      headers: { 'x-user': 'u', 'content-length': '2', 'x-forwarded-for': chain },
    });
    expect([seen.headers.cookie, seen.headers['content-encoding']]).toEqual([undefined, undefined]);
  });

  it("lets no target choose another host, or leave the server's path", async () => {
    const { url } = await start();
    const other = new URL(b.url).host;
    for (const path of [`${b.url}/x`, `//${other}/x`, '/../x', '/y/%2E%2e/../x', '/..\\x', '/a%2Fb?c=/../'])
      await ask(url, { path, headers: { host: other } });
    const paths = ['/x', `//${other}/x`, '/x', '/x', '/x', '/a%2Fb?c=/../'];
    expect([a.requests, b.requests]).toEqual([paths.map((path) => `GET /api${path}`), []]);
  });

  it('refuses a path that leaves the base path on servers that decode it first', async () => {
    const { url } = await start();
    for (const path of ['/..%2fx', '/y%2F%2e%2E%2F..', '/..%5Cx', '/..;/x', '/y/../..;a/x'])
      expect([path, (await ask(url, { path })).status]).toEqual([path, 400]);
    await ask(url, { path: '/..a/b..%2f...?c=/..%2f' });
    expect(a.requests).toEqual(['GET /api/..a/b..%2f...?c=/..%2f']);
  });

  it('keeps the bytes of a file name that follows Content-Length', async () => {
    const disposition = 'attachment; filename="é€"';
    a.handler = ({ socket }) =>
      void socket.end(`HTTP/1.1 200 OK\r\ncontent-length: 1\r\ncontent-disposition: ${disposition}\r\n\r\n1`);
    const { status, headers } = await ask((await start()).url);
    expect([status, headers['content-disposition']]).toEqual([
      200,
      Buffer.from(disposition).toString('latin1'),
    ]);
  });

  it("breaks the client's connection if a body without a length or chunks ends with a reset", async () => {
    let reset = () => {};
    a.handler = ({ socket }) => {
      socket.write('HTTP/1.1 200 OK\r\n\r\ntoken');
      reset = () => void socket.resetAndDestroy();
    };
    const [response] = await once(http.get((await start()).url, { agent: false }), 'response');
    reset();
    await expect(buffer(response)).rejects.toThrow('aborted');
  });

  it('keeps redirects and cookies, and sends a body that matches its encoding', async () => {
    const sent = {
      location: b.url,
      'set-cookie': ['a=1', 'b=2'],
      'content-encoding': 'gzip',
      connection: 'x-hop',
      'x-hop': '1',
    };
    a.handler = (_, response) => void response.writeHead(302, sent).end(gzipSync('text'));
    const { status, headers, body } = await ask((await start()).url);
    expect([status, headers.location, headers['set-cookie'], headers['x-hop']]).toEqual([
      302,
      b.url,
      ['a=1', 'b=2'],
      undefined,
    ]);
    expect(headers['content-encoding']).toBe('fetch' in base ? undefined : 'gzip');
    expect(String('fetch' in base ? body : gunzipSync(body))).toBe('text');
  });

  it('repeats an idempotent body of up to 1 MiB, and a longer one only if nothing was sent', async () => {
    a.handler = status(503);
    b.handler = echo;
    const { url } = await start({}, { isIdempotent: true });
    const post = { method: 'POST' };
    expect(await echoed(url, post, [mebibyte])).toMatchObject({ bytes: 2 ** 20 });
    expect((await ask(url, post, [mebibyte, mebibyte])).status).toBe(503);
    await a.stop();
    expect(await echoed((await start()).url, post, [mebibyte, mebibyte])).toMatchObject({ bytes: 2 ** 21 });
    expect(await echoed((await start()).url, post, Buffer.concat([mebibyte, mebibyte]))).toMatchObject({
      bytes: 2 ** 21,
    });
  });

  it('replaces a server that dies before its first byte only if that is safe', async () => {
    a.handler = (_, response) => void response.write('', () => response.destroy());
    const { url } = await start({ firstByteTimeoutMs: longMs });
    expect((await ask(url, { method: 'POST' }, '?')).status).toBe(502);
    expect(String((await ask(url, { method: 'POST', headers: { 'idempotency-key': '1' } }, '?')).body)).toBe(
      'b',
    );
  });

  it('answers 504 after a timeout, and 503 without a server', async () => {
    a.handler = (_, response) => response.flushHeaders();
    const { url, upstream } = await start({ firstByteTimeoutMs: 20, retriesMax: 0 });
    expect((await ask(url)).status).toBe(504);
    upstream.update([]);
    expect((await ask(url)).status).toBe(503);
  });

  it.each(['breaks', 'closes', 'hangs'])("breaks the client's connection if a body %s", async (fault) => {
    a.handler = (_, response) => {
      if (fault === 'closes') response.setHeader('connection', 'close');
      response.write('token', () => fault === 'hangs' || response.socket?.end());
    };
    const { url, inFlight } = await start({ idleTimeoutMs: 100 });
    // A server may break the connection before it has sent the headers.
    expect(
      await ask(url).then(
        ({ isComplete }) => isComplete,
        () => false,
      ),
    ).toBe(false);
    expect(inFlight()).toBe(0);
  });

  it('passes on a body that is longer than its buffers', async () => {
    const body = Buffer.from(Uint32Array.from({ length: 2 ** 20 }, (_, at) => at).buffer);
    a.handler = (_, response) => void response.end(body);
    expect((await ask((await start()).url)).body.equals(body)).toBe(true);
  });

  it.each(['before the headers', 'in the body'])(
    'passes on an abort %s, and blames no server',
    async (when) => {
      const health = new EndpointHealth();
      const { url, inFlight } = await start({ health });
      const request = http.get(url, { agent: false }).on('error', () => {});
      const response = await new Promise<http.ServerResponse>((resolve) => {
        a.handler = (_, open) => resolve(open);
      });
      if (when === 'in the body' && response.write('1')) await once(request, 'response');
      request.destroy();
      await once(response, 'close');
      expect([inFlight(), health.status()[0]?.failuresInARow, b.requests]).toEqual([0, 0, []]);
    },
  );
});

describe('proxyNode', () => {
  async function start(url = a.url) {
    const upstream = balancedFetch([url]);
    const front = await listen(listenerOf('proxyNode', upstream), closing.signal);
    return { upstream, front, socket: connect(Number(new URL(front).port), '127.0.0.1') };
  }

  it('resets the connection of an HTTP/1.0 client if the body breaks', async () => {
    const { socket } = await start();
    a.handler = (_, response) => {
      response.write('token');
      socket.on('data', (text) => String(text).includes('token') && response.destroy());
    };
    socket.write('GET / HTTP/1.0\r\n\r\n');
    await expect(once(socket, 'end')).rejects.toThrow('ECONNRESET');
  });

  it('ends the pipelined requests of a client that leaves', async () => {
    const { socket, upstream } = await start();
    a.handler = (_, response) => void response.write('1');
    socket.write('GET / HTTP/1.1\r\nhost: x\r\n\r\n'.repeat(2));
    await expect.poll(() => a.requests.length).toBe(2);
    socket.destroy();
    await expect.poll(() => upstream.balancer.status()[0]?.inFlight).toBe(0);
  });

  it('keeps a connection usable after an upload that no server has read', async () => {
    const { socket, upstream } = await start();
    upstream.update([]);
    let received = '';
    socket.on('data', (text) => (received += text));
    socket.write(
      `POST / HTTP/1.1\r\nhost: x\r\ntransfer-encoding: chunked\r\n\r\n400000\r\n${'x'.repeat(2 ** 22)}\r\n0\r\n\r\n`,
    );
    socket.write('OPTIONS * HTTP/1.1\r\nhost: x\r\n\r\n');
    await expect
      .poll(() => received.match(/(?<=HTTP\/1.1 )\d+/g), { timeout: longMs })
      .toEqual(['503', '400']);
  });

  it('keeps what a middleware has changed', async () => {
    a.handler = ({ headers }, response) =>
      void response.setHeader('set-cookie', 'b=2').end(headers['x-user']);
    const upstream = balancedFetch([a.url]);
    const url = await listen((request, response) => {
      request.headers['x-user'] = 'checked';
      void proxyNode(upstream, request, response.setHeader('set-cookie', 'a=1'));
    }, closing.signal);
    const { headers, body } = await ask(url, { headers: { 'x-user': 'forged' } });
    expect([headers['set-cookie'], String(body)]).toEqual([['a=1', 'b=2'], 'checked']);
  });
});

it('proxy keeps a whole body for a slow client if the server closes its idle connection', async () => {
  // The last byte fills the proxy's buffer.
  const body = Buffer.alloc(256 * 1024);
  a.handler = ({ socket }, response) => void response.end(body, () => socket.end());
  const upstream = balancedFetch([a.url]);
  const response = await proxy(upstream, new Request('http://front/'));
  await expect.poll(() => upstream.balancer.status()[0]?.inFlight).toBe(0);
  expect((await response.arrayBuffer()).byteLength).toBe(body.length);
});

it('proxy frees the server of a client that reads nothing for a minute, but not of a slow one', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const cancel = vi.fn();
  const endless = new ReadableStream({ pull: (stream) => stream.enqueue(new Uint8Array(1024)), cancel });
  const upstream = balancedFetch([a.url], { fetch: async () => new Response(endless) });
  const reader = (await proxy(upstream, new Request('http://front/'))).body?.getReader();
  for (let reads = 0; reads < 3; reads++) {
    await vi.advanceTimersByTimeAsync(59_000);
    await reader?.read();
  }
  expect(cancel).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(61_000);
  expect(cancel).toHaveBeenCalled();
  expect(upstream.balancer.status()[0]?.inFlight).toBe(0);
  await expect(reader?.read()).rejects.toThrow('read nothing');
});

it.each([
  [{ header: {} }, 'did you mean headers'],
  [{ key: 'k' }, 'sticky'],
  [{ body: {} }, 'a string or bytes'],
  [{ headers: new Headers() }, 'must be an object'],
  [{ headers: { 'Content-Length': '1' } }, 'the proxy controls'],
  [{}, 'has already been read'],
])('proxy refuses %o for a request whose body was read', async (options, message) => {
  const request = new Request('http://front/', { method: 'POST', body: '{}' });
  await request.json();
  await expect(proxy(balancedFetch([a.url]), request, options as ProxyOptions)).rejects.toThrow(message);
});
