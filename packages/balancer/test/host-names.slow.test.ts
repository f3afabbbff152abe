/** Tests a host name as the set of servers, with Node's `fetch` and with undici. */
import dns from 'node:dns';
import { once } from 'node:events';
import * as http from 'node:http';
import * as http2 from 'node:http2';
import { connect, type Server, type Socket } from 'node:net';
import { needs, reservePorts } from '@synod/testing/internal/processes';
import { createAuthority, issueCertificate } from '@synod/transport-ws/certificates';
import type { Dispatcher } from 'undici';
import * as undici from 'undici';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { type BalancingOptions, balancedFetch } from '../src/fetch/index.js';
import { balance } from '../src/fetch/undici.js';
import { Maglev, RingHash } from '../src/index.js';
import { answerOf, answersOf, fakeDns, lookupOf } from './fake-dns.js';

const a = '127.0.0.2';
const b = '127.0.0.3';
const c = '127.0.0.4';
const d = '127.0.0.5';
/** Other systems have only one loopback address. */
const stops = new Map<string, () => void>();
let records: readonly string[];
let lookUp: () => Promise<unknown>;
/** Addresses that answer 503. */
let unavailable: readonly string[];
let port: number;
let url: string;
let nowMs: number;
let hosts: Set<unknown>;
let methods: Set<unknown>;
const clock = { nowMs: () => nowMs };

beforeEach(async () => {
  records = [a, b, c];
  unavailable = [];
  nowMs = 0;
  hosts = new Set();
  methods = new Set();
  port = await reservePorts(2);
  url = `http://api.test:${port}`;
  lookUp = () => new Promise((resolve) => setImmediate(resolve, answerOf(records)));
  fakeDns(
    () => records,
    () => lookUp(),
  );
  for (const address of [a, b, c, d]) {
    const server = http.createServer((request, response) => {
      hosts.add(request.headers.host);
      methods.add(request.method);
      const status = unavailable.includes(address) ? 503 : 200;
      response
        .writeHead(request.url === '/moved' ? 302 : status, { location: '/', connection: 'close' })
        .end(address);
    });
    await listen(server, address, port);
  }
});

afterEach(() => {
  for (const stop of stops.values()) stop();
  stops.clear();
  vi.unstubAllEnvs();
});

async function listen(server: Server, address: string, at: number): Promise<void> {
  const sockets: Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket));
  await once(server.listen(at, address), 'listening');
  stops.set(`${address}:${at}`, () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
}

/** Serves HTTPS on the next port of each address. The certificate of c is for another name. Returns that of the authority. */
async function listenWithTls(): Promise<string> {
  const authority = createAuthority({ name: 'test', days: 1 });
  for (const address of records) {
    const pair = issueCertificate(authority, {
      dnsNames: [address === c ? 'other.test' : 'api.test'],
      ipAddresses: [address],
      days: 1,
    });
    const server = http2.createSecureServer({ allowHTTP1: true, ...pair }, (_request, response) =>
      response.end(address),
    );
    await listen(server, address, port + 1);
  }
  return authority.cert;
}

/** Runs a proxy on the next port of a, which sends everything to d. Returns the hosts that it is asked for. */
async function listenAsProxy(): Promise<Set<unknown>> {
  const targets = new Set<unknown>();
  const proxy = http.createServer((request, response) => {
    targets.add(new URL(request.url ?? '').host);
    response.writeHead(unavailable.includes(d) ? 503 : 200).end(d);
  });
  proxy.on('connect', (request, socket) => {
    targets.add(request.url);
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket
      .on('error', () => {})
      .pipe(connect(port, d))
      .on('error', () => {})
      .pipe(socket);
  });
  await listen(proxy, a, port + 1);
  return targets;
}

