/** The option `healthCheck` of `balancedFetch`: its rules in virtual time, and what it sends over real sockets. */
import { deferred } from '@synod/core/toolkit';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type BalancedFetchOptions, balancedFetch } from '../src/fetch/index.js';
import { balance } from '../src/fetch/undici.js';
import { EndpointHealth, type HealthEvent, Random } from '../src/index.js';
import { strategies } from './every-strategy.js';
import { startServers } from './servers.js';

const path = '/health?token=secret';

describe('in virtual time', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());
  const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);

  /** Servers are named by their host. They answer 200, unless `checks` or `requests` says otherwise. */
  function setUp(servers: Parameters<typeof balancedFetch>[0], options: BalancedFetchOptions = {}) {
    const checks: Record<string, number | 'hangs' | Error> = {};
    const requests: Record<string, number | Promise<number>> = {};
    const sent: { host: string; signal: AbortSignal | null | undefined }[] = [];
    const events: HealthEvent[] = [];
    const health = new EndpointHealth({
      ejection: { ejectionMs: 60_000 },
      onEvent: (event) => events.push(event),
    });
    const client = balancedFetch(servers, {
      health,
      healthCheck: { path, random: new Random(1) },
      fetch: async (url, init) => {
        const { host, pathname } = new URL(String(url));
        if (pathname === '/') return new Response(host, { status: (await requests[host]) ?? 200 });
        sent.push({ host, signal: init?.signal });
        const status = checks[host] ?? 200;
        if (status instanceof Error) throw status;
        return status === 'hangs' ? new Promise(() => {}) : new Response(null, { status });
      },
      ...options,
    });
    /** Returns the names of the servers that get POSTs now. */
    const used = async () => {
      const hosts = new Set<string>();
      for (let count = 0; count < 20; count++)
        hosts.add(await (await client('/', { method: 'POST' })).text());
      return [...hosts].sort().join('');
    };
    /** Returns the names of the servers that are checked in the next seconds. */
    const checked = async () => {
      sent.length = 0;
      await pass(5000);
      return [...new Set(sent.map(({ host }) => host))].sort().join('');
    };
    const reasons = () => client.balancer.status().map(({ reason }) => reason);
    return { client, health, checks, requests, sent, events, used, checked, reasons };
  }

  it.each([
    [500, 'status 500', 5000],
    [302, 'status 302', 5000],
    ['hangs', 'timeout', 11_000],
  ] as const)(
    'a server whose check gets %s is out of use until it passes again',
    async (answer, cause, ms) => {
      const { checks, used, reasons } = setUp(['http://a', 'http://b']);
      Object.assign(checks, { a: answer, b: 204 });
      await pass(ms);
      expect(await used()).toBe('b');
      expect(reasons()[0]).toBe(`Marked unhealthy. Its latest health check failed: ${cause}.`);
      checks.a = 200;
      await pass(7000);
      expect(await used()).toBe('ab');
      expect(reasons()[0]).toBe('Has its full weight.');
    },
  );

  it('checks follow their settings, are aborted after the interval, and are not counted as requests', async () => {
    const healthCheck = { path, intervalMs: 100, jitterShare: 0, failuresToFall: 1, successesToRise: 5 };
    const { client, checks, sent, used, reasons } = setUp(['http://a', 'http://b'], { healthCheck });
    checks.a = 'hangs';
    await pass(110);
    expect(sent[0]?.signal?.aborted).toBe(true);
    const requests = { success: 0, error: 0, failure: 0, cancelled: 0 };
    const untouched = { requests, inFlight: 0, latencyMs: undefined };
    expect(client.balancer.status()).toMatchObject([untouched, untouched]);
    checks.a = 200;
    await pass(400);
    expect(reasons()[0]).toBe('Marked unhealthy. Has to pass more health checks.');
    await pass(100);
    expect(await used()).toBe('ab');
  });

  describe.each(['default', 'LeastRequest', 'PeakEwma', 'Maglev'] as const)(
    'with the strategy %s',
    (name) => {
      it.each([
        [60, 'stay open'],
        [60, 'are answered'],
        [6, 'stay open'],
      ])('a server returns after a hang of %i s whose requests %s', async (seconds, fate) => {
        const repair = deferred();
        let isHung = false;
        const client = balancedFetch(['http://a', 'http://b', 'http://c'], {
          strategy: strategies[name](new Random(1)),
          healthCheck: { path, random: new Random(1) },
          fetch: async (url) => {
            if (isHung && String(url).startsWith('http://a')) await repair.promise;
            await new Promise((resolve) => setTimeout(resolve, 10));
            return new Response();
          },
        });
        const load = setInterval(() => void client('/'), 200);
        onTestFinished(() => clearInterval(load));
        const successes = () => client.balancer.status()[0]?.requests.success ?? 0;
        await pass(4000);
        isHung = true;
        await pass(1000 * seconds);
        const hung = client.balancer.status()[0]?.inFlight ?? 0;
        expect(hung).toBeGreaterThan(0);
        const before = successes() + (fate === 'are answered' ? hung : 0);
        isHung = false;
        if (fate === 'are answered') repair.resolve();
        await pass(10_000);
        expect(successes()).toBeGreaterThan(before);
      });
    },
  );

  it('the last resort is an ejected server that passes its checks, not one that fails them', async () => {
    const { checks, requests, client, used } = setUp(['http://a', 'http://b', 'http://c']);
    Object.assign(checks, { b: 500, c: 500 });
    await pass(8000);
    requests.a = 503;
    for (let count = 0; count < 5; count++) await client('/', { method: 'POST' });
    requests.a = 200;
    expect(await used()).toBe('a');
  });

  it('no timer runs without the option', async () => {
    const { used } = setUp(['http://a'], { healthCheck: undefined });
    await used();
    expect(vi.getTimerCount()).toBe(0);
  });

  it('checks follow update, and a server that stays keeps its mark', async () => {
    const { client, checks, sent, used, checked } = setUp(['http://a', 'http://b', 'http://c']);
    Object.assign(checks, { a: 500, c: 'hangs' });
    await pass(5000);
    client.update(['http://a', { id: 'http://b', url: 'http://e' }, 'http://d']);
    expect(sent.filter(({ host, signal }) => host === 'c' && !signal?.aborted)).toEqual([]);
    expect(await used()).toBe('de');
    expect(await checked()).toBe('ade');
  });

  it('checks follow a source of servers', async () => {
    async function* source() {
      yield ['http://a'];
      await new Promise((resolve) => setTimeout(resolve, 5000));
      yield ['http://b'];
    }
    const { checked } = setUp(source());
    expect(await checked()).toContain('a');
    expect(await checked()).toBe('b');
  });

  it('a passing check does not end an ejection, but an idle client shows when it is over', async () => {
    const { requests, used, reasons } = setUp(['http://a', 'http://b']);
    requests.a = 503;
    for (let round = 0; round < 50; round++) await used();
    requests.a = 200;
    await pass(50_000);
    expect(await used()).toBe('b');
    await pass(15_000);
    expect(reasons()[0]).toMatch(/^On trial/);
  });

  it('a repair ends an ejection from an outage of all servers, but not one from before a fault', async () => {
    const { health, checks, requests, used } = setUp(['http://a', 'http://b']);
    const eject = async () => {
      requests.a = 503;
      while (health.status()[0]?.state !== 'ejected') await used();
      requests.a = 200;
    };
    const answerChecks = async (status: number) => {
      Object.assign(checks, { a: status, b: status });
      await pass(8000);
    };
    await answerChecks(500);
    await eject();
    await answerChecks(200);
    expect(health.status()[0]?.state).toBe('trial');
    expect(await used()).toBe('ab');

    await eject();
    await answerChecks(500);
    await answerChecks(200);
    expect(await used()).toBe('b');
  });

  it.each([
    ['a mark', { a: 500 }, 10_000],
    ['an outage of all servers', { a: 500, b: 500 }, 10_000],
    ['a hang that is too short for a mark', { a: 'hangs' }, 2500],
    ['a timeout of the option fetch', { a: new DOMException('', 'TimeoutError') }, 2500],
    ['a timeout of undici', { a: new TypeError('', { cause: { code: 'UND_ERR_HEADERS_TIMEOUT' } }) }, 2500],
  ])('a lost trial request is replaced by one new trial after %s', async (_, fault, ms) => {
    const { client, health, checks, requests, events, used } = setUp(['http://a', 'http://b']);
    const inFlightAfterRequests = async () => {
      for (let count = 0; count < 100; count++) {
        void client('/');
        await pass(1);
      }
      return client.balancer.status()[0]?.inFlight;
    };
    const [lost, next] = [deferred<number>(), deferred<number>()];
    requests.a = 503;
    while (health.status()[0]?.state !== 'ejected') await used();
    await pass(60_000);
    requests.a = lost.promise;
    expect(await inFlightAfterRequests()).toBe(1);

    Object.assign(checks, fault);
    await pass(ms);
    Object.assign(checks, { a: 200, b: 200 });
    await pass(7000);
    requests.a = next.promise;
    expect(await inFlightAfterRequests()).toBe(2);

    lost.resolve(503);
    expect(await inFlightAfterRequests()).toBe(1);
    next.resolve(200);
    await pass(1);
    expect(health.status()[0]?.state).toBe('fit');
    expect(events.map(({ type }) => type).filter((type) => type !== 'marked')).toEqual([
      'ejected',
      'returned',
    ]);
  });

  describe('while all servers fail their checks', () => {
    const servers = ['http://a', 'http://b', { url: 'http://c', priority: 1 }];

    it('none is ever marked, priorities and ejections work, and the status says why', async () => {
      const { client, checks, requests, events, used, reasons } = setUp(servers);
      Object.assign(checks, { a: 404, b: 404, c: 404, d: 404 });
      await pass(20_000);
      expect(await used()).toBe('ab');
      for (const reason of reasons()) expect(reason).toContain('Its latest health check failed: status 404.');
      client.update([...servers, 'http://d']);
      await pass(20_000);
      expect(events).toEqual([]);
      requests.a = 503;
      for (let round = 0; round < 50; round++) await used();
      expect(reasons()[0]).toMatch(
        /^Ejected.* health check failed: status 404. Latest failure: status 503.$/,
      );
    });

    it('an earlier mark is removed, and returns when another server passes', async () => {
      const { checks, used } = setUp(servers);
      checks.a = 500;
      await pass(10_000);
      Object.assign(checks, { b: 500, c: 500 });
      await pass(10_000);
      expect(await used()).toBe('ab');
      checks.c = 200;
      await pass(10_000);
      expect(await used()).toBe('c');
    });

    it('a drained or removed server that passes makes no difference', async () => {
      const { client, health, checks } = setUp(['http://a', 'http://b']);
      checks.a = 500;
      for (const without of [['http://a'], ['http://a', { url: 'http://b', weight: 0 }]]) {
        client.update(['http://a', 'http://b']);
        await pass(10_000);
        expect(health.status()[0]?.state).toBe('unhealthy');
        client.update(without);
        expect(health.status()[0]?.state).toBe('fit');
      }
    });

    it('the first to pass again does not get the requests of those that are about to', async () => {
      const { checks, events } = setUp(servers, { healthCheck: { path, jitterShare: 0 } });
      Object.assign(checks, { a: 500, b: 500, c: 500 });
      await pass(10_000);
      Object.assign(checks, { a: 200, b: 200, c: 200 });
      await pass(10_000);
      expect(events).toEqual([]);
    });
  });

  it('one failed check of the only healthy server does not bring back the others', async () => {
    const { checks, used } = setUp(['http://a', 'http://b']);
    checks.a = 500;
    await pass(10_000);
    checks.b = 500;
    await pass(2400);
    expect(await used()).toBe('b');
  });

  it('close ends the checks for good, also those in flight, and removes their marks', async () => {
    const { client, checks, sent, used, checked, reasons } = setUp(['http://a', 'http://b']);
    checks.a = 500;
    await pass(10_000);
    checks.a = 'hangs';
    sent.length = 0;
    while (!sent.some(({ host }) => host === 'a')) await pass(100);
    client.close();
    client.close();
    expect(sent.find(({ host }) => host === 'a')?.signal?.aborted).toBe(true);
    expect(reasons()).toEqual(['Has its full weight.', 'Has its full weight.']);
    client.update(['http://a', 'http://c']);
    expect(vi.getTimerCount()).toBe(0);
    expect(await checked()).toBe('');
    expect(await used()).toBe('ac');
  });

  it("the caller's marks and those of the checks do not remove each other", async () => {
    const { client, health, checks, used } = setUp(['http://a', 'http://b', 'http://c']);
    health.mark('http://a', false);
    checks.b = 500;
    await pass(10_000);
    health.mark('http://b', true);
    expect(await used()).toBe('c');
    client.close();
    expect(await used()).toBe('bc');
  });

  it('a listener may close the client', async () => {
    const health = new EndpointHealth({ onEvent: () => client.close() });
    const { client, checks, used } = setUp(['http://a', 'http://b', 'http://c'], { health });
    Object.assign(checks, { a: 500, b: 500 });
    await pass(10_000);
    expect(await used()).toBe('abc');
    expect(vi.getTimerCount()).toBe(0);
  });

  it('a fetch that throws only fails the check', async () => {
    const fetch = () => {
      throw new Error(path);
    };
    const { reasons } = setUp(['http://a'], { fetch });
    await pass(10_000);
    expect(reasons()).toEqual(['Its latest health check failed: network error.']);
  });

  it.each<readonly [string, object]>([
    ['healthCheck is "/health": it must be an object such as', { healthCheck: '/health' }],
    ['healthCheck is null', { healthCheck: null }],
    ['healthCheck.path is undefined', { healthCheck: {} }],
    ['begins with a slash', { healthCheck: { path: 'http://a/health' } }],
    ['did you mean intervalMs', { healthCheck: { path, interval: 5 } }],
    ['healthCheck.intervalMs is 0', { healthCheck: { path, intervalMs: 0 } }],
    ['healthCheck.headers is not valid', { healthCheck: { path, headers: { authorization: 'sec\nret' } } }],
    ['health is false, but healthCheck needs an EndpointHealth', { health: false }],
    ['healthCheck needs an EndpointHealth', { health: { update() {}, advance() {}, mark() {} } }],
    ['retriesMax is -1', { retriesMax: -1 }],
  ])('is refused, and starts nothing: %s', (message, options) => {
    const error = { code: 'INVALID_ARGUMENT', message: expect.stringContaining(message) };
    expect(() => setUp(['http://a'], options)).toThrow(expect.objectContaining(error));
    expect(vi.getTimerCount()).toBe(0);
  });
});

