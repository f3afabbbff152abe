/** Clients that are not nodes: commands and views over WebSocket, also after interruptions. */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createConnection } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { reservePorts } from '@synod/testing/processes';
import { Packr } from 'msgpackr';
import { afterEach, beforeEach, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { connect } from '../src/client.js';
import { machine, open } from '../src/index.js';
import { encode } from '../src/state/codec.js';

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

const openNode = () =>
  open({
    machine: config,
    id: 'n1',
    directory,
    serve: { port, commands: ['set', 'fail'], views: ['flags'], origins: ['https://example.org'] },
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

it('idle connections are limited, and do not keep the node from closing', async () => {
  const node = await open({ machine: config, id: 'n1', directory, serve: { port, connectionsMax: 1 } });
  const idle = createConnection(port, '127.0.0.1');
  await once(idle, 'connect');
  await expect(rawSocket()).rejects.toThrow();
  await Promise.all([node.close(), once(idle, 'close')]);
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
