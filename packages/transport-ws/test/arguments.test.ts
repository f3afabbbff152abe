/** Invalid arguments of callers without TypeScript: they cause a typed error at once and do not affect connections. */
import { runInNewContext } from 'node:vm';
import { isSynodError, Random } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';
import { afterEach, describe, expect, it } from 'vitest';
import { createWebSocketTransport, type WebSocketTransport } from '../src/index.js';
import { bytesOf, closeNodes, startNode, startPair } from './test-node.js';

afterEach(closeNodes);

const invalidValues: readonly unknown[] = [
  null,
  true,
  -1,
  0.5,
  Number.NaN,
  2 ** 31,
  5n,
  '',
  'text',
  Symbol('odd'),
  [],
  [null],
  {},
  Object.create(null),
  () => 1,
  new ArrayBuffer(2),
  new DataView(new ArrayBuffer(2)),
];

/** Calls a function with arguments of any type. Returns what it threw or rejected with. */
async function thrownBy(owner: object, name: string, args: readonly unknown[]): Promise<unknown> {
  const method: unknown = Reflect.get(owner, name);
  if (typeof method !== 'function') throw new Error(`${name} is no function`);
  try {
    await Reflect.apply(method, owner, [...args]);
    return undefined;
  } catch (error) {
    return error;
  }
}

describe('every function of a transport', () => {
  const right: Readonly<
    Record<
      keyof Omit<
        WebSocketTransport,
        'local' | 'address' | 'isUnprotected' | 'cluster' | 'payloadBytesMax' | symbol
      >,
      unknown[]
    >
  > = {
    send: ['b', 0, bytesOf('x'), 'protocol'],
    waitForPeer: ['b', { timeoutMs: 1000 }],
    ready: ['b', 'protocol'],
    call: ['b', 'echo', bytesOf('x'), { timeoutMs: 1000 }],
    handle: ['other', () => {}],
    updatePeers: [{}],
    renewTls: [{ key: '', cert: '', ca: '' }],
    start: [{}, ''],
    connected: [],
    stats: [],
    close: [{ drainMs: 0 }],
  };

  it.each(Object.entries(right).filter(([name]) => name !== 'close'))(
    '%s throws only typed errors and affects no connection',
    async (name, args) => {
      const { a, b } = await startPair();
      b.transport.handle('echo', ({ payload }) => payload);
      for (const [position] of args.entries()) {
        for (const value of invalidValues) {
          // An empty record of peers is valid and closes the connection.
          if (name === 'updatePeers' && describeValue(value) === 'an object') continue;
          const thrown = await thrownBy(a.transport, name, args.with(position, value));
          const described = `${name}, argument ${position}: ${typeof value}, ${String(thrown)}`;
          expect(thrown === undefined || isSynodError(thrown), described).toBe(true);
        }
      }
      expect(await a.transport.call('b', 'echo', bytesOf('still'))).toEqual(bytesOf('still'));
      expect(b.recorder.all('peerDown')).toEqual([]);
    },
  );

  it('close rejects invalid options and then closes nothing', async () => {
    const { a } = await startPair();
    for (const value of [null, 5, 'text'])
      expect(await thrownBy(a.transport, 'close', [value])).toMatchObject({ code: 'INVALID_ARGUMENT' });
    for (const drainMs of invalidValues.filter((value) => value !== 0.5))
      expect(await thrownBy(a.transport, 'close', [{ drainMs }])).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(a.transport.connected()).toEqual(['b']);
  });
});

describe('every option of a transport', () => {
  const common = { cluster: 'test', id: 'a', listen: { port: 0 }, peers: {} };
  const names = ['cluster', 'id', 'listen', 'peers', 'token', 'tls', 'random', 'clock', 'limits'];
  names.push('heartbeatMs', 'reconnect', 'onEvent');

  it.each(names)('%s is accepted, or rejected by an error that names it', (name) => {
    let refusals = 0;
    for (const value of invalidValues) {
      try {
        Reflect.apply(createWebSocketTransport, undefined, [{ ...common, [name]: value }]);
      } catch (error) {
        refusals++;
        expect(isSynodError(error), `${name}: ${String(error)}`).toBe(true);
      }
    }
    expect(refusals).toBeGreaterThan(invalidValues.length / 2);
  });
});

