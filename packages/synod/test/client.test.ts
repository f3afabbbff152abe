/** Clients that are not nodes: commands and views over WebSocket, also after interruptions. */
import { once } from 'node:events';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { reservePorts } from '@synod/testing/processes';
import { Packr } from 'msgpackr';
import { afterEach, beforeEach, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { connect } from '../src/client.js';
import { type EventLog, machine, open, recoverQuorum } from '../src/index.js';
import { decode, encode } from '../src/state/codec.js';

const config = machine({
  initial: { flags: new Map<string, boolean>(), changes: 0, secret: 'hidden' },
  commands: {
    set(state, { name, on }: { name: string; on: boolean }) {
      state.flags.set(name, on);
      return ++state.changes;
    },
    reset: (state) => state.flags.clear(),
    fail: () => {
      throw new Error('always');
    },
  },
  views: { flags: (state) => state.flags, secret: (state) => state.secret },
});

let directory = '';
let port = 0;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'synod-client-'));
  port = await reservePorts();
});

afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

const openNode = (folder = 'n1') =>
  open({
    machine: config,
    id: 'n1',
    directory: join(directory, folder),
    serve: { port, commands: ['set', 'fail'], views: ['flags'], origins: ['https://example.org'] },
  });

it('a client learns of a new epoch before its first answer, and then uses no node of the old one', async () => {
  const onEpoch = vi.fn();
  await using old = await openNode();
  await old.read(() => true);
  const client = connect<typeof config>(`ws://127.0.0.1:${port}`, { WebSocket, onEpoch });
  onTestFinished(() => client.close());
  await client.commands.set({ name: 'a', on: true });
  await old.close();
  expect(onEpoch).not.toHaveBeenCalled();
  await cp(join(directory, 'n1'), join(directory, 'new'), { recursive: true });
  await recoverQuorum({ directory: join(directory, 'new') });
  await using recovered = await openNode('new');
  await client.commands.set({ name: 'b', on: true }, { timeoutMs: 60_000 });
  expect(onEpoch.mock.calls[0]?.[0]).toBeGreaterThan(0);
  await recovered.close();

  await using returned = await openNode();
  const call = client.commands.set({ name: 'c', on: true }, { timeoutMs: 120_000 });
  const read = () => client.read('flags', { timeoutMs: 20 });
  await vi.waitFor(() => expect(read()).rejects.toThrow('earlier epoch'), 60_000);
  expect(await returned.read((state) => [...state.flags.keys()])).toEqual(['a']);
  await returned.close();
  await using _again = await openNode('new');
  expect(await call).toBe(3);
  expect(onEpoch).toHaveBeenCalledOnce();
});

it('calls are executed once, and views continue with the newest value, when the node restarts', async () => {
  let node = await openNode();
  const client = connect<typeof config>(`ws://127.0.0.1:${port}`, { WebSocket: LosingSocket });
  const seen: string[] = [];
  const following = (async () => {
    for await (const flags of client.watch('flags')) {
      expectTypeOf(flags).toEqualTypeOf<Map<string, boolean>>();
      seen.push([...flags.keys()].join());
      if (flags.has('last')) break;
    }
  })();
  try {
    LosingSocket.isLosing = true;
    expect(await client.commands.set({ name: 'a', on: true })).toBe(1);
    await node.close();
    const waiting = client.commands.set({ name: 'b', on: true });
    node = await openNode();
    expect(await waiting).toBe(2);
    expect(await client.commands.set({ name: 'last', on: true })).toBe(3);
    await following;
    expect(seen.at(-1)).toBe('a,b,last');
    expect(new Set(seen).size).toBe(seen.length);
  } finally {
    client.close();
    await node.close();
  }
  await expect(client.commands.set({ name: 'a', on: true })).rejects.toMatchObject({ code: 'CLOSED' });
});