describe(...needs('Linux', "Node's fetch"), () => {
  it('spreads the first batch over all addresses of the family that works, and keeps the name', async () => {
    records = [a, b, c, '::1'];
    const client = balancedFetch([url], clock);
    expect(await answersOf(client)).toEqual([a, b, c]);
    expect(client.balancer.status()).toHaveLength(3);
    expect((await client('/moved')).url).toBe(`${url}/`);
    expect([...hosts]).toEqual([`api.test:${port}`]);
  });

  it.each([[[a, b]], [[b]]])('follows the records from one address to %j', async (later) => {
    records = [a];
    const client = balancedFetch([url], clock);
    expect(await answersOf(client)).toEqual([a]);
    records = later;
    nowMs += 5000;
    await answersOf(client);
    expect(await answersOf(client)).toEqual(later);
  });

  it('sends nothing to outdated addresses after a pause', async () => {
    const client = balancedFetch([url], clock);
    await answersOf(client);
    records = [d];
    nowMs += 60_000;
    expect(await answersOf(client)).toEqual([d]);
  });

  it('loses no POST when all addresses are replaced at once', async () => {
    const client = balancedFetch([url], clock);
    await answersOf(client);
    for (const address of records) stops.get(`${address}:${port}`)?.();
    records = [d];
    expect(await answersOf((path) => client(path, { method: 'POST', body: 'x' }))).toEqual([d]);
  });

  it.each([
    ['fails', () => Promise.reject(new Error('EAI_AGAIN'))],
    ['is empty', () => Promise.resolve([])],
    ['hangs', () => new Promise(() => {})],
  ])('keeps the addresses while DNS %s', async (_, broken) => {
    const client = balancedFetch([url], clock);
    await answersOf(client);
    lookUp = broken;
    nowMs += 60_000;
    const stop = new AbortController();
    const aborted = client('/', { signal: stop.signal });
    stop.abort(new Error('not needed'));
    await expect(aborted).rejects.toThrow('not needed');
    const answers = answersOf(client);
    vi.advanceTimersByTime(500);
    expect(await answers).toEqual([a, b, c]);
  });

  it('keeps a single address while DNS fails', async () => {
    records = [a];
    const client = balancedFetch([url], clock);
    await answersOf(client);
    const error = Object.assign(new Error('no answer'), { code: 'EAI_AGAIN' });
    lookUp = () => Promise.reject(error);
    vi.mocked(dns.lookup).mockImplementation(((
      _name: string,
      _options: unknown,
      done: (error: Error) => void,
    ) => setImmediate(done, error)) as never);
    expect(await answersOf(client)).toEqual([a]);
  });

  it.each([[[a]], [[a, b]]])('retries at a new address when %j answer 503', async (before) => {
    records = before;
    const client = balancedFetch([url], clock);
    await answersOf(client);
    unavailable = before;
    records = [d];
    expect(await answersOf(client)).toEqual([d]);
  });

  it.each([RingHash, Maglev])(
    'moves only the keys of an address or a server that leaves: %o',
    async (Strategy) => {
      const other = `http://${d}:${port}`;
      const client = balancedFetch([url, other], {
        ...clock,
        strategy: new Strategy(),
        keyOf: ({ path }) => path,
      });
      const places = () =>
        Promise.all(Array.from({ length: 60 }, async (_, key) => (await client(`/${key}`)).text()));
      let before = await places();
      const changes = [
        [c, () => (records = [a, b])],
        [b, () => (records = [a])],
        [d, () => client.update([url])],
      ] as const;
      for (const [left, change] of changes) {
        change();
        nowMs += 60_000;
        const after = await places();
        expect(before).toContain(left);
        expect(after).not.toContain(left);
        expect(after.map((place, at) => (before[at] === left ? left : place))).toEqual(before);
        before = after;
      }
    },
  );

  it('sends a key to its address if that became known while a wrapper of fetch waited', async () => {
    let earlier: Promise<unknown> = Promise.resolve();
    const inTurn: typeof fetch = (...request) => {
      const response = earlier.then(() => fetch(...request));
      earlier = response;
      return response;
    };
    const keyOf = ({ path }: { path: string }) => path;
    const client = balancedFetch([url], { ...clock, fetch: inTurn, strategy: new RingHash(), keyOf });
    const places = () =>
      Promise.all(Array.from({ length: 12 }, async (_, key) => (await client(`/${key}`)).text()));
    expect(await places()).toEqual(await places());
  });

  it("divides a name's weight among its addresses, and drains them together", async () => {
    const client = balancedFetch([url], clock);
    await answersOf(client);
    client.update([{ url, weight: 6 }, `http://${d}:${port}`]);
    expect(client.balancer.status().map(({ weight }) => weight)).toEqual([2, 2, 2, 1]);
    client.update([{ url, weight: 0 }, `http://${d}:${port}`]);
    expect(await answersOf(client)).toEqual([d]);
  });
});

