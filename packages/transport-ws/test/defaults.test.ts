/** A transport with few options, and two nodes whose options differ. */
import { getEventListeners } from 'node:events';
import { createServer } from 'node:http';
import { ManualClock } from '@synod/core/memory';
import { reservePorts } from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it } from 'vitest';
import { createAuthority, issueCertificate } from '../src/certificates.js';
import {
  createWebSocketTransport,
  UnprotectedTransportError,
  type WebSocketTransportOptions,
} from '../src/index.js';
import {
  bytesOf,
  closeNodes,
  failureOf,
  nextTurn,
  startNode,
  startPair,
  untilDown,
  urlOf,
} from './test-node.js';

afterEach(closeNodes);

it('two nodes need only their ids and one list of peers', async () => {
  const peers = {
    a: `ws://127.0.0.1:${await reservePorts()}`,
    b: `ws://127.0.0.1:${await reservePorts()}/path`,
  };
  const a = createWebSocketTransport({ id: 'a', peers });
  const b = createWebSocketTransport({ id: 'b', peers });
  const kept: unknown[] = [];
  await Promise.all([a.start(), b.start({ onMessage: (...message) => kept.push(message) })]);
  await Promise.all([a.waitForPeer('b'), b.waitForPeer('a')]);
  expect(b.address?.url).toBe(peers.b);
  a.send('b', bytesOf('hello'));
  await Promise.all([a.close({ drainMs: 60_000 }), b.close({ drainMs: 60_000 })]);
  expect(kept).toEqual([['a', bytesOf('hello')]]);
});

it.each([
  ['ws://10.0.0.1:7001', 'set token or tls'],
  ['ws://127.0.0.1.example.org:7001', 'set token or tls'],
  ['wss://localhost/synod', 'set tls, or set listen'],
])('a node does not listen at %s by default', (address, remedy) => {
  expect(() => createWebSocketTransport({ id: 'a', peers: { a: address } })).toThrow(remedy);
});

it.each<[string, Partial<WebSocketTransportOptions>]>([
  ['0.0.0.0', { listen: { host: '0.0.0.0', port: 0 } }],
  ['::', { listen: { port: 0, additional: [{ host: '::', port: 0 }] } }],
  ['node.example', { listen: { host: 'node.example', port: 0 } }],
  ['proxy.example', { listen: { port: 0 }, peers: { a: 'wss://proxy.example/peers' } }],
  ['the path /peers', { listen: { server: createServer(), path: '/peers' } }],
])('a node that others can reach at %s needs a token or insecureAllowAnyPeer', (place, exposed) => {
  const create = (more: Partial<WebSocketTransportOptions>) =>
    createWebSocketTransport({ id: 'a', peers: { a: 'ws://127.0.0.1:1' }, ...exposed, ...more });
  expect(() => create({})).toThrow(UnprotectedTransportError);
  expect(() => create({ insecureAllowAnyPeer: false })).toThrow(`reach this node at ${place}`);
  expect(() => create({ insecureAllowAnyPeer: 'false' as never })).toThrow('insecureAllowAnyPeer is');
  expect(create({ insecureAllowAnyPeer: true }).isUnprotected).toBe(true);
  expect(create({ insecureAllowAnyPeer: true, token: 'x'.repeat(16) }).isUnprotected).toBe(false);
  expect(create({ token: 'x'.repeat(16) }).isUnprotected).toBe(false);
});

it.each([{ mutual: false }, { insecureSkipVerify: true }, { mutual: true, insecureSkipVerify: true }])(
  'TLS with %j needs a token to listen for other machines by default',
  (lax) => {
    const authority = createAuthority({ name: 'test', days: 1 });
    const tls = { ...issueCertificate(authority, { dnsNames: ['a'], days: 1 }), ca: authority.cert };
    const strict = { id: 'a', peers: { a: 'wss://192.0.2.1:7001' }, tls };
    const options = { ...strict, tls: { ...tls, ...lax } };
    expect(() => createWebSocketTransport(options)).toThrow('anyone could connect');
    expect(() => createWebSocketTransport({ ...options, token: 'x'.repeat(16) })).not.toThrow();
    expect(() => createWebSocketTransport(strict)).not.toThrow();
  },
);