it('an error says that the effect is unknown if the call was sent before on a lost connection', async () => {
  await using _node = await openNode();
  const client = connect<typeof config>(`ws://127.0.0.1:${port}`, { WebSocket: LosingSocket });
  await expect(client.commands.fail()).rejects.toMatchObject({ code: 'COMMAND_FAILED', effect: 'none' });
  LosingSocket.isLosing = true;
  await expect(client.commands.fail()).rejects.toMatchObject({ code: 'COMMAND_FAILED', effect: 'unknown' });
  client.close();
});

it('only what is offered can be used, and only by listed pages', async () => {
  await using _node = await openNode();
  const client = connect<typeof config>(`ws://127.0.0.1:${port}`, { WebSocket });
  await expect(client.commands.reset()).rejects.toThrow(
    /"reset" is not offered to clients: clients may use set, fail/,
  );
  await expect(client.watch('secret').next()).rejects.toThrow(/"secret" is not offered/);
  client.close();
  const answerTo = (origin: string) =>
    new Promise<string>((resolve) => {
      const socket = new WebSocket(`ws://127.0.0.1:${port}`, { origin });
      socket.on('error', ({ message }) => resolve(message));
      socket.on('open', () => {
        socket.close();
        resolve('open');
      });
    });
  expect(await answerTo('https://example.com')).toMatch(/403/);
  expect(await answerTo('https://example.org')).toBe('open');
});

const flag = { name: 'a', on: true };

function connectTo(...ports: readonly number[]) {
  const client = connect<typeof config>(
    ports.map((each) => `ws://127.0.0.1:${each}`),
    { WebSocket },
  );
  onTestFinished(() => client.close());
  return client;
}

async function rawSocket(): Promise<WebSocket> {
  const socket = new WebSocket(`ws://127.0.0.1:${port}`).on('error', () => undefined);
  await once(socket, 'open');
  return socket;
}

it('a call that is aborted, too large or not plain data is not sent', async () => {
  await using _node = await openNode();
  const { set } = connectTo(port).commands;
  await set(flag);
  await expect(set(flag, { signal: AbortSignal.abort() })).rejects.toMatchObject({ effect: 'none' });
  await expect(set({ ...flag, name: 'x'.repeat(3e6) })).rejects.toMatchObject({ code: 'TOO_LARGE' });
  await expect(set({ ...flag, on: (() => true) as never })).rejects.toMatchObject({ code: 'NOT_PLAIN_DATA' });
  expect(await set({ ...flag, constructor: 1, toJSON: 1 } as typeof flag)).toBe(2);
});

it('a client works without randomUUID, which pages without TLS do not have', async () => {
  await using _node = await openNode();
  vi.stubGlobal('crypto', { getRandomValues: crypto.getRandomValues.bind(crypto) });
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(await connectTo(port).commands.set(flag)).toBe(1);
});

it('a client cannot use the idempotency keys of the application', async () => {
  await using node = await openNode();
  expect(await connectTo(port).commands.set(flag, { key: 'order' })).toBe(1);
  expect(await connectTo(port).commands.set(flag, { key: 'order' })).toBe(1);
  expect(await node.commands.set(flag, { key: 'order' })).toBe(2);
});

it('a client leaves a node without a leader for the next address', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  await using _node = await openNode();
  const other = await reservePorts();
  const peers = { n1: 'ws://127.0.0.1:0', n2: 'ws://127.0.0.1:1' };
  await using _cutOff = await open({
    machine: config,
    id: 'n1',
    directory: join(directory, 'other'),
    peers,
    serve: { port: other, commands: ['set'] },
  });
  const { set, reset } = connectTo(other, port).commands;
  const call = set(flag);
  for (let ping = 0; ping < 3; ping++) {
    // When this is answered, the last ping was too.
    await expect(reset()).rejects.toMatchObject({ code: 'NOT_OFFERED' });
    vi.advanceTimersByTime(2000);
  }
  expect(await call).toBe(1);
});

