/** The time limits of bodies, the queue, keys and drains of `balancedFetch`. */
import type { ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { type BalancedFetchOptions, balancedFetch } from '../src/fetch/index.js';
import { EndpointHealth, RingHash } from '../src/index.js';
import { collectUntil } from './collect-garbage.js';
import { type RequestHandler, startServers, type TestServer } from './servers.js';

let a: TestServer;
let b: TestServer;
beforeEach(async () => {
  [a, b] = (await startServers(2)) as [TestServer, TestServer];
});
afterEach(() => Promise.all([a.stop(), b.stop()]));

/** Requests go to `a` first. */
function clientOf(options: BalancedFetchOptions) {
  return balancedFetch(
    [
      { id: 'a', url: a.url },
      { id: 'b', url: b.url, priority: 1 },
    ],
    options,
  );
}

const hangs: RequestHandler = (_, response) => response.flushHeaders();
const dies: RequestHandler = (_, response) => void response.write('', () => response.destroy());
const unobserved: typeof fetch = (url, init) => fetch(url, { ...init, dispatcher: undefined } as object);
const longMs = 60_000;

describe.each([{}, { fetch: unobserved }])('with %o', (base) => {
  it.each([
    [dies, longMs],
    [hangs, 500],
  ])('a server that fails before its first byte is replaced: %o', async (handler, firstByteTimeoutMs) => {
    a.handler = handler;
    const client = clientOf({ ...base, firstByteTimeoutMs });
    const response = await client('/x', { method: 'POST', body: '?', isIdempotent: true });
    expect([response.clone().url, await response.text()]).toEqual([`${b.url}/x`, 'b']);
    expect(client.balancer.status()[0]).toMatchObject({ inFlight: 0, requests: { failure: 1 } });
  });

  it.each([{ method: 'POST' }, { isIdempotent: false }])(
    '%o is not repeated after the headers',
    async (init) => {
      a.handler = dies;
      await expect(clientOf({ ...base, firstByteTimeoutMs: longMs })('/', init)).rejects.toThrow();
      expect(b.requests).toEqual([]);
    },
  );

  it('an empty body is an answer', async () => {
    a.handler = (_, response) => void response.end();
    const client = clientOf({ ...base, firstByteTimeoutMs: longMs });
    expect(await (await client('/')).text()).toBe('');
    expect(client.balancer.status()[0]).toMatchObject({ inFlight: 0, requests: { success: 1 } });
  });

  it('a stream that hangs fails, and counts against its server however old it is', async () => {
    let nowMs = 0;
    a.handler = (_, response) => void response.write('token');
    const health = new EndpointHealth();
    const client = clientOf({ ...base, idleTimeoutMs: 30, health, nowMs: () => nowMs });
    const response = await client('/');
    nowMs = longMs;
    await expect(response.text()).rejects.toMatchObject({ name: 'TimeoutError' });
    expect(health.status()[0]?.failuresInARow).toBe(1);
    expect(client.balancer.status()[0]?.inFlight).toBe(0);
  });

  it('the idle time does not run while the reader is busy', async () => {
    let open: ServerResponse | undefined;
    a.handler = (_, response) => {
      open = response;
      response.write('1');
    };
    const client = clientOf({ ...base, firstByteTimeoutMs: longMs, idleTimeoutMs: 10 });
    const reader = (await client('/')).body?.getReader();
    await reader?.read();
    await sleep(50);
    open?.end();
    await expect.poll(() => client.balancer.status()[0]?.inFlight).toBe(0);
    expect(await reader?.read()).toMatchObject({ done: true });
  });

  it.each(['abort', 'cancel', 'drop'])('a caller can %s a watched body', async (how) => {
    a.handler = (_, response) => void response.write('1');
    const client = clientOf({ ...base, firstByteTimeoutMs: longMs });
    const stop = new AbortController();
    await client('/', { signal: stop.signal }).then(async (response) => {
      if (how === 'cancel') await response.body?.cancel();
      if (how !== 'abort') return;
      stop.abort(new Error('stop'));
      await expect(response.text()).rejects.toThrow();
    });
    expect(await collectUntil(() => client.balancer.status()[0]?.inFlight === 0)).toBe(true);
  });
});

it('a chunked body with Connection: close is complete only with its last chunk', async () => {
  const client = clientOf({});
  a.handler = (_, response) =>
    void response.setHeader('connection', 'close').write('1', () => response.socket?.end());
  await expect(client('/').then((response) => response.text())).rejects.toThrow();
  a.handler = (_, response) =>
    void response.setHeader('connection', 'close').write('1', () => response.end());
  expect(await (await client('/')).text()).toBe('1');
});

describe('the queue', () => {
  function setUp(queue: BalancedFetchOptions['queue']) {
    const open: ServerResponse[] = [];
    a.handler = (_, response) => {
      open.push(response);
      response.write('a');
    };
    return {
      open,
      client: balancedFetch([a.url], { health: new EndpointHealth({ inFlightMax: 1 }), queue }),
    };
  }

  it('passes requests on in order, is bounded, and is left at an abort', async () => {
    const { open, client } = setUp({ waitMs: longMs, lengthMax: 3 });
    await client('/0');
    const stop = new AbortController();
    const [first, aborted, last] = [client('/1'), client('/2', { signal: stop.signal }), client('/3')];
    await expect(client('/4')).rejects.toMatchObject({ code: 'NO_SERVER', isBusy: true, message: /full/ });
    stop.abort(new Error('stop'));
    await expect(aborted).rejects.toThrow('stop');
    for (const next of [first, last]) {
      open.shift()?.end();
      await next;
    }
    expect(a.requests).toEqual(['GET /0', 'GET /1', 'GET /3']);
  });

  it('refuses a request after waitMs', async () => {
    const { client } = setUp({ waitMs: 5 });
    const response = await client('/');
    await expect(client('/')).rejects.toMatchObject({ isBusy: true, effect: 'none' });
    await response.body?.cancel();
  });

  it('uses a server that an update adds', async () => {
    const { client } = setUp({ waitMs: longMs });
    const response = await client('/');
    const waiting = client('/');
    client.update([a.url, b.url]);
    expect(await (await waiting).text()).toBe('b');
    await response.body?.cancel();
  });
});

it('key overrides keyOf', async () => {
  const client = balancedFetch([a.url, b.url], { strategy: new RingHash(), keyOf: () => 'same' });
  const names = new Set<string>();
  for (let key = 0; key < 40; key++) names.add(await (await client('/', { key: `${key}` })).text());
  expect(names.size).toBe(2);
});

it('a drain keeps a session, and resolves when its key and its stream have ended', async () => {
  let nowMs = 0;
  let stream: ServerResponse | undefined;
  a.handler = (_, response) => {
    stream = response;
    response.write('a');
  };
  const client = clientOf({ sticky: { idleMs: longMs }, nowMs: () => nowMs });
  await (await client('/', { key: 'old' })).body?.cancel();
  const drained = client.drain('a', { keepStickyMs: 1000 });
  const response = await client('/', { key: 'old' });
  expect(await (await client('/', { key: 'new' })).text()).toBe('b');
  nowMs = 1000;
  expect(await (await client('/', { key: 'old' })).text()).toBe('b');
  expect(await Promise.race([drained, 'pending'])).toBe('pending');
  stream?.end();
  await drained;
  expect(await response.text()).toBe('a');
});

it.each(['resume', 'abort'])('a drain rejects at an early %s, so that no deploy begins', async (how) => {
  const client = clientOf({ sticky: { idleMs: longMs } });
  await (await client('/', { key: 'k' })).text();
  const stop = new AbortController();
  const drained = client.drain('a', { signal: stop.signal });
  if (how === 'resume') client.resume('a');
  else stop.abort();
  await expect(drained).rejects.toMatchObject({ code: 'ABORTED' });
  expect(await (await client('/')).text()).toBe(how === 'resume' ? 'a' : 'b');
});

it('refuses options that would have no effect, or have the wrong type', async () => {
  expect(() => clientOf({ queue: { waitMs: 1 } })).toThrow('inFlightMax');
  expect(() => clientOf({ idleTimeoutMs: 0 })).toThrow('idleTimeoutMs is 0');
  expect(() => clientOf({ sticky: {} as never })).toThrow('sticky.idleMs');
  await expect(clientOf({})('/', { key: 'k' })).rejects.toThrow('sticky');
  await expect(clientOf({})('/', { isIdempotent: 'no' as never })).rejects.toThrow('isIdempotent');
  await expect(clientOf({}).drain('c')).rejects.toThrow('id is "c"');
});