describe('waitForPeer', () => {
  it('says why the peer did not connect in time', async () => {
    const clock = new ManualClock();
    const b = await startNode('b', { peers: { a: 'ws://127.0.0.1:1' }, cluster: 'other' });
    const a = await startNode('a', { peers: { b: urlOf(b) }, clock });
    const failure = failureOf(a.transport.waitForPeer('b', { timeoutMs: 1000 }));
    await a.recorder.until(() => a.recorder.events('retrying').length > 0);
    clock.advance(1000);
    expect(await failure).toMatchObject({
      code: 'TIMED_OUT',
      message: expect.stringContaining('belongs to cluster'),
    });
  });

  it('ends when it is aborted, the peer is removed or the transport is closed', async () => {
    const peers = { a: 'ws://127.0.0.1:1', b: 'ws://127.0.0.1:1' };
    const { transport } = await startNode('c', { peers });
    const controller = new AbortController();
    const waits = [
      transport.waitForPeer('a', { signal: controller.signal }),
      transport.waitForPeer('b'),
      transport.waitForPeer('a'),
      transport.waitForPeer('unknown'),
    ].map(failureOf);
    controller.abort();
    transport.updatePeers({ a: peers.a });
    await transport.close();
    const codes = ['ABORTED', 'NOT_CONNECTED', 'CLOSED', 'INVALID_ARGUMENT'];
    expect(await Promise.all(waits)).toMatchObject(codes.map((code) => ({ code })));
  });
});

it('calls that share a signal do not look like a leak of listeners', async () => {
  const { a, b } = await startPair();
  b.transport.handle('echo', ({ payload }) => payload);
  const { signal } = new AbortController();
  const calls = Array.from({ length: 50 }, () => a.transport.call('b', 'echo', undefined, { signal }));
  expect(getEventListeners(signal, 'abort')).toHaveLength(1);
  await Promise.all(calls);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

describe('nodes with different settings', () => {
  it.each([
    [100, 5000],
    [5000, 100],
  ])('stay connected with heartbeats of %i and %i ms, and still detect silence', async (ofA, ofB) => {
    const clockA = new ManualClock();
    const clockB = new ManualClock();
    const { a, b } = await startPair(
      { heartbeatMs: ofA, clock: clockA },
      { heartbeatMs: ofB, clock: clockB },
    );
    for (let elapsedMs = 0; elapsedMs < 30_000; elapsedMs += 100) {
      for (const clock of [clockA, clockB]) clock.advance(100);
      await nextTurn();
    }
    expect([...a.recorder.all('peerDown'), ...b.recorder.all('peerDown')]).toEqual([]);
    clockA.advance(4 * ofA);
    await untilDown(a, 'b');
  });

  it('batch messages within the smaller frameBytesMax, and refuse larger calls', async () => {
    const { a, b } = await startPair({}, { limits: { frameBytesMax: 4096 } });
    for (let sent = 0; sent < 2000; sent++) a.transport.send('b', new Uint8Array(1000));
    await b.recorder.until(
      () => b.recorder.payloads.length === 2000 || b.recorder.all('peerDown').length > 0,
    );
    expect(await failureOf(a.transport.call('b', 'any', new Uint8Array(5000)))).toMatchObject({
      code: 'TOO_LARGE',
    });
    expect(b.recorder.all('peerDown')).toEqual([]);
  });
});

it('accepts timeouts with a fraction, as a deadline minus the current time gives', async () => {
  const timeoutMs = 20_000.5;
  const { a, b } = await startPair({ limits: { callTimeoutMs: timeoutMs, handshakeTimeoutMs: timeoutMs } });
  b.transport.handle('ping', () => Uint8Array.of(1));
  await a.transport.waitForPeer('b', { timeoutMs });
  expect(await a.transport.call('b', 'ping', undefined, { timeoutMs })).toEqual(Uint8Array.of(1));
  expect(await a.transport.close({ drainMs: timeoutMs })).toMatchObject({ unconfirmed: [] });
});
