/** No server is blamed for what a caller did. */
import { PassThrough } from 'node:stream';
import * as undici from 'undici';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { type BalancedFetch, balancedFetch } from '../src/fetch/index.js';
import { EndpointHealth, RingHash } from '../src/index.js';
import { intercept, twoServers } from './intercepted.js';

const total = ({ balancer }: Pick<BalancedFetch, 'balancer'>, result: 'failure' | 'cancelled') =>
  balancer.status().reduce((sum, { requests }) => sum + requests[result], 0);

const checks = { path: '/health', intervalMs: 50 };

it.each([
  ['aborts of one user', 1, 'AbortError', undefined],
  ['aborts of many users, while health checks pass,', 30, 'AbortError', checks],
  ['timeouts of one user, while health checks pass,', 1, 'TimeoutError', checks],
])('the %s are no failures', async (_, users, name, healthCheck) => {
  let nowMs = 0;
  let count = 0;
  let caller = new AbortController();
  const send = vi.fn<typeof fetch>(async (url) => {
    if (String(url).endsWith('/health')) return new Response();
    nowMs += 100;
    caller.abort(new DOMException('aborted', name));
    throw caller.signal.reason;
  });
  const keyOf = () => `user ${count % users}`;
  const options = { fetch: send, strategy: new RingHash(), keyOf, healthCheck, nowMs: () => nowMs };
  const client = balancedFetch(['http://10.0.0.1'], options);
  onTestFinished(() => client.close());
  if (healthCheck) await vi.waitUntil(() => send.mock.calls.length > 1, { timeout: 60_000 });
  for (; count < 30; count++) {
    caller = new AbortController();
    await expect(client('/', { signal: caller.signal })).rejects.toThrow('abort');
  }
  expect(total(client, 'failure')).toBe(0);
});

it('a header that fetch refuses is neither a failure nor retried', async () => {
  const client = balancedFetch((await twoServers()).map(({ url }) => url));
  await expect(client('/', { headers: { expect: '100-continue' } })).rejects.toThrow();
  expect([total(client, 'failure'), total(client, 'cancelled')]).toEqual([0, 1]);
});

it.each([
  ['Deno refuses a header', 'failed to parse header value'],
  ['Deno refuses a redirect', "Fetch failed: Encountered redirect while redirect mode is set to 'error'"],
  ['Bun refuses a redirect', 'UnexpectedRedirect fetching "http://10.0.0.1/"'],
])('if %s, that is neither a failure nor retried', async (_, message) => {
  const send = () => Promise.reject(new TypeError(message));
  const client = balancedFetch(['http://10.0.0.1', 'http://10.0.0.2'], { fetch: send });
  await expect(client('/')).rejects.toThrow(message);
  expect([total(client, 'failure'), total(client, 'cancelled')]).toEqual([0, 1]);
});

it('an exception of a wrapper around fetch is no failure', async () => {
  const send = vi.fn(fetch);
  const client = balancedFetch([(await twoServers())[0].url], { fetch: send });
  await (await client('/')).text();
  send.mockRejectedValue(new Error('no token'));
  await expect(client('/')).rejects.toThrow('no token');
  expect(total(client, 'failure')).toBe(0);
});

it('a dead token service of a wrapper around fetch is no failure of a server', async () => {
  const [server, tokens] = await twoServers();
  const send: typeof fetch = async (url, init) => {
    await (await fetch(tokens.url, { headers: { connection: 'close' } })).text();
    return await fetch(url, init);
  };
  const client = balancedFetch([server.url], { fetch: send });
  await (await client('/')).text();
  await tokens.stop();
  await expect(client('/')).rejects.toThrow();
  expect(total(client, 'failure')).toBe(0);
});

describe('with the interceptor, a web stream is no failure', () => {
  it.each([
    ['request', 'stalls'],
    ['request', 'breaks'],
    ['fetch', 'stalls'],
    ['fetch', 'breaks'],
  ] as const)('if the source of %s %s', async (send, mishap) => {
    const { servers, balanced, dispatcher } = await intercept(undici, []);
    const caller = new AbortController();
    const { readable, writable } = new TransformStream();
    const source = writable.getWriter();
    void source.write(Buffer.from('first part'));
    const init = { method: 'POST', body: readable, signal: caller.signal, duplex: 'half', dispatcher };
    const sent = (send === 'fetch' ? undici.fetch : undici.request)('http://service/', init as never);
    await vi.waitUntil(() => servers.some(({ requests }) => requests.length > 0), { timeout: 60_000 });
    if (mishap === 'stalls') caller.abort(new DOMException('late', 'TimeoutError'));
    else void source.abort(Object.assign(new Error('the source is gone'), { code: 'ECONNRESET' }));
    await expect(sent).rejects.toThrow();
    await expect.poll(() => [total(balanced, 'failure'), total(balanced, 'cancelled')]).toEqual([0, 1]);
  });
});

describe.each(['balancedFetch', 'the interceptor'])('with %s, an upload is no failure', (kind) => {
  it.each(['stalls', 'breaks'])('if its source %s', async (mishap) => {
    const { servers, balanced, dispatcher } = await intercept(undici, []);
    const client = balancedFetch(servers.map(({ url }) => url));
    const caller = new AbortController();
    const body = new PassThrough();
    body.write('first part');
    const init = { method: 'POST', body, signal: caller.signal, duplex: 'half' } as const;
    const sent =
      kind === 'balancedFetch'
        ? client('/', init)
        : undici.request('http://service/', { ...init, dispatcher });
    await vi.waitUntil(() => servers.some(({ requests }) => requests.length > 0), { timeout: 60_000 });
    if (mishap === 'stalls') caller.abort(new DOMException('late', 'TimeoutError'));
    else body.destroy(Object.assign(new Error('the source is gone'), { code: 'ECONNRESET' }));
    await expect(sent).rejects.toThrow();
    const used = kind === 'balancedFetch' ? client : balanced;
    await expect.poll(() => [total(used, 'failure'), total(used, 'cancelled')]).toEqual([0, 1]);
  });
});

it('full servers are not called unhealthy', async () => {
  const health = new EndpointHealth({ inFlightMax: 1 });
  const client = balancedFetch(['http://10.0.0.1'], { health, fetch: () => new Promise(() => {}) });
  void client('/');
  await expect(client('/')).rejects.toThrow('at their limit of requests in flight');
});