describe(...needs('Linux', 'health checks'), () => {
  /** Starts checks through an agent, and sends no request. Returns a function that lets them run until a reason matches. */
  function check(agent: Dispatcher, server = url) {
    const previous = undici.getGlobalDispatcher();
    undici.setGlobalDispatcher(agent);
    const healthCheck = { path: '/health', intervalMs: 1000, failuresToFall: 1 };
    const client = balancedFetch([server], { healthCheck, fetch: undici.fetch as never, ...clock });
    onTestFinished(() => {
      client.close();
      undici.setGlobalDispatcher(previous);
    });
    const reasons = () =>
      client.balancer.status().map(({ endpoint, reason }) => `${endpoint.connectTo} ${reason}`);
    return (...expected: RegExp[]) =>
      vi.waitFor(() => expect(reasons()).toEqual(expected.map((each) => expect.stringMatching(each))), {
        timeout: 20_000,
        interval: 10,
      });
  }

  it('reach each address with the name as Host, and follow the records', async () => {
    unavailable = [b, d];
    const until = check(new undici.Agent());
    await until(/0\.2:.* full weight/, /0\.3:.* Marked unhealthy.* status 503/, /0\.4:.* full weight/);
    records = [a, d];
    nowMs += 1000;
    await until(/0\.2:.* full weight/, /0\.5:.* Marked unhealthy.* status 503/);
    expect([...hosts]).toEqual([`api.test:${port}`]);
  });

  it('renew the lookup while they pass', async () => {
    const until = check(new undici.Agent());
    await until(/0\.2:/, /0\.3:/, /0\.4:/);
    records = [d];
    nowMs += 5000;
    await until(/0\.5:/);
  });

  it('verify the certificate of each address against the name', async () => {
    const until = check(
      new undici.Agent({ connect: { ca: await listenWithTls() } }),
      `https://api.test:${port + 1}`,
    );
    await until(/full weight/, /full weight/, /0\.4:.* Marked unhealthy.* certificate not accepted/);
  });

  it('give the name to a proxy, as one server', async () => {
    unavailable = [d];
    const targets = await listenAsProxy();
    const until = check(new undici.ProxyAgent(`http://${a}:${port + 1}`));
    await until(/^undefined .* status 503/);
    expect([...targets]).toEqual([`api.test:${port}`]);
  });
});

describe(...needs('Linux', 'the interceptor'), () => {
  it.each([[{ host: undefined }], [{ Host: undefined }], [['host', undefined]]])(
    'keeps the name as Host with the headers %o',
    async (headers) => {
      const dispatcher = new undici.Agent().compose(balance([url], clock));
      const send = async () => (await undici.request(url, { dispatcher, headers: headers as never })).body;
      expect(await answersOf(send)).toEqual([a, b, c]);
      expect([...hosts]).toEqual([`api.test:${port}`]);
    },
  );

  it.each(['object', 'Map'])(
    'sends what was given if options and a header %s change during a lookup',
    async (form) => {
      records = [a];
      const echo = http.createServer((request, response) =>
        response.end(`${request.url} ${request.headers.user}`),
      );
      await listen(echo, a, port + 1);
      const dispatcher = new undici.Agent().compose(balance([`http://api.test:${port + 1}`], clock));
      const headers = form === 'Map' ? new Map<string, string>() : { user: '' };
      const options = { origin: url, method: 'GET', path: '', query: { q: '' }, headers };
      const answers = ['x', 'y', 'z'].map(async (user) => {
        options.path = `/${user}`;
        options.query.q = user;
        if (headers instanceof Map) headers.set('user', user);
        else headers.user = user;
        return (await dispatcher.request(options)).body.text();
      });
      expect(await Promise.all(answers)).toEqual(['/x?q=x x', '/y?q=y y', '/z?q=z z']);
    },
  );
});