it('messages that expand when they are decoded, or reuse a number, close the connection', async () => {
  await using _node = await openNode();
  let doubled: unknown[] = [];
  for (let level = 0; level < 20; level++) doubled = [doubled, doubled];
  for (const messages of [
    [new Packr({ structuredClone: true }).pack([1, 'call', 'set', doubled, 'key', 1000])],
    [new Packr({ bundleStrings: true }).pack([1, 'call', 'set', flag, 'key', 1000])],
    [encode([1, 'watch', 'flags']), encode([1, 'watch', 'flags'])],
  ]) {
    const socket = await rawSocket();
    for (const message of messages) socket.send(message);
    expect((await once(socket, 'close'))[0]).toBe(1007);
  }
  const socket = await rawSocket();
  socket.send(encode([1, 'call', 'set', new Array(1000).fill({ ['k'.repeat(100_000)]: 0 }), 'key', 1000]));
  expect(String(await once(socket, 'message'))).toContain('TOO_LARGE');
});

it('a client that does not read its answers is disconnected', async () => {
  await using node = await openNode();
  await node.commands.set({ name: 'x'.repeat(1e6), on: true });
  const socket = await rawSocket();
  socket.pause();
  for (let number = 1; number <= 200; number++) socket.send(encode([number, 'watch', 'flags']));
  expect(await connectTo(port).commands.set(flag)).toBe(2);
  socket.resume();
  await new Promise((resolve) => socket.on('close', resolve));
});

it('idle connections give way to clients, which are limited, and do not keep the node from closing', async () => {
  const node = await open({ machine: config, id: 'n1', directory, serve: { port }, connectionsMax: 1 });
  const first = createConnection(port, '127.0.0.1');
  await once(first, 'connect');
  const [client] = await Promise.all([rawSocket(), once(first, 'close')]);
  await expect(rawSocket()).rejects.toThrow();
  expect(client.readyState).toBe(WebSocket.OPEN);
  const idle = createConnection(port, '127.0.0.1').on('error', () => undefined);
  await once(idle, 'connect');
  await Promise.all([node.close(), new Promise((resolve) => idle.on('close', resolve))]);
});

const positive = (value: unknown) =>
  Promise.resolve(
    typeof value === 'number' && value >= 0 ? { value } : { issues: [{ message: 'negative' }] },
  );
const schema = { '~standard': { version: 1, vendor: 'test', validate: positive } } as const;
const numbers = machine({
  initial: { log: { next: 0, events: new Map() } as EventLog<number> },
  commands: {
    append: ({ log }, number: number) => void log.events.set(log.next++, number),
    hang: (_, text: string) => text.length,
  },
  schemas: {
    append: schema,
    hang: {
      '~standard': { version: 1, vendor: 'test', validate: () => new Promise<never>(() => undefined) },
    },
  },
  views: { log: (state) => state.log, at: (state, position: number) => state.log.events.get(position) },
  viewSchemas: { at: schema },
});
const offer = { commands: ['append', 'hang'], views: ['log', 'at'] } as const;
const openNumbers = () => open({ machine: numbers, id: 'n1', directory, serve: { port, ...offer } });

function numbersClient(Socket: typeof WebSocket = WebSocket, path = '') {
  const client = connect<typeof numbers>(`ws://127.0.0.1:${port}${path}`, { WebSocket: Socket });
  onTestFinished(() => client.close());
  return client;
}

it('many calls keep their order, and a consumer gets each event once, through lost connections', async () => {
  await using _node = await openNumbers();
  const client = numbersClient(LosingSocket as typeof WebSocket);
  const all = Array.from({ length: 1500 }, (_, number) => number);
  const calls = Promise.all(all.map((number) => client.commands.append(number, { timeoutMs: 60_000 })));
  const seen: number[] = [];
  for await (const { position, event } of client.events('log', { from: 0 })) {
    if (position % 600 === 1) LosingSocket.isLosing = true;
    if (seen.push(event) === all.length) break;
  }
  await calls;
  expect(seen).toEqual(all);
  LosingSocket.isLosing = false;
});

