/** Retries on other servers, and how they affect the health of the servers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '@synod/core';
import { MockAgent, fetch as undiciFetch } from 'undici';
import { afterEach, describe, expect, it } from 'vitest';
import { type BalancedFetchOptions, balancedFetch } from '../src/fetch/index.js';
import { EndpointHealth, Hedging, RetryBudget, RingHash, RoundRobin } from '../src/index.js';
import { collectUntil } from './collect-garbage.js';
import { bodies } from './fetch-cases.js';
import { startServers, status, type TestServer } from './servers.js';

let servers: readonly TestServer[] = [];

afterEach(async () => {
  for (const server of servers) await server.stop().catch(() => {});
  servers = [];
});

async function clientOf(count: number, options: BalancedFetchOptions = {}) {
  servers = await startServers(count);
  const health = new EndpointHealth({ ejection: false });
  const strategy = new RoundRobin({ random: new Random(1) });
  const client = balancedFetch(
    servers.map(({ url }) => url),
    { strategy, health, ...options },
  );
  const failures = () => health.status().map(({ failuresInARow }) => failuresInARow);
  const inFlight = () => client.balancer.status().reduce((sum, each) => sum + each.inFlight, 0);
  return { client, failures, inFlight };
}

/** Casts a value to any type, for calls that TypeScript would reject. */
function untyped<T>(value: unknown): T {
  return value as T;
}

const counts = () => servers.map(({ requests }) => requests.length);

describe('a retried request', () => {
  it.each(Object.entries(bodies).filter(([name]) => name !== 'a stream'))(
    'has the same headers and body: %s',
    async (_, body) => {
      const { client } = await clientOf(2);
      const arrived: unknown[] = [];
      const given = body();
      for (const server of servers) {
        server.handler = ({ headers }, response, text) => {
          const boundary = headers['content-type']?.split('boundary=')[1] ?? 'none';
          const length = headers['content-length'];
          arrived.push({
            ...headers,
            host: '',
            'content-type': '',
            length,
            text: text.replaceAll(boundary, ''),
          });
          response.writeHead(arrived.length === 1 ? 503 : 200).end();
        };
      }
      const init = {
        method: 'PUT',
        headers: { 'X-One': '1', 'idempotency-key': '1' },
        ...(given === undefined ? {} : { body: given }),
      };
      expect((await client('/', init)).status).toBe(200);
      expect((await client(new Request('http://service/', { ...init, body: body() ?? null }))).status).toBe(
        200,
      );
      expect(arrived).toHaveLength(3);
      expect(arrived[1]).toEqual(arrived[0]);
      expect(arrived[2]).toEqual(arrived[0]);
    },
  );

  it('is not affected by changes that the caller made after the call', async () => {
    const { client } = await clientOf(2);
    const body = new TextEncoder().encode('before');
    const headers = { 'x-when': 'before', 'idempotency-key': '1' };
    const arrived: unknown[] = [];
    for (const server of servers) {
      server.handler = (request, response, text) => {
        body.fill(65);
        headers['x-when'] = 'after';
        arrived.push([text, request.headers['x-when']]);
        response.writeHead(503).end();
      };
    }
    await client('/', { method: 'PUT', body, headers });
    expect(arrived).toEqual([
      ['before', 'before'],
      ['before', 'before'],
    ]);
  });
});

it('a Request with a body follows a 307, with its length', async () => {
  const { client } = await clientOf(1);
  for (const server of servers)
    server.handler = ({ url, headers }, response, text) =>
      void response
        .writeHead(url === '/old' ? 307 : 200, { location: '/new' })
        .end(`${headers['content-length']} ${text}`);
  const response = await client(new Request('http://service/old', { method: 'PUT', body: 'abc' }));
  expect(await response.text()).toBe('3 abc');
});

it('a request that was never sent is retried even if the budget is exhausted', async () => {
  const { client } = await clientOf(5, {
    budget: new RetryBudget({ retriesPerRequest: 0, freePerSecond: 0 }),
  });
  for (const server of servers.slice(0, 4)) await server.stop();
  for (let request = 0; request < 2; request++) expect(await (await client('/')).text()).toBe('e');
});

