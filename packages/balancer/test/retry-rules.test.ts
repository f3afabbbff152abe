/** When a request is sent again, and what becomes of the other attempts. The test ends each attempt, in virtual time. */
import { setImmediate } from 'node:timers/promises';
import { type Deferred, deferred } from '@synod/core/toolkit';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { type BalancedFetchOptions, balancedFetch, type Server } from '../src/fetch/index.js';
import { EndpointHealth, Hedging, RetryBudget } from '../src/index.js';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }));
afterEach(() => void vi.useRealTimers());

/** A status, or the code of an error. */
type Ending = number | string;

const upload = (): RequestInit => ({ method: 'PUT', body: new ReadableStream(), duplex: 'half' });
const writes = ['POST', 'PATCH', 'PUT', 'DELETE'].map((method) => ({ method }));
const noBudget = () => new RetryBudget({ retriesPerRequest: 0, freePerSecond: 0 });

/** Sends one request. */
function send(
  init: RequestInit,
  options: BalancedFetchOptions = {},
  servers: readonly (string | Server)[] = ['http://10.0.0.1', 'http://10.0.0.2'],
) {
  const attempts: (Deferred<Response> & { signal: RequestInit['signal'] })[] = [];
  /** The attempts whose response was cancelled. */
  const discarded: number[] = [];
  const fetch = (_: unknown, { signal }: RequestInit = {}) => {
    const attempt = { signal, ...deferred<Response>() };
    attempts.push(attempt);
    return attempt.promise;
  };
  const result = balancedFetch(servers, { fetch, ...options })('/', init).then(
    ({ status }) => status,
    ({ code }) => code,
  );
  /** Ends an attempt. Returns the ending of the request, or `pending`. */
  const end = async (at: number, ending: Ending) => {
    const body = new ReadableStream({ cancel: () => void discarded.push(at) });
    if (typeof ending === 'string') attempts[at]?.reject({ code: ending });
    else attempts[at]?.resolve(new Response(body, { status: ending }));
    return await Promise.race([result, setImmediate('pending')]);
  };
  return { attempts, discarded, end };
}

describe('no retry follows', () => {
  it.each([503, 'ECONNRESET'])('%s for a write or a stream', async (ending) => {
    for (const init of [...writes, { method: 'PUT', headers: { 'idempotency-key': '' } }, upload()]) {
      const { discarded, end } = send(init);
      expect([await end(0, ending), discarded]).toEqual([ending, []]);
    }
  });

  it.each([null, 'text'])('503 for a POST that is given as a Request with the body %s', async (body) => {
    const fetch = vi.fn(async () => new Response(null, { status: 503 }));
    const request = new Request('http://service/', { method: 'POST', body });
    await balancedFetch(['http://10.0.0.1', 'http://10.0.0.2'], { fetch })(request);
    expect(fetch).toHaveBeenCalledTimes(1);
  });

  it.each([{ retriesMax: 0 }, { budget: noBudget() }])(
    'with %j, and the response stays readable',
    async (options) => {
      const { discarded, end } = send({}, options);
      expect([await end(0, 503), discarded]).toEqual([503, []]);
    },
  );

  it('a broken connection if the budget is exhausted', async () => {
    expect(await send({}, { budget: noBudget() }).end(0, 'ECONNRESET')).toBe('ECONNRESET');
  });

  it('a response to a POST, whatever isFailure throws', async () => {
    const isFailure = () => {
      throw Object.assign(new Error('refused'), { code: 'ECONNREFUSED' });
    };
    expect(await send({ method: 'POST' }, { isFailure }).end(0, 200)).toBe('ECONNREFUSED');
  });

  it('an abort', async () => {
    const caller = new AbortController();
    const { end } = send({ signal: caller.signal });
    caller.abort();
    expect(await end(0, 'ECONNREFUSED')).toBe('ECONNREFUSED');
  });
});

it('a request earns its share of the budget once, however often it is retried', async () => {
  const budget = new RetryBudget({ retriesPerRequest: 1, freePerSecond: 0 });
  const { end } = send({}, { budget, nowMs: () => 0 }, [
    'http://10.0.0.1',
    'http://10.0.0.2',
    'http://10.0.0.3',
  ]);
  expect([await end(0, 503), await end(1, 502)]).toEqual(['pending', 502]);
});

