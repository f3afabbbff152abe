import { createServer } from 'node:net';
import { type Clock, Random } from '@synod/core';
import { ManualClock } from '@synod/core/memory';
import { deferred } from '@synod/core/toolkit';
import { FaultProxy, reservePorts } from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { createWebSocketTransport, TransportListenError } from '../src/index.js';
import { sealHello } from '../src/mesh/handshake/handshake-frames.js';
import { platformClock } from '../src/sockets/platform-clock.js';
import { helloOfA, RawPeer } from './raw-peer.js';
import {
  bytesOf,
  CallRecorder,
  closeNodes,
  incarnationOf,
  nextTurn,
  portOf,
  startNode,
  startPair,
  untilUp,
  urlOf,
} from './test-node.js';

afterEach(closeNodes);

/** The clock of the platform, which also counts active timers. */
class CountingClock implements Clock {
  readonly #running = new Set<object>();

  get running(): number {
    return this.#running.size;
  }

  now(): number {
    return platformClock.now();
  }

  after(delayMs: number, callback: () => void): () => void {
    const timer = {};
    this.#running.add(timer);
    const cancel = platformClock.after(delayMs, () => {
      this.#running.delete(timer);
      callback();
    });
    return () => {
      this.#running.delete(timer);
      cancel();
    };
  }
}

async function openSockets(): Promise<string[]> {
  // The event loop removes a closed socket at the end of its turn.
  await nextTurn();
  await nextTurn();
  return process.getActiveResourcesInfo().filter((name) => name.startsWith('TCP'));
}

