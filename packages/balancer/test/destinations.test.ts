/** A request reaches the origin, the path and the tier that its caller means. */

import * as undici from 'undici';
import { describe, expect, it, vi } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { balance } from '../src/fetch/undici.js';
import { Balancer, EndpointHealth, Random } from '../src/index.js';
import { strategies } from './every-strategy.js';
import { intercept, twoServers } from './intercepted.js';
import type { RequestHandler } from './servers.js';

const redirectTo =
  (location: string): RequestHandler =>
  ({ url = '' }, response) =>
    void response.writeHead(url.endsWith('/old') ? 302 : 200, { location }).end(url);

describe('the interceptor', () => {
  async function open(options?: Parameters<typeof intercept>[2]) {
    const redirects = [undici.interceptors.redirect({ maxRedirections: 3 })];
    const { servers, dispatcher } = await intercept(undici, redirects, options);
    const request = async (url: string) => await (await undici.request(url, { dispatcher })).body.text();
    const fetch = async (url: string) =>
      await (await undici.fetch(url, { dispatcher, maxRedirections: 0 } as never)).text();
    return { servers, dispatcher, request, fetch };
  }

  it.each(['request', 'fetch'] as const)('lets %s follow redirects to other origins', async (send) => {
    const client = await open();
    const [login, storage] = await twoServers();
    for (const server of client.servers) server.handler = redirectTo(`${login.url}/old`);
    login.handler = redirectTo(`${storage.url}/file`);
    await client[send]('http://service/old');
    expect(storage.requests).toEqual(['GET /file']);
  });

  it.each([{}, { origin: 'http://service' }])(
    'sends a request or a redirect for one of the servers to that server, with %o',
    async (options) => {
      const { servers, request, fetch } = await open(options);
      const [a, b] = servers;
      for (const server of servers) server.handler = redirectTo(`${b.url}/file`);
      for (const send of [request, fetch]) await send('http://service/old');
      for (const send of [request, fetch]) await send(`${b.url}/file`);
      expect(a.requests).not.toContain('GET /file');
      expect(b.requests.filter((each) => each === 'GET /file')).toHaveLength(4);
    },
  );

  it('refuses a second origin, and an address that is no server', async () => {
    const { servers, request } = await open();
    const [other] = await twoServers();
    await expect(request(other.url)).rejects.toThrow('pass balance(servers, { origin })');
    await request('http://service');
    await expect(request(other.url.replace('127.0.0.1', 'localhost'))).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
    await request(servers[0].url);
    expect(servers.flatMap(({ requests }) => requests)).toHaveLength(2);
  });

  it('passes on other origins if the origin is given', async () => {
    const { servers, request } = await open({ origin: 'http://service' });
    const [other] = await twoServers();
    await request(`${other.url}/other`);
    await request('http://service/own');
    expect([other.requests, servers.flatMap(({ requests }) => requests)]).toEqual([
      ['GET /other'],
      ['GET /own'],
    ]);
  });

  it('adds the path of a server once to a redirect, and can request that path itself', async () => {
    const { servers, dispatcher, request } = await open({ prefix: '/api' });
    for (const location of ['/api/new', 'new', `${servers[0].url}/api/new`]) {
      for (const server of servers) server.handler = redirectTo(location);
      expect(await request('http://service/old')).toBe('/api/new');
    }
    const { body } = await dispatcher.request({ origin: 'http://service', path: '', method: 'GET' });
    expect(await body.text()).toBe('/api');
  });
});

it.each(['service', 'http://service/api', 'ftp://service'])('the origin %s is refused', (origin) => {
  expect(() => balance([], { origin })).toThrow('it must be a URL without a path');
});

it.each([
  ['/graphql', '', '/graphql'],
  ['/graphql', '?a=1', '/graphql?a=1'],
  ['/graphql', '/', '/graphql/'],
  ['/graphql/', '', '/graphql/'],
  ['', '', '/'],
])('a server at "%s" gets the path "%s" as %s', async (own, path, expected) => {
  const send = vi.fn(async () => new Response());
  await balancedFetch([`http://10.0.0.1${own}`], { fetch: send })(path);
  expect(send).toHaveBeenCalledWith(`http://10.0.0.1${expected}`, expect.anything());
});

it.each(Object.entries(strategies))(
  'with %s, a backup gets only what the others cannot take',
  (_, create) => {
    const health = new EndpointHealth();
    const endpoints = [{ id: 'a' }, { id: 'b' }, { id: 'c', priority: 1 }, { id: 'd', priority: 2 }];
    const balancer = new Balancer({ endpoints, health, strategy: create(new Random(1)) });
    const picked = (...excluded: string[]) => {
      const picks = Array.from({ length: 40 }, () => balancer.pick({ nowMs: 0, excluded }));
      const ids = picks.map((pick) => (pick.type === 'none' ? expect.unreachable() : pick.endpoint.id));
      for (const pick of picks)
        if (pick.type === 'picked') balancer.done(pick, { result: 'success', nowMs: 0 });
      return [...new Set(ids)].sort().join('');
    };
    expect([picked(), picked('a'), picked('a', 'b'), picked('a', 'b', 'c')]).toEqual(['ab', 'b', 'c', 'd']);
    expect(balancer.status()[2]).toMatchObject({
      effectiveWeight: 0,
      reason: expect.stringMatching(/^Backup/),
    });
    for (const id of 'ab') health.mark(id, false);
    expect(picked()).toBe('c');
    for (const id of 'ab') health.mark(id, true);
    expect(picked()).toBe('ab');
  },
);