it('the interceptor refuses the option, and points to balancedFetch', () => {
  const error = { code: 'INVALID_ARGUMENT', message: expect.stringContaining('use balancedFetch') };
  expect(() => balance(['http://a'], { healthCheck: { path } } as never)).toThrow(
    expect.objectContaining(error),
  );
});

it('a check is a GET with the prefix and the headers, follows no redirect, and discards the body', async () => {
  const [endless = expect.unreachable(), moved = expect.unreachable()] = await startServers(2);
  const closed: unknown[] = [];
  endless.handler = (request, response) => {
    response.on('close', () => closed.push(request.headers.authorization)).write('data');
  };
  moved.handler = (_, response) => void response.writeHead(307, { location: '/other' }).end();
  const healthCheck = { path, headers: { authorization: 'secret' }, intervalMs: 600_000, failuresToFall: 1 };
  const client = balancedFetch([`${endless.url}/api`, moved.url], { healthCheck });
  onTestFinished(async () => {
    client.close();
    await Promise.all([endless.stop(), moved.stop()]);
  });
  await expect.poll(() => closed).toEqual(['secret']);
  await expect
    .poll(() => client.balancer.status().map(({ reason }) => reason))
    .toEqual(['Has its full weight.', 'Marked unhealthy. Its latest health check failed: status 307.']);
  expect([endless.requests, moved.requests]).toEqual([[`GET /api${path}`], [`GET ${path}`]]);
});

it('the timers keep no process alive', async () => {
  const timers = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => timers.mockRestore());
  const started = deferred();
  const hang = () => new Promise<Response>(() => started.resolve());
  const client = balancedFetch(['http://a'], { healthCheck: { path }, fetch: hang });
  onTestFinished(() => client.close());
  await started.promise;
  expect(new Set(timers.mock.results.map(({ value }) => value.hasRef()))).toEqual(new Set([false]));
});
