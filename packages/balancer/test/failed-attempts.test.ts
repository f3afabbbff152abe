/** How `status()` counts the attempts that do not succeed, and how it names their causes. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { PassThrough } from 'node:stream';
import { Agent, ProxyAgent, fetch as undiciFetch } from 'undici';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type BalancedFetchOptions, balancedFetch } from '../src/fetch/index.js';
import { balance } from '../src/fetch/undici.js';
import { EndpointHealth, RoundRobin } from '../src/index.js';
import { fakeDns } from './fake-dns.js';
import { startServers, status } from './servers.js';

const path = '/secret?token=secret';

describe.each(['balancedFetch', 'the interceptor'])('with %s', (kind) => {
  /** @param code - Code of the error with which every connection fails. */
  async function setUp(code?: string) {
    const [server = expect.unreachable()] = await startServers(1);
    onTestFinished(() => server.stop());
    const clock = { ms: 0 };
    const health = new EndpointHealth();
    const options = { health, nowMs: () => clock.ms };
    const error = Object.assign(new Error(`cannot get ${path}`), { code });
    const agent = new Agent(code === undefined ? {} : { connect: (_, done) => done(error, null) });
    onTestFinished(() => agent.destroy());
    const client =
      kind === 'balancedFetch' ? balancedFetch([server.url], options) : balance([server.url], options);
    const send = (init: object = {}) =>
      'close' in client
        ? client(path, { dispatcher: agent, ...init } as never)
        : undiciFetch(`http://service${path}`, { dispatcher: agent.compose(client), ...init });
    const get = (init?: object) => send(init).then((response) => response.text(), String);
    const state = () => ({ ...health.status()[0], ...client.balancer.status()[0] });
    return { server, clock, send, get, state };
  }

  it.each([
    ['ECONNREFUSED', 'connection refused', 1],
    ['UND_ERR_CONNECT_TIMEOUT', 'timeout', 1],
    ['ENOTFOUND', 'DNS lookup failed', 1],
    ['CERT_HAS_EXPIRED', 'certificate not accepted', 1],
    ['UNABLE_TO_VERIFY_LEAF_SIGNATURE', 'certificate not accepted', 1],
    ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'certificate not accepted', 0],
    ['EMFILE', 'error', 0],
  ])(
    '%s is a failure named "%s", of which %i count against the server',
    async (code, text, failuresInARow) => {
      const { get, state } = await setUp(code);
      await get();
      expect(state()).toMatchObject({
        requests: { failure: 1, cancelled: 0 },
        reason: `Has its full weight. Latest failure: ${text} (${code}).`,
        failuresInARow,
      });
    },
  );

  it('an answer that is not HTTP counts against the server', async () => {
    const { server, get, state } = await setUp();
    server.handler = (request) => void request.socket.end('SSH-2.0-other\r\n');
    await get();
    expect(state()).toMatchObject({ failuresInARow: 1, reason: expect.stringContaining('invalid response') });
  });

  it('an ejected server shows its latest cause, until it works again', async () => {
    const { server, get, state } = await setUp();
    server.handler = (request) => void request.socket.destroy();
    for (let sent = 0; sent < 5; sent++) await get();
    expect(state().reason).toMatch(/^Ejected.* Latest failure: connection broken/);
    server.handler = status(503);
    await get();
    expect(state().reason).toMatch(/^Ejected.* Latest failure: status 503.$/);
    server.handler = status(200);
    for (let sent = 0; sent < 5; sent++) await get();
    expect(state().reason).toBe('Has its full weight.');
  });

  it('a stream that breaks off late is a failure that does not count against the server', async () => {
    const { server, clock, send, state } = await setUp();
    let outgoing: ServerResponse | undefined;
    server.handler = (_, response) => {
      outgoing = response;
      response.write('data');
    };
    const response = await send();
    clock.ms += 60_000;
    outgoing?.destroy();
    await response.text().catch(String);
    expect(state()).toMatchObject({ requests: { failure: 1, cancelled: 0 }, failuresInARow: 0 });
  });

  it('answers of 4xx are cancelled, and only a run of them is named', async () => {
    const { server, get, state } = await setUp();
    server.handler = status(401);
    for (let sent = 0; sent < 4; sent++) await get();
    expect(state().reason).toBe('Has its full weight.');
    await get();
    expect(state()).toMatchObject({
      requests: { failure: 0, error: 0, cancelled: 5 },
      reason: 'Has its full weight. Its last 5 requests were rejected or aborted: status 401.',
    });
    server.handler = status(200);
    await get();
    expect(state().reason).toBe('Has its full weight.');
  });

  it('aborts are cancelled, and a run of them is named without their reason', async () => {
    const { server, get, state } = await setUp();
    for (let sent = 0; sent < 5; sent++) {
      const caller = new AbortController();
      server.handler = () => caller.abort(new Error(path));
      await get({ signal: caller.signal });
    }
    expect(state()).toMatchObject({
      requests: { failure: 0, cancelled: 5 },
      reason: 'Has its full weight. Its last 5 requests were rejected or aborted: aborted before an answer.',
    });
  });

  it("the caller's timeout is named", async () => {
    const { server, get, state } = await setUp();
    const caller = new AbortController();
    server.handler = () => caller.abort(new DOMException(path, 'TimeoutError'));
    await get({ signal: caller.signal });
    expect(state().reason).toBe('Has its full weight. Latest failure: timeout.');
  });
});