it('views are read and watched with validated inputs', async () => {
  await using node = await openNumbers();
  const client = numbersClient();
  const values = [0, 1].map((input) => client.watch('at', { input }));
  await node.commands.append(7);
  expect(await Promise.all(values.map(async (each) => (await each.next()).value))).toEqual([7, undefined]);
  const value = await client.read('at', { input: 0 });
  expectTypeOf(value).toEqualTypeOf<number | undefined>();
  expect(value).toBe(7);
  // @ts-expect-error The input is required.
  await expect(client.read('at')).rejects.toMatchObject({ code: 'INVALID_INPUT', effect: 'none' });
  await expect(client.events('log', { from: 1, epoch: 5 }).next()).rejects.toMatchObject({
    code: 'EVENTS_RESTORED',
  });
  await expect(client.events('at', { input: 0, from: 0 }).next()).rejects.toThrow(/must have the form/);
});

it('a watch outlasts the slow timers of a background tab, and throws when no node confirms it', async () => {
  const node = await openNumbers();
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'Date'] });
  onTestFinished(() => void vi.useRealTimers());
  let connections = 0;
  class CountedSocket extends WebSocket {
    readonly number = ++connections;
  }
  const client = numbersClient(CountedSocket as typeof WebSocket);
  const values = client.watch('at', { input: 0 });
  await values.next();
  for (let minute = 0; minute < 10; minute++) {
    vi.setSystemTime(Date.now() + 60_000);
    vi.advanceTimersByTime(2000);
    await client.read('log');
  }
  await node.commands.append(7);
  expect([(await values.next()).value, connections]).toEqual([7, 1]);
  await node.close();
  vi.advanceTimersByTime(10_000);
  const end = values.next().catch(({ code }) => code);
  await expect.poll(() => [vi.advanceTimersByTime(2000), Promise.race([end, 'open'])][1]).toBe('STALE');
});

it('the large inputs and slow validations of one client do not hold up another', async () => {
  await using _node = await openNumbers();
  const socket = await rawSocket();
  for (let number = 1; number <= 16; number++)
    socket.send(encode([number, 'call', 'hang', 'x'.repeat(1.9e6), undefined, 60_000]));
  expect(String(await once(socket, 'message'))).toContain('OVERLOADED');
  await numbersClient().commands.append(1);
});

it('a message is judged by the memory that it would need, before it is decoded', async () => {
  await using _node = await openNumbers();
  const socket = await rawSocket();
  socket.send(encode([7, 'call', 'append', Array(200_000).fill(new Map()), undefined, 60_000]));
  const [answer] = await once(socket, 'message');
  expect(decode(answer)).toMatchObject({ 0: 7, 2: 'TOO_LARGE' });
  // Each of these arrays announces 33 million elements.
  socket.send(Buffer.from('dd01ffffff'.repeat(100), 'hex'));
  expect((await once(socket, 'close'))[0]).toBe(1007);
});

it('a client cannot fill the memory with watches that differ in their inputs', async () => {
  await using node = await openNode();
  await node.commands.set({ name: 'x'.repeat(1e6), on: true });
  const greedy = connectTo(port);
  const other = connectTo(port);
  const watch = (client: typeof greedy, input: number) => client.watch('flags', { input } as never).next();
  const watches = await Promise.allSettled(Array.from({ length: 25 }, (_, input) => watch(greedy, input)));
  expect(watches.at(-1)).toMatchObject({ reason: { code: 'OVERLOADED' } });
  expect((await watch(other, -1)).done).toBe(false);
});

it('a page with large cookies connects', async () => {
  await using _node = await openNumbers();
  await once(new WebSocket(`ws://127.0.0.1:${port}`, { headers: { cookie: 'a'.repeat(100_000) } }), 'open');
});

// Only Linux has further loopback addresses by default.
it.runIf(process.platform === 'linux')('one address cannot take all connections', async () => {
  await using _node = await open({
    machine: numbers,
    id: 'n1',
    directory,
    serve: { port, ...offer },
    connectionsMax: 2,
  });
  for (let count = 0; count < 2; count++)
    await once(new WebSocket(`ws://127.0.0.1:${port}`, { localAddress: '127.0.0.2' }), 'open');
  await numbersClient().commands.append(1);
});