it.each([
  ['one server fails, all requests find the other', 'http://a/', 0, 1500],
  ['both servers fail, the budget limits the retries', 'http://', 1000, 1300],
])('in a burst of 1000 requests: if %s', async (_, failing, failed, attemptsMax) => {
  let attempts = 0;
  const fetch = async (url: unknown) => {
    attempts++;
    return new Response(null, { status: String(url).startsWith(failing) ? 503 : 200 });
  };
  const client = balancedFetch(['http://a', 'http://b'], {
    strategy: new RoundRobin(),
    fetch,
    nowMs: () => 0,
  });
  const responses = await Promise.all(Array.from({ length: 1000 }, () => client('/')));
  expect(responses.filter(({ ok }) => !ok)).toHaveLength(failed);
  expect(attempts).toBeLessThanOrEqual(attemptsMax);
});

it('a request that has tried every server takes nothing from the budget', async () => {
  const budget = new RetryBudget({ retriesPerRequest: 0 });
  const before = budget.left(0);
  const fetch = async () => new Response(null, { status: 503 });
  await balancedFetch(['http://a', { url: 'http://b', weight: 0 }], { budget, fetch, nowMs: () => 0 })('/');
  expect(budget.left(0)).toBe(before);
});

it.each([[{ 'X-One': '1' }], [[['X-One', '1']]]])(
  'fetch gets headers in the form and case of the caller: %j',
  async (headers) => {
    const fetch = async (_: unknown, init?: RequestInit) => Response.json(init?.headers);
    const response = await balancedFetch(['http://a'], { fetch })('/', untyped({ headers }));
    expect(await response.json()).toEqual(headers);
  },
);

it('the default strategy respects priorities', async () => {
  const fetch = async (url: unknown) => new Response(String(url));
  const client = balancedFetch([{ url: 'http://far', priority: 1 }, 'http://near'], { fetch });
  for (let request = 0; request < 20; request++)
    expect(await (await client('/')).text()).toBe('http://near/');
});

describe('requests that are given up', () => {
  it.each([{}, { attemptTimeoutMs: 60_000 }])('by a timeout count as failures: %j', async (options) => {
    const { client, failures } = await clientOf(1, options);
    const stop = new AbortController();
    for (const server of servers) server.handler = () => stop.abort(new DOMException('late', 'TimeoutError'));
    await expect(client('/', { signal: stop.signal })).rejects.toThrow('late');
    expect(failures()).toEqual([1]);
  });

  /** Sends 40 requests, and aborts each that hangs after a virtual second. Returns the states of the servers. */
  async function statesAfter(hangs: (url: string) => boolean, reason?: unknown) {
    let nowMs = 0;
    let stop = new AbortController();
    const fetch = async (url: unknown) => {
      nowMs += hangs(String(url)) ? 1000 : 5;
      if (!hangs(String(url))) return new Response();
      stop.abort(reason);
      throw stop.signal.reason;
    };
    const health = new EndpointHealth();
    const client = balancedFetch(['http://a', 'http://b'], {
      strategy: new RoundRobin(),
      health,
      fetch,
      nowMs: () => nowMs,
    });
    for (let request = 0; request < 40; request++) {
      stop = new AbortController();
      await client('/', { signal: stop.signal }).catch(() => {});
    }
    return health.status().map(({ state }) => state);
  }

  it.each([
    ['a timeout', new DOMException('late', 'TimeoutError')],
    ['a plain abort', undefined],
  ])('by %s eject a server that hangs while the other answers', async (_, reason) => {
    expect(await statesAfter((url) => url === 'http://a/', reason)).toEqual(['ejected', 'fit']);
  });

  it('by a plain abort eject nothing if all servers are equally slow', async () => {
    expect(await statesAfter(() => true)).toEqual(['fit', 'fit']);
  });

  it('for a faster hedged attempt eject a server that hangs', async () => {
    const hedging = new Hedging({ budget: new RetryBudget(), samplesMin: 1 });
    hedging.answered(1);
    let nowMs = 0;
    const fetch = async (url: unknown) => {
      if (url !== 'http://a/') return new Response();
      nowMs += 10;
      return await new Promise<Response>(() => {});
    };
    const health = new EndpointHealth();
    const options = { strategy: new RoundRobin(), health, hedging, fetch, nowMs: () => nowMs };
    const client = balancedFetch(['http://a', 'http://b'], options);
    for (let request = 0; request < 20; request++) await client('/');
    expect(health.status().map(({ state }) => state)).toEqual(['ejected', 'fit']);
  });
});

