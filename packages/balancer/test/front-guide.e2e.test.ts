/** Runs the programs of the guide "A front for a web application", each in a process of its own. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { cleanUp, eventually, reservePorts, Subprocess } from '@synod/testing/internal/processes';
import { createWebSocketServer, typedCalls } from '@synod/transport-ws';
import { createWebSocketClient } from '@synod/transport-ws/client';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { ask } from './fronts.js';
import { asyncServer, serve } from './reporting-front.js';

const guide = readFileSync(new URL('../../../docs/guide/balancer-front.md', import.meta.url), 'utf8');
const [program = '', guarded = '', ...frameworks] = [...guide.matchAll(/^```js\n([\s\S]*?)^```/gm)].map(
  ([, code = '']) => code,
);

afterEach(cleanUp);

/** An instance of a web application. It notes the id of each write and call that it executes. */
class Instance {
  readonly url: string;
  readonly executed: string[] = [];
  closeStreams = async () => {};
  stop = async () => {};
  readonly #port: number;

  constructor(port: number) {
    this.#port = port;
    this.url = `http://127.0.0.1:${port}`;
  }

  async start(): Promise<void> {
    let takesStreams = true;
    const streams = new Set<ServerResponse>();
    const server = asyncServer(async (request, response) => {
      const { url = '', method, headers } = request;
      if (url === '/events') {
        if (!takesStreams) return void response.writeHead(503).end();
        streams.add(response.writeHead(200, { 'content-type': 'text/event-stream' }));
        return void response.write('data: 1\n\n');
      }
      const { length } = await buffer(request);
      if (method !== 'GET') this.executed.push(url);
      response.setHeader('x-instance', this.url).end(`${length} ${headers['x-user'] ?? headers.x_user}`);
    });
    const chat = new WebSocketServer({ server, verifyClient: (_, done) => done(takesStreams, 503) });
    chat.on('connection', (socket) => socket.on('message', (data) => socket.send(data)));
    const rpc = createWebSocketServer({
      listen: { server, path: '/rpc' },
      authenticate: ({ credentials }) => ({ id: credentials }),
    });
    typedCalls(rpc, { execute: (id: string) => sleep(5, this.executed.push(id)) });
    await rpc.start();
    await once(server.listen(this.#port, '127.0.0.1'), 'listening');
    this.closeStreams = async () => {
      takesStreams = false;
      for (const stream of streams) stream.end();
      for (const socket of chat.clients) socket.close(1012);
      await rpc.close();
    };
    // Whatever is still open breaks, as if the process had ended.
    this.stop = async () => {
      for (const socket of chat.clients) socket.terminate();
      server.close().closeAllConnections();
      await rpc.close();
    };
  }
}

async function startFront(code: string) {
  const firstPort = await reservePorts(4);
  const instances = [1, 2, 3].map((number) => new Instance(firstPort + number));
  for (const instance of instances) await instance.start();
  onTestFinished(async () => void (await Promise.all(instances.map((instance) => instance.stop()))));
  const local = code
    .replace(/http:\/\/10\.0\.0\.(\d):8080/g, (_, number) => instances[Number(number) - 1]?.url ?? '')
    .replace('listen(8000)', "listen(8000, '127.0.0.1')")
    .replace('port: 8000 }', "port: 8000, hostname: '127.0.0.1' }")
    .replace(/\b8000\b/, String(firstPort));
  const cwd = new URL('..', import.meta.url);
  const front = new Subprocess([process.execPath, '--input-type=module', '-e', local], {
    cwd,
    keepsInputOpen: true,
  });
  const url = `http://127.0.0.1:${firstPort}`;
  await eventually(() => fetch(url).then((response) => response.text()));
  return { instances, front, url };
}

/** Each kind of client does one piece of work, and rejects if that fails. Writes and calls get an id. */
function workloads(url: string, newId: () => string, signal: AbortSignal) {
  const send = async (bytes: number, body: string | AsyncIterable<Uint8Array>) => {
    const response = await fetch(url + newId(), { method: 'POST', body, duplex: 'half' });
    expect(await response.text()).toBe(`${bytes} undefined`);
  };
  async function* slowly() {
    for (let part = 0; part < 6; part++) yield await sleep(10, Buffer.alloc(2 ** 18));
  }
  const client = createWebSocketClient({
    url: `${url.replace('http', 'ws')}/rpc`,
    credentials: crypto.randomUUID(),
    reconnect: { baseMs: 10, delayMsMax: 50 },
  });
  const call = typedCalls<{ execute: (id: string) => number }>(client);
  void client.start();
  onTestFinished(() => client.close());
  return [
    () => send(2, '{}'),
    () => send(6 * 2 ** 18, slowly()),
    async () => {
      const response = await fetch(`${url}/events`, { signal });
      expect(await response.text()).toBe('data: 1\n\n');
    },
    async () => {
      const socket = new WebSocket(url).on('open', () => socket.send('1'));
      socket.on('message', () => setTimeout(() => socket.send('1'), 5));
      expect((await once(socket, 'close', { signal }))[0]).toBe(1012);
    },
    async () => {
      const id = newId();
      const isExecuted = () =>
        call('execute', id, { timeoutMs: 60_000 }).catch((error) =>
          error.effect === 'none' ? 0 : Promise.reject(error),
        );
      while (!(await isExecuted())) await sleep(5);
    },
  ];
}

it('a rolling deploy fails no request, and loses no call', async () => {
  const steps = asyncServer(async ({ url = '' }, response) => {
    const [step, id] = url.slice(1).split('?');
    const instance = instances.find((each) => each.url === id);
    if (step === 'closeStreams') await instance?.closeStreams();
    else await instance?.stop().then(() => instance.start());
    response.end();
  });
  const { instances, front, url } = await startFront(`${program}
    const ask = (step) => (id) => fetch('${await serve(steps)}/' + step + '?' + id);
    for await (const id of process.stdin.setEncoding('utf8')) {
      await deploy(id, { closeStreams: ask('closeStreams'), restart: ask('restart') });
      console.log('deployed', id);
    }`);
  const stop = new AbortController();
  const sent: string[] = [];
  const failures: unknown[] = [];
  const newId = () => `/${sent.push(`/${sent.length + 1}`)}`;
  const callers = Array.from({ length: 3 }, () => workloads(url, newId, stop.signal))
    .flat()
    .map(async (work) => {
      while (!stop.signal.aborted)
        await work().catch((error) => error.name === 'AbortError' || failures.push(error));
    });
  const moreWork = async () => {
    const goal = sent.length + 100;
    await expect.poll(() => sent.length).toBeGreaterThan(goal);
  };
  for (const instance of instances) {
    await moreWork();
    front.child.stdin.write(instance.url);
    await front.printed(`deployed ${instance.url}`);
  }
  await moreWork();
  const reports = front.output.match(/^\{.*\}$/gm)?.map((line) => JSON.parse(line)) ?? [];
  stop.abort();
  await Promise.all(callers);
  expect(failures).toEqual([]);
  expect(instances.flatMap(({ executed }) => executed).sort()).toEqual(sent.sort());
  expect(reports.filter(({ outcome, server }) => outcome !== 'complete' || server === undefined)).toEqual([]);
  const closed = (path: string) =>
    reports.filter((report) => report.url === path && (path === '/events' || report.status === 101));
  for (const path of ['/events', '/', '/rpc']) expect(closed(path).length, path).toBeGreaterThanOrEqual(3);
});

it('its cookie keeps a session on one instance', async () => {
  const { url } = await startFront(program);
  const first = await ask(url);
  const cookie = `other=1; ${first.headers['set-cookie']?.[0]?.split(';')[0]}`;
  for (let count = 0; count < 6; count++)
    expect((await ask(url, { headers: { cookie } })).headers['x-instance']).toBe(first.headers['x-instance']);
});

it('the example of access control lets in only what it lists', async () => {
  const { url } = await startFront(guarded);
  for (const path of [
    '/admin',
    '//admin',
    '/public/../admin',
    '/public/%2e%2e/admin',
    '/public/..%2fadmin',
    '/public/..\\admin',
  ])
    expect([400, 403], path).toContain((await ask(url, { path })).status);
  await expect(once(new WebSocket(`${url}/admin`), 'open')).rejects.toThrow('403');
  const userOf = async (path: string, headers = {}) => String((await ask(url, { path, headers })).body);
  expect(await userOf('/public/a', { 'x-user': 'root', x_user: 'root' })).toBe('0 undefined');
  expect(await userOf('/admin', { authorization: 'Bearer a-secret-token', connection: 'x-user' })).toBe(
    '0 ada',
  );
});

it.each([...frameworks.entries()])(
  "the example of framework %i passes a write with a middleware's header, and any WebSocket",
  async (_, code) => {
    const upstream = `import { balancedFetch } from '@synod/balancer/fetch';
    const upstream = balancedFetch(['http://10.0.0.1:8080']);`;
    const withMiddleware = code
      .replace(
        'express();',
        "$& app.use((request, _, next) => { request.headers['x-user'] = 'guest'; next(); });",
      )
      .replace(
        'fastify();',
        "$& app.addHook('onRequest', async (request) => { request.headers = { 'x-user': 'guest' }; });",
      )
      .replace(
        'new Hono();',
        "$& app.use((c, next) => { c.req.raw.headers.set('x-user', 'guest'); return next(); });",
      );
    const { url } = await startFront(`${upstream}\n${withMiddleware}`);
    const write = { method: 'POST', headers: { 'content-type': 'application/json', 'x-user': 'admin' } };
    expect(String((await ask(url, write, '{}')).body)).toBe('2 guest');
    if (!code.includes('allowWebSockets')) return;
    const socket = new WebSocket(url).on('open', () => socket.send('hello'));
    expect(String((await once(socket, 'message'))[0])).toBe('hello');
    socket.terminate();
  },
);
