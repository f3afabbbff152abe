import { once } from 'node:events';
import * as http from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { gunzipSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type BalancedFetchOptions, balancedFetch } from '../src/fetch/index.js';
import { type ProxyOptions, type ProxyReport, proxy, proxyNode } from '../src/fetch/proxy/index.js';
import { EndpointHealth } from '../src/index.js';
import { ask, listen, listenerOf, proxyWithoutOrigin } from './fronts.js';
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
      'http2-settings': 's',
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
      'x-hop': 'may be that of a middleware',
    };
    const { headers } = await echoed((await start()).url, { method: 'POST', headers: sent }, 'body');
    expect(Object.keys(headers).filter((name) => name in dropped)).toEqual([]);
    expect(JSON.stringify(headers)).not.toContain('forged');
    expect(headers).toMatchObject({
      host: new URL(a.url).host,
      cookie: 'c=1',
      'x-hop': 'may be that of a middleware',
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
    const paths = [`//${other}/x`, '/a%2Fb?c=/../', '/files/.%2Fa.txt', '/a.b/..c'];
    for (const path of paths) await ask(url, { path, headers: { host: other } });
    expect([a.requests, b.requests]).toEqual([paths.map((path) => `GET /api${path}`), []]);
  });

  it.each(['http://other/x', '/../x', '/./x', '/y/%2E%2e/x', '/y/.', '/y\\x', '/x#y', '*'])(
    'refuses %s instead of resolving it after the checks of the application',
    async (path) => {
      const answers = [await ask((await start({}, { path })).url)];
      // A `Request` has resolved its URL before the application sees it.
      if (form === 'proxyNode') answers.push(await ask((await start()).url, { path }));
      for (const { status, body } of answers) expect(`${status} ${body}`).toMatch(/^400 .*send a path/);
      expect(a.requests).toEqual([]);
    },
  );

  it('adds a missing slash to the option path, and encodes it', async () => {
    await ask((await start({}, { path: 'users/é 1' })).url);
    expect(a.requests).toEqual(['GET /api/users/%C3%A9%201']);
  });

  it('lets no other spelling bring back a header that the options set or remove', async () => {
    a.handler = echo;
    const { url } = await start({}, { headers: { 'X-User': 'ada', x_role: undefined } });
    const forged = ['x_user', 'x.user', 'x-role', 'x_role', 'x_real_ip', 'transfer_encoding'];
    const sent = Object.fromEntries([...forged.map((name) => [name, 'forged']), ['api_key', 'kept']]);
    const { headers } = await echoed(url, { headers: sent });
    expect(JSON.stringify(headers)).not.toContain('forged');
    expect(headers).toMatchObject({ 'x-user': 'ada', api_key: 'kept' });
  });

  it('refuses a Host out of which a server could read another name', async () => {
    const { url } = await start();
    const statusFor = async (host: string) => (await ask(url, { headers: { host } })).status;
    // No `Request` can be made of a URL with a user.
    const unclear = ['a.example,b.example', 'a.example/b', '%61.example', 'a.example?b', 'a.example#b'];
    if (form === 'proxyNode') unclear.push('a.example:80@b.example', 'a b', ':80', 'a:b', '[::1');
    for (const host of unclear) expect(await statusFor(host), host).toBe(400);
    expect(a.requests).toEqual([]);
    for (const host of ['A-1.example.', 'my_service:8000', '127.0.0.1:1', '[::1]:80'])
      expect(await statusFor(host), host).toBe(200);
  });

  it('refuses two spellings of a header only if their values differ', async () => {
    const { url } = await start();
    expect((await ask(url, { headers: { 'x-user': 'a', x_user: 'b' } })).status).toBe(400);
    expect((await ask(url, { headers: { 'x.user': 'a', x_user: 'b' } })).status).toBe(400);
    expect((await ask(url, { headers: { 'x-user': 'a', x_user: 'a' } })).status).toBe(200);
  });

  it.each([
    ['gzip', {}, 415],
    ['gzip', { 'Content-Encoding': undefined }, 200],
    ['identity', {}, 200],
  ])('bytes that replace a body in %s, with the headers %o, get status %i', async (coding, headers, code) => {
    const { url } = await start({}, { body: Buffer.from('text'), headers });
    const sent = { method: 'PUT', headers: { 'content-encoding': coding } };
    expect((await ask(url, sent, 'old')).status).toBe(code);
  });

  it('never sends a GET without its body', async () => {
    a.handler = (_, response, body) => void response.end(body);
    const { status, body } = await ask((await start()).url, { headers: { 'content-length': 6 } }, 'filter');
    if (form === 'proxyNode' && !('fetch' in base)) expect(String(body)).toBe('filter');
    else expect([status, a.requests]).toEqual([400, []]);
  });

  it('passes zstd only if it knows that the body is still encoded', async () => {
    const encoded = zstdCompressSync('text');
    a.handler = (_, response) => void response.setHeader('content-encoding', 'zstd').end(encoded);
    const { status, body } = await ask((await start()).url);
    if ('fetch' in base) expect(status).toBe(502);
    else expect(body).toEqual(encoded);
  });

  it.each([
    ['/api/new?q#f', '/new?q#f'],
    ['/api', '/'],
    ['/api?q', '/?q'],
    ['/api//other.example', '/.//other.example'],
    ['/api/\\other.example', '/./\\other.example'],
    ['/apiary', undefined],
    ['/api/../x', undefined],
    ['@other.example/api', undefined],
  ])("turns a redirect to the server's address and %s into %s", async (rest, path) => {
    a.handler = (_, response) => void response.writeHead(302, { location: a.url + rest }).end();
    expect((await ask((await start()).url)).headers.location).toBe(path ?? a.url + rest);
  });

  it('keeps a redirect to HTTPS, and one for a path that the options have replaced', async () => {
    let location = `${a.url}/api/new`;
    a.handler = (_, response) => void response.writeHead(302, { location }).end();
    expect((await ask((await start({}, { path: '/other' })).url)).headers.location).toBe(location);
    location = location.replace('http', 'https');
    expect((await ask((await start()).url)).headers.location).toBe(location);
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
    expect((await ask(url, { method: 'POST', headers: { 'idempotency-key': '1' } }, '?')).status).toBe(502);
    expect(b.requests).toEqual([]);
    const repeating = await start({ firstByteTimeoutMs: longMs }, { isIdempotent: true });
    expect(String((await ask(repeating.url, { method: 'POST' }, '?')).body)).toBe('b');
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

  it.each([
    ['1.1', ['102', '103', '200']],
    ['1.0', ['200']],
  ])('gives a client of HTTP/%s the statuses %o', async (version, statuses) => {
    const { socket } = await start();
    a.handler = (_, response) => {
      response.writeProcessing();
      response.writeInformation(103, { link: '</a.css>; rel=preload', 'proxy-authenticate': 'hop' });
      response.end();
    };
    socket.write(`GET / HTTP/${version}\r\nhost: x\r\nconnection: close\r\n\r\n`);
    const received = await text(socket);
    expect(received.match(/(?<=HTTP\/1.1 )\d+/g)).toEqual(statuses);
    expect([received.includes('a.css'), received.includes('hop')]).toEqual([version === '1.1', false]);
  });

  it('forwards no request without the address of its client, who has reset the connection', async () => {
    const upstream = balancedFetch([a.url]);
    const { promise, resolve } = Promise.withResolvers<ProxyReport>();
    const url = await listen((request, response) => {
      // The reset arrives before Node reads from the socket again.
      socket.resetAndDestroy();
      void proxyNode(upstream, request, response).then(resolve);
    }, closing.signal);
    const socket = connect(Number(new URL(url).port), '127.0.0.1');
    socket.write('DELETE / HTTP/1.1\r\nhost: x\r\n\r\n');
    expect(await promise).toMatchObject({ outcome: 'abandoned', status: 499, attempts: [] });
  });

  it.skipIf(process.platform === 'win32')('serves a Unix socket, whose clients have no address', async () => {
    a.handler = echo;
    const socketPath = join(tmpdir(), `synod-${crypto.randomUUID()}`);
    const front = http.createServer(listenerOf('proxyNode', balancedFetch([a.url])));
    await once(front.listen({ path: socketPath, signal: closing.signal }), 'listening');
    const { headers } = await echoed('http://front/', { socketPath });
    expect([headers['x-forwarded-host'], headers['x-forwarded-for']]).toEqual(['front', undefined]);
  });

  it('ends the pipelined requests of a client that leaves', async () => {
    const { socket, upstream } = await start();
    a.handler = (_, response) => void response.write('1');
    socket.write('GET / HTTP/1.1\r\nhost: x\r\n\r\n'.repeat(2));
    await expect.poll(() => a.requests.length).toBe(1);
    socket.destroy();
    await expect.poll(() => upstream.balancer.status()[0]?.inFlight).toBe(0);
    expect(a.requests).toHaveLength(1);
  });

  it('executes pipelined writes in their order', async () => {
    const { socket } = await start();
    const executed: unknown[] = [];
    a.handler = ({ method }, response) =>
      void setTimeout(() => response.end(String(executed.push(method))), method === 'PUT' ? 50 : 0);
    socket.write(
      'PUT / HTTP/1.1\r\nhost: x\r\ncontent-length: 1\r\n\r\nxDELETE / HTTP/1.1\r\nhost: x\r\n\r\n',
    );
    await expect.poll(() => executed).toHaveLength(2);
    expect(executed).toEqual(['PUT', 'DELETE']);
  });

  it("adds the server's lists to those of a middleware, in one line each", async () => {
    const own = { vary: 'Cookie', 'cache-control': 'private', link: '<a>', 'content-type': 'text/own' };
    const sent = {
      vary: ['Accept', 'Origin'],
      'cache-control': 'max-age=9',
      link: '<a>',
      'content-type': 'text/css',
    };
    a.handler = (_, response) => void response.setHeaders(new Map(Object.entries(sent))).end();
    const upstream = balancedFetch([a.url]);
    const url = await listen((request, response) => {
      void proxyNode(upstream, request, response.setHeaders(new Headers(own)));
    }, closing.signal);
    const [response] = await once(http.get(url, { agent: false }), 'response');
    expect(response.headersDistinct).toMatchObject({
      vary: ['Cookie, Accept, Origin'],
      'cache-control': ['private, max-age=9'],
      link: ['<a>'],
      'content-type': ['text/css'],
    });
  });

  it.each(['x-user', 'X-User', 'x_user'])(
    "lets no client remove or forge a middleware's %s",
    async (name) => {
      const seen = new Set<unknown>();
      a.handler = ({ headers }, response) => {
        seen.add([headers['x-user'], headers.x_user].filter(Boolean).join());
        response.end();
      };
      const upstream = balancedFetch([a.url]);
      const url = await listen((request, response) => {
        request.headers[name] = 'checked';
        void proxyNode(upstream, request, response);
      }, closing.signal);
      for (const headers of [{}, { connection: name }, { 'x-user': 'forged' }, { x_user: 'forged' }])
        await ask(url, { headers });
      expect([...seen]).toEqual(['checked']);
    },
  );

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
  const response = await proxyWithoutOrigin(upstream, new Request('http://front/'));
  await expect.poll(() => upstream.balancer.status()[0]?.inFlight).toBe(0);
  expect((await response.arrayBuffer()).byteLength).toBe(body.length);
});