it("clients connect under a path of the application's server, beside its own routes and WebSockets", async () => {
  const server = createServer((_, response) => response.end('page')).listen(port, '127.0.0.1');
  onTestFinished(() => void server.close().closeAllConnections());
  new WebSocketServer({ server }).on('connection', (socket) => socket.close(4000));
  await using _node = await open({
    machine: numbers,
    id: 'n1',
    directory,
    serve: { server, path: '/state', ...offer, insecureAllowAnyClient: true },
  });
  await numbersClient(WebSocket, '/state').commands.append(1);
  expect(await (await fetch(`http://127.0.0.1:${port}/state`)).text()).toBe('page');
  expect((await once(new WebSocket(`ws://127.0.0.1:${port}/chat`), 'close'))[0]).toBe(4000);
});

/** Loses the connection once, after a call was sent and before its answer arrives. */
class LosingSocket extends WebSocket {
  static isLosing = false;

  override send(data: Uint8Array): void {
    super.send(data, () => {
      if (!LosingSocket.isLosing) return;
      LosingSocket.isLosing = false;
      this.terminate();
    });
  }
}

it('a watch that falls behind its node throws, and a quick one is not delayed by it', async () => {
  const realNow = performance.now.bind(performance);
  const time = { extraMs: 0 };
  const now = vi.spyOn(performance, 'now').mockImplementation(() => realNow() + time.extraMs);
  onTestFinished(() => now.mockRestore());
  const counter = machine({
    initial: { n: 0 },
    commands: { add: (state) => ++state.n },
    views: {
      quick: (state) => state.n,
      slow(state) {
        time.extraMs += 5000;
        return state.n;
      },
    },
  });
  const serve = { port, views: ['quick', 'slow'] } as const;
  await using node = await open({ machine: counter, id: 'n1', directory, serve });
  const client = connect<typeof counter>(`ws://127.0.0.1:${port}`, { WebSocket });
  onTestFinished(() => client.close());
  const quick = client.watch('quick');
  const slow = client.watch('slow', { staleMs: 300 });
  for (const value of [0, 1]) {
    expect([(await quick.next()).value, (await slow.next()).value]).toEqual([value, value]);
    await node.commands.add();
  }
  expect((await quick.next()).value).toBe(2);
  await expect(slow.next()).rejects.toMatchObject({ code: 'STALE' });
});

it("a token in the address reaches authorize on the application's server, and a refusal names its status", async () => {
  const server = createServer((_, response) => response.writeHead(404).end()).listen(port, '127.0.0.1');
  onTestFinished(() => void server.close());
  await using _node = await open({
    machine: numbers,
    id: 'n1',
    directory,
    serve: { server, path: '/state', ...offer, authorize: ({ url }) => url === '/state?token=right' },
  });
  await numbersClient(WebSocket, '/state?token=right').commands.append(1);
  for (const [path, status] of [
    ['/state?token=wrong', /401.*authorize/],
    ['/other', /404.*path/],
  ] as const) {
    const client = numbersClient(WebSocket, path);
    await expect.poll(() => client.read('log', { timeoutMs: 20 }).catch(String)).toMatch(status);
  }
});

it('the first diagnosis knows what callers and clients have experienced before it', async () => {
  await using node = await openNode();
  const url = `ws://127.0.0.1:${port}`;
  const client = connect<typeof config>(url, { WebSocket });
  onTestFinished(() => client.close());
  await once(new WebSocket(url, { origin: 'https://other.example.org' }), 'error');
  const impatient = new AbortController();
  const aborted = node.commands.set({ name: 'x', on: true }, { signal: impatient.signal });
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  impatient.abort();
  await Promise.allSettled([
    client.commands.reset(),
    node.commands.set({ name: 'x'.repeat(3e6), on: true }),
    aborted,
    node.read((state) => Object(state).missing.name),
  ]);
  const { verdict, history } = await node.explain();
  expect(verdict).not.toBe('healthy');
  expect(history.map(({ fact }) => fact.split(',')[0])).toEqual(
    expect.arrayContaining(['ORIGIN_REFUSED', 'NOT_OFFERED', 'TOO_LARGE', 'TIMED_OUT', 'VIEW_FAILED']),
  );
});