describe('a request is not retried', () => {
  it('if the server redirected it to an unreachable server', async () => {
    const { client, failures } = await clientOf(2);
    for (const server of servers)
      server.handler = (_, response) =>
        void response.writeHead(303, { location: 'http://127.0.0.1:2/' }).end();
    await expect(client('/order', { method: 'POST', body: 'x' })).rejects.toThrow('fetch failed');
    expect(counts().sort()).toEqual([0, 1]);
    await expect(client('/')).rejects.toThrow('fetch failed');
    expect(counts()).toEqual([1, 1]);
    expect(failures()).toEqual([0, 0]);
  });

  it('if the server redirected it to itself and then became unreachable', async () => {
    const { client } = await clientOf(2);
    const dispatcher = new MockAgent();
    let orders = 0;
    for (const { url } of servers) {
      const server = dispatcher.get(url);
      const moved = () => {
        orders += 1;
        return { statusCode: 303, responseOptions: { headers: { location: '/next' } } };
      };
      server.intercept({ path: '/order', method: 'POST' }).reply(moved).persist();
      const error = Object.assign(new Error('refused'), { code: 'ECONNREFUSED', syscall: 'connect' });
      server.intercept({ path: '/next' }).replyWithError(error).persist();
    }
    const init: RequestInit = { method: 'POST', body: 'x' };
    await expect(client('/order', Object.assign(init, { dispatcher }))).rejects.toThrow('fetch failed');
    expect(orders).toBe(1);
  });
});

describe('a local error', () => {
  it('such as a lack of file descriptors does not count as a failure of the server', async () => {
    const { client, failures } = await clientOf(2);
    const dispatcher = new MockAgent();
    dispatcher.disableNetConnect();
    for (const { url } of servers) {
      const error = Object.assign(new Error('connect EMFILE'), { code: 'EMFILE', syscall: 'connect' });
      dispatcher.get(url).intercept({ path: '/' }).replyWithError(error).persist();
    }
    const init: RequestInit = {};
    await expect(client('/', Object.assign(init, { dispatcher }))).rejects.toMatchObject({
      cause: { code: 'EMFILE' },
    });
    expect(failures()).toEqual([0, 0]);
  });
});

describe('exceptions of callbacks', () => {
  it.each([
    [
      'isFailure that throws',
      {
        isFailure: () => {
          throw new RangeError('oops');
        },
      },
      'oops',
    ],
    [
      'isFailure that is async',
      { isFailure: async () => await Promise.reject(new Error('x')) },
      'isFailure returned',
    ],
    [
      'keyOf that throws',
      {
        strategy: new RingHash(),
        keyOf: () => {
          throw new RangeError('oops');
        },
      },
      'oops',
    ],
    [
      'keyOf that is async',
      { strategy: new RingHash(), keyOf: async () => await Promise.reject(new Error('x')) },
      'keyOf returned',
    ],
  ])(
    '%s: rejects with the error, which does not count as a failure of the server',
    async (_, options, message) => {
      for (const more of [{}, { fetch: async (url: string | URL | Request) => new Response(String(url)) }]) {
        const { client, failures, inFlight } = await clientOf(2, untyped({ ...options, ...more }));
        const error: unknown = await client('/').catch((thrown: unknown) => thrown);
        expect(`${error} ${error instanceof Error ? error.cause : ''}`).toContain(message);
        await expect.poll(inFlight).toBe(0);
        expect(failures()).toEqual([0, 0]);
        for (const server of servers) await server.stop();
      }
    },
  );
});

describe('requests in flight', () => {
  it('are counted until the response has arrived completely, even if it is not read', async () => {
    const { client, inFlight } = await clientOf(1);
    const [server] = servers;
    if (server === undefined) return;
    let finish = () => {};
    server.handler = (_, response) => {
      response.write('first part');
      finish = () => void response.end();
    };
    const response = await client('/');
    expect(inFlight()).toBe(1);
    finish();
    await expect.poll(inFlight).toBe(0);
    expect(await response.text()).toBe('first part');
  });

  it('are no longer counted when an unread response is garbage-collected', async () => {
    const { client, inFlight } = await clientOf(1);
    for (const server of servers)
      server.handler = (_, response) => void response.end(Buffer.alloc(3_000_000));
    // In a separate function, because the stack frame of this one would keep the last response alive.
    const drop = async () => {
      for (let request = 0; request < 5; request++) await client('/');
    };
    await drop();
    expect(await collectUntil(() => inFlight() === 0)).toBe(true);
  });

  it('are counted while the response is not read, and backpressure reaches the server', async () => {
    const { client, inFlight } = await clientOf(1);
    let written = 0;
    for (const server of servers)
      server.handler = (_, response) => {
        const write = () => {
          do written += 65_536;
          while (response.write(Buffer.alloc(65_536)) && written < 1e9);
        };
        response.on('drain', write);
        write();
      };
    const response = await client('/');
    // Enough time for hundreds of megabytes without backpressure.
    await sleep(500);
    expect(written).toBeLessThan(1e8);
    expect(inFlight()).toBe(1);
    await response.body?.cancel();
    await expect.poll(inFlight).toBe(0);
  });
});