it('a route that fails on every server is counted and named, but costs no server its weight', async () => {
  let nowMs = 0;
  const client = balancedFetch(['http://a', 'http://b', 'http://c'], {
    strategy: new RoundRobin(),
    nowMs: () => nowMs++,
    fetch: async (url) => new Response(null, { status: String(url).endsWith(path) ? 503 : 200 }),
  });
  for (let sent = 0; sent < 60; sent++) await client(sent % 2 ? path : '/', { method: 'POST' });
  const expected = {
    requests: { success: 10, failure: 10, cancelled: 0 },
    effectiveWeight: 1,
    reason: 'Takes equal turns. Latest failure: status 503.',
  };
  expect(client.balancer.status()).toMatchObject([expected, expected, expected]);
});

const rejectWith = (error: unknown) => ({ fetch: () => Promise.reject(error) });
const hang: typeof fetch = (_, init) =>
  new Promise((_resolve, reject) => init?.signal?.addEventListener('abort', reject));

it.each<readonly [string, BalancedFetchOptions]>([
  ['timeout', { attemptTimeoutMs: 1, fetch: hang }],
  ['network error', rejectWith(new TypeError(`cannot fetch ${path}`))],
  ['network error', rejectWith({ code: path })],
  [
    'connection refused (ECONNREFUSED)',
    rejectWith({ cause: new AggregateError([{ code: 'ECONNREFUSED' }]) }),
  ],
  ['status 500', { fetch: async () => new Response(null, { status: 500, statusText: path }) }],
  ['status 204', { fetch: async () => new Response(null, { status: 204 }), isFailure: () => true }],
])("with the caller's own fetch, the cause is %s", async (cause, options) => {
  const client = balancedFetch(['http://a'], options);
  await client(path).catch(String);
  expect(client.balancer.status()[0]?.reason).toBe(`Has its full weight. Latest failure: ${cause}.`);
});

it.each([
  ['follow', 'end'],
  ['error', 'end'],
  ['follow', 'flushHeaders'],
  ['error', 'flushHeaders'],
] as const)('a redirect that fails with "%s" after %s is a failure', async (redirect, last) => {
  const [server = expect.unreachable()] = await startServers(1);
  onTestFinished(() => server.stop());
  server.handler = (_, response) => void response.writeHead(302, { location: '/loop' })[last]();
  const health = new EndpointHealth();
  const client = balancedFetch([server.url], { health });
  await expect(client(path, { redirect })).rejects.toThrow();
  expect(client.balancer.status()).toMatchObject([
    { requests: { success: 0, failure: 1 }, reason: expect.stringContaining('redirect not followed') },
  ]);
  expect(health.status()).toMatchObject([{ failuresInARow: 0 }]);
});

it('a tunnel that a proxy refuses is a failure, although undici reports an abort', async () => {
  const proxy = createServer().listen(0, '127.0.0.1');
  proxy.on('connect', (_, socket) => socket.end('HTTP/1.1 503 Service Unavailable\r\n\r\n'));
  await once(proxy, 'listening');
  const dispatcher = new ProxyAgent(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  onTestFinished(() => dispatcher.destroy().then(() => void proxy.close()));
  const client = balancedFetch(['https://127.0.0.1:4433']);
  await expect(client(path, { dispatcher } as never)).rejects.toThrow();
  expect(client.balancer.status()).toMatchObject([
    { requests: { cancelled: 0, failure: 1 }, reason: expect.stringContaining('status 503 from the proxy') },
  ]);
});

it('an upload that fails while the interceptor waits for a lookup rejects with its error', async () => {
  const [server = expect.unreachable()] = await startServers(1);
  onTestFinished(() => server.stop());
  fakeDns(() => ['127.0.0.1']);
  let nowMs = 0;
  const interceptor = balance([server.url.replace('127.0.0.1', 'api.test')], { nowMs: () => nowMs });
  const agent = new Agent();
  onTestFinished(() => agent.destroy());
  const dispatcher = agent.compose(interceptor);
  const request = { origin: 'http://service', path, method: 'PUT' };
  await dispatcher.request(request).then(({ body }) => body.text());
  nowMs += 60_000;
  const body = new PassThrough();
  const outcome = dispatcher.request({ ...request, body });
  expect(interceptor.balancer.status(), 'while it waits').toMatchObject([{ inFlight: 0 }]);
  body.destroy(new Error('no such file'));
  await expect(outcome).rejects.toThrow('no such file');
  expect(interceptor.balancer.status()).toMatchObject([{ inFlight: 0 }]);
});