it('proxy frees the server of a client that reads nothing for a minute, but not of a slow one', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const cancel = vi.fn();
  const endless = new ReadableStream({ pull: (stream) => stream.enqueue(new Uint8Array(1024)), cancel });
  const upstream = balancedFetch([a.url], { fetch: async () => new Response(endless) });
  const reader = (await proxyWithoutOrigin(upstream, new Request('http://front/'))).body?.getReader();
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

it('proxy stops reading a body that a middleware has made longer than its Content-Length', async () => {
  let parts = 0;
  const body = new ReadableStream({
    pull: (stream) => (++parts < 20 ? stream.enqueue(mebibyte) : stream.close()),
  });
  const init = { method: 'PUT', headers: { 'content-length': '100' }, body, duplex: 'half' } as const;
  expect((await proxyWithoutOrigin(balancedFetch([a.url]), new Request('http://front/', init))).status).toBe(
    400,
  );
  expect(parts).toBeLessThan(10);
});

it.each([
  ['shorter', 'x'],
  ['missing', null],
])('proxy refuses a body that is %s, although the request has kept its Content-Length', async (_, body) => {
  const request = new Request('http://front/', { method: 'PUT', headers: { 'content-length': '100' }, body });
  const response = await proxyWithoutOrigin(balancedFetch([a.url]), request);
  expect([response.status, await response.text(), a.requests]).toEqual([
    400,
    expect.stringContaining('Content-Length'),
    [],
  ]);
});

it.each([
  [{ header: {} }, 'did you mean headers'],
  [{ key: 'k', trustsForwarded: true }, 'sticky'],
  [{ body: {} }, 'a string or bytes'],
  [{ headers: new Headers() }, 'must be an object'],
  [{ headers: { 'Content-Length': '1' } }, 'the proxy controls'],
  [{}, 'lacks x-forwarded-host and x-forwarded-proto'],
  [{ headers: { 'X-Forwarded-Host': 'shop.example' }, trustsForwarded: false }, 'lacks x-forwarded-proto,'],
  [{ headers: { 'X-Forwarded-Host': null, 'x-forwarded-proto': undefined } }, 'has already been read'],
  [{ trustsForwarded: true }, 'has already been read'],
])('proxy refuses %o for a request whose body was read', async (options, message) => {
  const request = new Request('http://front/', { method: 'POST', body: '{}' });
  await request.json();
  await expect(proxy(balancedFetch([a.url]), request, options as ProxyOptions)).rejects.toThrow(message);
});