describe('close', () => {
  it('is reported to the peer as SHUT_DOWN, and its next attempt as PORT_CLOSED', async () => {
    const { a, b } = await startPair();
    await b.transport.close();
    await a.recorder.until(() => a.recorder.events('retrying').some(({ code }) => code === 'PORT_CLOSED'));
    expect(a.recorder.events('down').map(({ code }) => code)).toEqual(['SHUT_DOWN']);
  });

  it('is not what a peer sees that was only removed', async () => {
    const { a, b } = await startPair();
    b.transport.updatePeers({});
    await a.recorder.until(() => a.recorder.events('down').length > 0);
    expect(a.recorder.events('down')[0]?.code).toBeUndefined();
  });

  it('reports each disconnect once, sends queued data, and leaves no socket or timer open', async () => {
    const before = await openSockets();
    const clock = new CountingClock();
    const { a, b } = await startPair({ clock });
    a.transport.send('b', bytesOf('last words'));
    const closed = a.transport.close();
    await Promise.all([closed, a.transport.close()]);
    expect(a.recorder.all('peerDown')).toEqual([{ type: 'peerDown', peer: 'b', reason: 'a was closed' }]);
    await b.recorder.until(() => b.recorder.all('peerDown').length === 1);
    expect(b.recorder.payloads.map(({ text }) => text)).toEqual(['last words']);
    expect(a.transport.address).toBeUndefined();
    expect(a.transport.connected()).toEqual([]);
    expect(a.transport.send('b', bytesOf('x'))).toBe(false);
    await b.transport.close();
    expect(clock.running).toBe(0);
    expect(await openSockets()).toEqual(before);
  });

  it('leaves nothing open while connecting, during handshakes and during admissions', async () => {
    const before = await openSockets();
    const clock = new CountingClock();
    const b = await startNode('b', { clock, peers: { a: 'ws://127.0.0.1:1' } });
    b.recorder.decision = () => new Promise(() => {});
    const rawPeers = await Promise.all([1, 2, 3].map(() => RawPeer.connect(urlOf(b))));
    rawPeers[0]?.socket.send(sealHello(helloOfA()));
    await b.recorder.until(() => b.recorder.all('admit').length === 1);
    const a = await startNode('a', {
      clock,
      peers: { b: urlOf(b), c: 'ws://127.0.0.1:1' },
    });
    await Promise.all([a.transport.close(), b.transport.close()]);
    await Promise.all(rawPeers.map(({ closed }) => closed));
    expect(clock.running).toBe(0);
    expect(await openSockets()).toEqual(before);
    const callsBefore = b.recorder.calls.length;
    await nextTurn();
    await nextTurn();
    expect(b.recorder.calls.length).toBe(callsBefore);
  });

  it('waits for open calls and queued messages by default, and reports that all have arrived', async () => {
    const { a, b } = await startPair({ clock: new ManualClock() });
    const answer = deferred<Uint8Array>();
    b.transport.handle('slow', () => answer.promise);
    const call = a.transport.call('b', 'slow');
    for (let count = 0; count < 120; count++) a.transport.send('b', new Uint8Array(65_536), 'log');
    const closing = a.transport.close();
    await b.recorder.until(() => b.recorder.payloads.length === 120);
    answer.resolve(bytesOf('late'));
    expect(await call).toEqual(bytesOf('late'));
    expect(await closing).toEqual({ unconfirmed: [], payloadsLost: 0 });
  });

  it.each([
    [{ drainMs: 0 }, 1000],
    [undefined, 5000],
  ])('with %j reports a peer that does not respond within %i ms', async (options, waitMs) => {
    const clock = new ManualClock();
    const b = await startNode('b', {
      peers: { a: 'ws://127.0.0.1:1' },
      clock: new ManualClock(),
    });
    const proxy = await FaultProxy.start(`ws://127.0.0.1:${portOf(b)}`);
    const a = await startNode('a', { peers: { b: proxy.url }, clock });
    await untilUp(a, 'b');
    proxy.drop('both');
    const closing = a.transport.close(options);
    await nextTurn();
    clock.advance(waitMs);
    expect(await closing).toMatchObject({ unconfirmed: ['b'] });
    proxy.close();
  });

  it('ends its wait sooner if a later call has a shorter drainMs, but not if that has none', async () => {
    const clock = new ManualClock();
    const { a, b } = await startPair({ clock, heartbeatMs: 3_600_000 }, { heartbeatMs: 3_600_000 });
    b.transport.handle('endless', () => new Promise(() => {}));
    const onFailure = vi.fn();
    a.transport.call('b', 'endless', undefined, { timeoutMs: 120_000 }).catch(onFailure);
    const closings = [a.transport.close({ drainMs: 60_000 }), a.transport.close()];
    await nextTurn();
    clock.advance(30_000);
    await nextTurn();
    expect(onFailure).not.toHaveBeenCalled();
    const report = await a.transport.close({ drainMs: 0 });
    expect([report, ...(await Promise.all(closings))]).toEqual(
      Array(3).fill({ unconfirmed: ['b'], payloadsLost: 0 }),
    );
  });

  it('can be called from a callback', async () => {
    const { a, b } = await startPair();
    let closed: Promise<unknown> | undefined;
    b.recorder.beforePayload = () => {
      closed = b.transport.close();
    };
    a.transport.send('b', bytesOf('one'));
    a.transport.send('b', bytesOf('two'));
    await a.recorder.until(() => a.recorder.all('peerDown').length === 1);
    await closed;
    expect(b.recorder.all('peerDown')).toHaveLength(1);
  });

  it('can be called before and during start', async () => {
    const options = { cluster: 'test', id: 'a', listen: { port: 0 }, peers: {}, random: new Random(1) };
    const never = createWebSocketTransport(options);
    await never.close();
    await expect(never.start(new CallRecorder(), incarnationOf('a'))).rejects.toThrow('closed');
    const before = await openSockets();
    const closedEarly = createWebSocketTransport(options);
    const started = closedEarly.start(new CallRecorder(), incarnationOf('a'));
    await closedEarly.close();
    await started;
    expect(closedEarly.address).toBeUndefined();
    expect(await openSockets()).toEqual(before);
  });
});

describe('start', () => {
  it('reports what to do when the port is in use, and can be called again', async () => {
    const port = await reservePorts();
    const taken = createServer().listen(port, '127.0.0.1');
    await new Promise((resolve) => taken.once('listening', resolve));
    const transport = createWebSocketTransport({
      cluster: 'test',
      id: 'a',
      listen: { port },
      peers: {},
      random: new Random(1),
    });
    const failure = await transport
      .start(new CallRecorder(), incarnationOf('a'))
      .catch((error: unknown) => error);
    expect(failure).toBeInstanceOf(TransportListenError);
    expect(failure).toMatchObject({
      code: 'LISTEN_FAILED',
      effect: 'none',
      retryable: true,
      port,
      host: '127.0.0.1',
    });
    expect(String(failure)).toContain('another process uses this port');
    await new Promise((resolve) => taken.close(resolve));
    await transport.start(new CallRecorder(), incarnationOf('a'));
    expect(transport.address).toEqual({ host: '127.0.0.1', port, url: `ws://127.0.0.1:${port}` });
    await expect(transport.start(new CallRecorder(), incarnationOf('a'))).rejects.toThrow(
      'call start() only once',
    );
    await transport.close();
  });

  it('rejects a malformed incarnation', async () => {
    const transport = createWebSocketTransport({
      cluster: 'test',
      id: 'a',
      listen: { port: 0 },
      peers: {},
      random: new Random(1),
    });
    await expect(transport.start(new CallRecorder(), 'nonsense')).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
  });
});
