/** Checks that `balancedFetch` sends the same requests and returns the same results as the platform's `fetch`. */

import { getEventListeners } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { type BalancedFetchOptions, balancedFetch } from '../src/fetch/index.js';
import { EndpointHealth } from '../src/index.js';
import { abortCases, failuresMaxOf } from './abort-cases.js';
import { collectUntil } from './collect-garbage.js';
import { EchoServer } from './echo-server.js';
import {
  bodies,
  type FetchCase,
  failureCases,
  invalidCases,
  redirectCases,
  requestCases,
  responseCases,
} from './fetch-cases.js';
import { observe } from './outcome.js';

const server = new EchoServer();
beforeAll(async () => await server.start());
afterAll(async () => await server.stop());

async function compare(run: FetchCase, options: BalancedFetchOptions = {}) {
  const expected = await observe(() => run(fetch, server.url), server);
  const health = new EndpointHealth({ ejection: false });
  const balanced = balancedFetch([server.url], { ...options, health });
  expect(await observe(() => run(balanced, server.url), server)).toEqual(expected);
  await expect.poll(() => balanced.balancer.status()[0]?.inFlight).toBe(0);
  return { expected, failures: health.status()[0]?.failuresInARow };
}

describe.each([
  ['requests', requestCases],
  ['responses', responseCases],
  ['redirects', redirectCases],
])('%s', (_, cases) => {
  it.each(Object.entries(cases))('%s', async (_name, run) => void (await compare(run)));
});

describe('failures', () => {
  // A read would be sent again if its connection has been used before.
  it.each(Object.entries(failureCases))('%s', async (_, run) => void (await compare(run, { retriesMax: 0 })));
});

describe('request bodies', () => {
  const init = (body: RequestInit['body']): RequestInit => ({
    method: 'POST',
    ...(body === undefined ? {} : { body }),
    duplex: 'half',
  });
  it.each(Object.entries(bodies))('%s', async (_, body) => {
    const { expected } = await compare(async (get, url) => await (await get(url, init(body()))).text());
    expect(expected.requests).toHaveLength(1);
  });
  it.each(Object.entries(bodies))('%s, in a Request', async (_, body) => {
    await compare(async (get, url) => await (await get(new Request(url, init(body())))).text());
  });
});

describe('invalid arguments are not sent and do not count as failures of the server', () => {
  it.each(Object.entries(invalidCases))('%s', async (_, run) => {
    const { expected, failures } = await compare(run);
    expect(expected).toMatchObject({ result: { error: {} }, requests: [] });
    expect(failures).toBe(0);
  });
});

describe('an abort counts as a failure of the server only if it is a timeout before the response', () => {
  it.each(Object.entries(abortCases))('%s', async (name, run) =>
    expect((await compare(run)).failures).toBeLessThanOrEqual(failuresMaxOf(name)),
  );
});

describe('attempts with a time limit', () => {
  const options = { attemptTimeoutMs: 60_000 };
  it.each(Object.entries(abortCases))('are aborted %s', async (name, run) =>
    expect((await compare(run, options)).failures).toBeLessThanOrEqual(failuresMaxOf(name)),
  );

  it('leave no listener on a signal that they share', async () => {
    const { signal } = new AbortController();
    const get = balancedFetch([server.url], options);
    await Promise.all(Array.from({ length: 20 }, async () => await (await get('/text', { signal })).text()));
    expect(await collectUntil(() => getEventListeners(signal, 'abort').length === 0)).toBe(true);
  });
});

it('a path that starts with two slashes is sent unchanged', async () => {
  expect((await balancedFetch([server.url])('//a/b', { method: 'HEAD' })).url).toBe(`${server.url}//a/b`);
});