describe('when servers become unhealthy during a request', () => {
  /** Sends a request that tries a, b and c in this order. */
  function sendAndMark(unhealthy: string, budget: RetryBudget, health = new EndpointHealth()) {
    const servers = [...'abc'].map((id, priority) => ({
      id,
      priority,
      url: `http://10.0.0.${priority + 1}`,
    }));
    const request = send({}, { health, budget }, servers);
    for (const id of unhealthy) health.mark(id, false);
    return request;
  }

  it.each([
    ['a', 503, 1],
    ['ab', 503, 1],
    ['b', 503, 0],
    ['abc', 503, 0],
    ['abc', 'ECONNRESET', 1],
  ])('and they are %s, %s is retried %i times without a budget', async (unhealthy, ending, retries) => {
    const { attempts, end } = sendAndMark(unhealthy, noBudget());
    for (const at of [0, 1]) await end(at, ending);
    expect(attempts).toHaveLength(1 + retries);
  });

  it.each([503, 'ECONNRESET'])(
    'and none is left, the caller gets %s, not an error without effect',
    async (ending) => {
      const { discarded, end } = sendAndMark(
        'abc',
        new RetryBudget(),
        new EndpointHealth({ panicShare: 0.5, whenInPanic: 'useNone' }),
      );
      expect([await end(0, ending), discarded]).toEqual([ending, []]);
    },
  );
});

describe('hedging', () => {
  function hedged(budget = new RetryBudget()): BalancedFetchOptions {
    const hedging = new Hedging({ budget, samplesMin: 1 });
    hedging.answered(50);
    return { hedging };
  }

  it.each([
    ['a POST', () => send({ method: 'POST' }, hedged())],
    ['a POST with a key', () => send({ method: 'POST', headers: { 'idempotency-key': '1' } }, hedged())],
    ['a PUT', () => send({ method: 'PUT' }, hedged())],
    ['a DELETE', () => send({ method: 'DELETE' }, hedged())],
    ['a stream', () => send(upload(), hedged())],
    ['a request beyond its budget', () => send({}, hedged(noBudget()))],
    ['a request to the only server', () => send({}, hedged(), ['http://10.0.0.1'])],
    [
      'a request before it knows a latency',
      () => send({}, { hedging: new Hedging({ budget: new RetryBudget() }) }),
    ],
  ])('does not repeat %s', async (_, start) => {
    const { attempts, end } = start();
    await vi.advanceTimersByTimeAsync(10_000);
    expect([await end(0, 200), attempts.length]).toEqual([200, 1]);
  });

  it('does not repeat a request that is answered in time, and leaves no timer', async () => {
    const { attempts, end } = send({}, hedged());
    await vi.advanceTimersByTimeAsync(40);
    expect([await end(0, 200), attempts.length, vi.getTimerCount()]).toEqual([200, 1, 0]);
  });

  describe.each([
    [0, 1],
    [1, 0],
  ])('with attempt %i ending first', (first, second) => {
    it.each([503, 'ECONNRESET'])('waits for the other after %s', async (ending) => {
      const { attempts, discarded, end } = send({}, hedged());
      await vi.advanceTimersByTimeAsync(1000);
      expect([await end(first, ending), await end(second, 200)]).toEqual(['pending', 200]);
      expect(attempts[second]?.signal?.aborted).toBe(false);
      expect(discarded).toEqual(ending === 503 ? [first] : []);
    });

    it('retries on neither server if both fail', async () => {
      const { attempts, end } = send({}, hedged());
      await vi.advanceTimersByTimeAsync(1000);
      expect([await end(first, 503), await end(second, 502), attempts.length]).toEqual(['pending', 502, 2]);
    });

    it('cancels the other after a success, and its late response', async () => {
      const { attempts, discarded, end } = send({}, hedged());
      await vi.advanceTimersByTimeAsync(1000);
      expect(await end(first, 200)).toBe(200);
      expect([first, second].map((at) => attempts[at]?.signal?.aborted)).toEqual([false, true]);
      await end(second, 200);
      await setImmediate();
      expect(discarded).toEqual([second]);
    });
  });
});