describe('an unknown option', () => {
  it.each([
    ['token', { tokn: 'sixteen bytes or more' }],
    ['host', { listen: { port: 0, hots: '::' } }],
    ['port', { listen: { port: 0, additional: [{ host: '::1', prot: 0 }] } }],
    ['cluster', { clusterId: 'orders' }],
    ['frameBytesMax', { limits: { frameByteMax: 4096 } }],
    ['delayMsMax', { reconnect: { delayMSMax: 1 } }],
    ['mutual', { tls: { mutal: true } }],
  ])('is refused with the nearest name: %s', (nearest, wrong) => {
    const options = { id: 'a', listen: { port: 0 }, peers: {}, ...wrong };
    expect(() => Reflect.apply(createWebSocketTransport, undefined, [options])).toThrow(`mean ${nearest}?`);
  });

  it.each([
    ['start', 'onMessage', [{ onMesage() {} }]],
    ['waitForPeer', 'signal', ['b', { singal: undefined }]],
    ['call', 'timeoutMs', ['b', 'echo', undefined, { timeout: 1 }]],
    ['close', 'drainMs', [{ drain: 1 }]],
  ])('is refused by %s', async (name, nearest, args) => {
    const transport = createWebSocketTransport({ id: 'a', listen: { port: 0 }, peers: {} });
    expect(String(await thrownBy(transport, name, args))).toContain(`mean ${nearest}?`);
  });
});

describe('byte arrays of another realm', () => {
  const foreign: Uint8Array = runInNewContext('Uint8Array.of(1, 2, 3)');

  it('can be sent, passed to calls and returned', async () => {
    expect(foreign).not.toBeInstanceOf(Uint8Array);
    const { a, b } = await startPair();
    const arrived: number[][] = [];
    b.recorder.beforePayload = (payload) => arrived.push([...payload]);
    expect(a.transport.send('b', foreign)).toBe(true);
    await b.recorder.until(() => arrived.length === 1);
    expect(arrived).toEqual([[1, 2, 3]]);
    b.transport.handle('foreign', ({ payload }) => (payload.length === 3 ? foreign : new Uint8Array(0)));
    expect(await a.transport.call('b', 'foreign', foreign)).toEqual(Uint8Array.of(1, 2, 3));
  });
});

describe('nodes with equal random sources', () => {
  it('reconnect after different delays', async () => {
    const waits = new Map<string, number[]>();
    for (const random of [() => ({ random: new Random(1) }), () => ({})]) {
      waits.clear();
      const peers = { z: 'ws://127.0.0.1:1' };
      const reconnect = { baseMs: 100, delayMsMax: 100 };
      const nodes = await Promise.all(
        ['n1', 'n2', 'n3', 'n4', 'n5'].map((id) => startNode(id, { ...random(), peers, reconnect })),
      );
      for (const { transport, recorder } of nodes) {
        await recorder.until(() => recorder.events('retrying').length >= 3);
        waits.set(
          transport.local,
          recorder.events('retrying').map(({ delayMs }) => delayMs),
        );
      }
      const first = [...waits.values()].flatMap((delays) => delays.slice(0, 3));
      expect(new Set(first).size).toBe(first.length);
    }
  });
});

describe('the error for a likely mistake', () => {
  it.each([[[{ id: 'a', address: 'ws://h:1' }]], [['ws://h:1']], [new Map([['a', 'ws://h:1']])]])(
    'shows the shape of peers: %o',
    (peers) => {
      const options = { id: 'a', listen: { port: 0 }, peers: peers as never };
      expect(() => createWebSocketTransport(options)).toThrow("such as { n1: 'ws://");
    },
  );

  it('says that the transport has not been started', async () => {
    const peers = { b: 'ws://127.0.0.1:1' };
    const transport = createWebSocketTransport({ id: 'a', peers, listen: { port: 0 } });
    const message = expect.stringContaining('a has not been started');
    await expect(transport.waitForPeer('b', { timeoutMs: 1 })).rejects.toMatchObject({
      code: 'TIMED_OUT',
      message,
    });
    await expect(transport.call('b', 'echo')).rejects.toMatchObject({ code: 'NOT_CONNECTED', message });
  });

  it('names the unknown method and its node', async () => {
    const { a } = await startPair();
    await expect(a.transport.call('b', 'nope')).rejects.toThrow('b has no handler for the method "nope"');
  });
});