it('completed requests are garbage-collected while the client and the signal still exist', async () => {
  const { client } = await clientOf(2, { attemptTimeoutMs: 10_000 });
  const { signal } = new AbortController();
  const references: WeakRef<object>[] = [];
  await (async () => {
    for (let request = 0; request < 5; request++) {
      const headers = new Headers({ 'x-one': '1' });
      const body = new Blob(['x'.repeat(1000)]);
      const response = await client('/', { method: 'POST', headers, body, signal });
      await response.text();
      references.push(new WeakRef(headers), new WeakRef(body), new WeakRef(response));
    }
  })();
  // Each connection may keep its last request until it gets the next one.
  const alive = () => references.slice(0, -6).filter((each) => each.deref() !== undefined).length;
  expect(await collectUntil(() => alive() === 0)).toBe(true);
});

it('if both hedged attempts succeed at the same time, the first response is used and the other one cancelled', async () => {
  const hedging = new Hedging({ budget: new RetryBudget(), samplesMin: 1 });
  const resolvers: ((value: Response) => void)[] = [];
  const signals: (AbortSignal | null | undefined)[] = [];
  const send: typeof fetch = async (_, init) => {
    signals.push(init?.signal);
    return await new Promise((resolve) => void resolvers.push(resolve));
  };
  hedging.answered(1);
  const client = balancedFetch(['http://a', 'http://b'], { hedging, fetch: send });
  const response = client('/');
  await expect.poll(() => resolvers.length).toBe(2);
  for (const [index, resolve] of resolvers.entries()) resolve(new Response(`response ${index}`));
  expect(await (await response).text()).toBe('response 0');
  expect(signals.map((signal) => signal?.aborted)).toEqual([false, true]);
});

it('the fetch of undici can be used', async () => {
  const { client, inFlight } = await clientOf(2, { fetch: untyped(undiciFetch) });
  for (const server of servers.slice(0, 1)) server.handler = status(503);
  for (let request = 0; request < 3; request++) expect(await (await client('/')).text()).toBe('b');
  await expect.poll(inFlight).toBe(0);
});

it.each([
  [{ attemptTimeoutMs: Number.NaN }, 'attemptTimeoutMs is NaN'],
  [{ attemptTimeoutMs: 2 ** 31 }, 'attemptTimeoutMs is 2147483648'],
  [{ attemptTimeoutMs: '100' }, 'attemptTimeoutMs is "100"'],
  [{ retryMax: 2 }, 'did you mean retriesMax'],
  [{ retriesMax: '2' }, 'retriesMax is "2"'],
  [{ nowMs: 5 }, 'nowMs is 5: it must be a function'],
  [{ strategy: 'RoundRobin' }, 'strategy is "RoundRobin": it must be an instance, such as new RoundRobin()'],
  [{ health: {} }, 'health.update is undefined'],
  [{ budget: 10 }, 'budget is 10'],
  [{ hedging: true }, 'hedging is true'],
  [{ fetch: 'fetch' }, 'fetch is "fetch"'],
  ['options', 'options is "options": it must be an object'],
])('invalid options are refused: %j', (options, message) => {
  expect(() => balancedFetch(['http://a'], untyped(options))).toThrow(message);
});

it.each([
  ['http://a', 'servers is "http://a": it must be an array'],
  [[5], 'server address is 5'],
  [[{ url: 'http://a', wieght: 2 }], 'did you mean weight'],
  [[null], 'server address is null'],
  [[{ url: 'http://a', weight: '2' }], 'weight of endpoint "http://a" is "2"'],
  [['http://user:secret@a'], 'the address of server a contains credentials'],
  [['http://a/api?key=1'], 'contains credentials, a query or a fragment'],
])('invalid servers are refused: %j', (given, message) => {
  expect(() => balancedFetch(untyped(given))).toThrow(message);
});

it('a server that JSON cannot represent is named in the error', () => {
  expect(() => balancedFetch(untyped([5n]))).toThrow('server address is the bigint 5');
});