describe.each(['balancedFetch', 'balance'])(...needs('Linux', 'undici with %s'), (adapter) => {
  function clientOf(
    agent: Dispatcher,
    server = url,
    options: BalancingOptions = {},
  ): Parameters<typeof answersOf>[0] {
    if (adapter === 'balancedFetch') {
      const client = balancedFetch([server], { fetch: undici.fetch as never, ...clock, ...options });
      return (path) => client(path, { dispatcher: agent } as never);
    }
    const dispatcher = agent.compose(balance([server], { ...clock, ...options }));
    return async (path) =>
      (await undici.request(`http://service${path}`, { dispatcher, headers: ['x', '1'] })).body;
  }

  it('uses all addresses, with the name as Host', async () => {
    expect(await answersOf(clientOf(new undici.Agent()))).toEqual([a, b, c]);
    expect([...hosts]).toEqual([`api.test:${port}`]);
  });

  const sticky = () => ({ strategy: new RingHash(), keyOf: ({ path }: { path: string }) => path });

  it.each(['http', 'https'])(
    'sends the first %s request with a key to its address, and nothing else',
    async (scheme) => {
      records = [a, b, d];
      const agent = new undici.Agent({ connect: { ca: await listenWithTls() } });
      const server = scheme === 'http' ? url : `https://api.test:${port + 1}`;
      const paths = [...'abcdefgh'].map((key) => `/${key}`);
      const placesOf = (create: () => ReturnType<typeof clientOf>) =>
        Promise.all(paths.map(async (path) => (await create()(path)).text()));
      const first = await placesOf(() => clientOf(agent, server, sticky()));
      const client = clientOf(agent, server, sticky());
      expect(await placesOf(() => client)).toEqual(first);
      expect(await placesOf(() => client)).toEqual(first);
      expect(new Set(first).size).toBeGreaterThan(1);
      expect(methods).not.toContain('OPTIONS');
    },
  );

  it('gives the name to a mock or a proxy, also if requests have keys', async () => {
    const mock = new undici.MockAgent();
    mock.disableNetConnect();
    mock.get(url).intercept({ path: '/' }).reply(200, 'mocked').persist();
    expect(await answersOf(clientOf(mock, url, sticky()))).toEqual(['mocked']);
    const targets = await listenAsProxy();
    const proxy = new undici.ProxyAgent(`http://${a}:${port + 1}`);
    expect(await answersOf(clientOf(proxy, url, sticky()))).toEqual([d]);
    expect([...targets]).toEqual([`api.test:${port}`]);
  });

  it('checks the certificate of each address against the name', async () => {
    const client = clientOf(
      new undici.Agent({ connect: { ca: await listenWithTls() } }),
      `https://api.test:${port + 1}`,
    );
    const answers = await answersOf((path) => client(path).catch(({ code }) => new Response(code)));
    // Only `balancedFetch` retries.
    expect(answers).toEqual(adapter === 'balance' ? [a, b, 'ERR_TLS_CERT_ALTNAME_INVALID'] : [a, b]);
  });

  it('gives the name to a mock, without a lookup', async () => {
    const mock = new undici.MockAgent();
    mock.disableNetConnect();
    mock.get(url).intercept({ path: '/' }).reply(200, 'mocked').persist();
    expect(await answersOf(clientOf(mock))).toEqual(['mocked']);
    expect(dns.promises.lookup).not.toHaveBeenCalled();
  });

  it('gives the name to a proxy', async () => {
    const targets = await listenAsProxy();
    expect(await answersOf(clientOf(new undici.ProxyAgent(`http://${a}:${port + 1}`)))).toEqual([d]);
    expect([...targets]).toEqual([`api.test:${port}`]);
  });

  it('sends nothing to a proxy from which NO_PROXY exempts the name', async () => {
    vi.stubEnv('http_proxy', `http://${a}:${port + 1}`);
    vi.stubEnv('no_proxy', 'localhost, .test');
    expect(await answersOf(clientOf(new undici.EnvHttpProxyAgent()))).toEqual([a]);
    expect(await answersOf(clientOf(new undici.Agent()))).toEqual(adapter === 'balance' ? [a] : [a, b, c]);
  });

  it("leaves the name to an agent's own lookup", async () => {
    expect(await answersOf(clientOf(new undici.Agent({ connect: { lookup: lookupOf(() => [d]) } })))).toEqual(
      [d],
    );
  });
});
