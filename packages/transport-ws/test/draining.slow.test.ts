import { ManualClock } from '@synod/core/memory';
import { FaultProxy } from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import {
  bytesOf,
  closeNodes,
  failureOf,
  nextTurn,
  portOf,
  startNode,
  startPair,
  type TestNode,
  untilUp,
} from './test-node.js';

afterEach(closeNodes);

/** Connects two nodes through a proxy. Their clock is not advanced, so no timeout ends a wait by itself. */
async function startBehindProxy() {
  const clock = new ManualClock();
  const b = await startNode('b', { peers: { a: 'ws://127.0.0.1:1' }, clock });
  const proxy = await FaultProxy.start(`ws://127.0.0.1:${portOf(b)}`);
  onTestFinished(() => proxy.close());
  const a = await startNode('a', { peers: { b: proxy.url }, clock });
  await Promise.all([untilUp(a, 'b'), untilUp(b, 'a')]);
  return { a, b, proxy, clock };
}

/** Sends until both lanes are full, and returns the number of accepted messages. */
function fillLanes({ transport }: TestNode, peer: string): number {
  const payload = new Uint8Array(200_000);
  let accepted = 0;
  for (const lane of ['snapshot', 'protocol'] as const)
    while (transport.send(peer, payload, lane)) accepted++;
  return accepted;
}

const allDelivered = { unconfirmed: [], payloadsLost: 0 };

describe('close with drainMs', () => {
  it('delivers more answers than fit into the socket and the lane', async () => {
    const { a, b } = await startPair();
    let started = 0;
    let closing: Promise<unknown> | undefined;
    b.transport.handle('report', () => {
      if (++started === 30) closing = b.transport.close({ drainMs: 60_000 });
      return new Uint8Array(400_000);
    });
    await Promise.all(Array.from({ length: 30 }, () => a.transport.call('b', 'report')));
    expect(await closing).toEqual(allDelivered);
  });

  it.each(['before', 'during'])(
    'does not wait for a handler whose caller gave up %s the close',
    async (when) => {
      const { a, b } = await startBehindProxy();
      const caller = new AbortController();
      const started = new Promise<void>((resolve) =>
        b.transport.handle('hang', () => new Promise(() => resolve())),
      );
      const failure = failureOf(a.transport.call('b', 'hang', undefined, { signal: caller.signal }));
      await started;
      if (when === 'before') caller.abort();
      const closing = b.transport.close({ drainMs: 60_000 });
      await nextTurn();
      caller.abort();
      expect(await failure).toMatchObject({ code: 'ABORTED' });
      expect(await closing).toEqual(allDelivered);
    },
  );

  it.each(['a', 'b', 'ab'])('delivers the accepted messages of both ends when closing %s', async (ids) => {
    const { a, b } = await startPair();
    const accepted = [fillLanes(a, 'b'), fillLanes(b, 'a')];
    const closing = [a, b].filter(({ transport }) => ids.includes(transport.local));
    for (const report of await Promise.all(
      closing.map(({ transport }) => transport.close({ drainMs: 60_000 })),
    ))
      expect(report).toEqual(allDelivered);
    expect([b.recorder.payloads.length, a.recorder.payloads.length]).toEqual(accepted);
  });

  it('waits for a slow peer, and meanwhile accepts no further messages', async () => {
    const { a, b, proxy, clock } = await startBehindProxy();
    proxy.hold('fromClient');
    const accepted = fillLanes(a, 'b');
    const closing = a.transport.close({ drainMs: 60_000 });
    await nextTurn();
    expect([a.transport.send('b', bytesOf('late')), await a.transport.ready('b')]).toEqual([false, false]);
    clock.advance(1500);
    proxy.release();
    expect(await closing).toEqual(allDelivered);
    expect(b.recorder.payloads).toHaveLength(accepted);
  });

  it('reports what a peer that stopped reading did not get', async () => {
    const { a, proxy, clock } = await startBehindProxy();
    proxy.hold('fromClient');
    const accepted = fillLanes(a, 'b');
    const closing = a.transport.close({ drainMs: 100 });
    for (const ms of [100, 500]) {
      await nextTurn();
      clock.advance(ms);
    }
    const { unconfirmed, payloadsLost } = await closing;
    expect(unconfirmed).toEqual(['b']);
    expect(payloadsLost).toBeGreaterThan(accepted / 2);
    expect(a.transport.stats().payloadsLost).toBe(payloadsLost);
    proxy.close();
  });

  it('lets open calls end, starts no new ones on either side, and notifies the peers', async () => {
    const { a, b } = await startPair();
    const release: (() => void)[] = [];
    for (const { transport } of [a, b])
      transport.handle('hold', () => new Promise((resolve) => release.push(() => resolve(bytesOf('done')))));
    const calls = [a.transport.call('b', 'hold', bytesOf('')), b.transport.call('a', 'hold', bytesOf(''))];
    while (release.length < 2) await new Promise((resolve) => setImmediate(resolve));
    let closed = false;
    const closing = b.transport.close({ drainMs: 10_000 }).then(() => {
      closed = true;
    });
    // The peer learns of it with the next frame.
    let refusal: unknown = 'the promise was fulfilled';
    for (;;) {
      refusal = await failureOf(a.transport.call('b', 'missing', bytesOf('')));
      if ((refusal as { code?: string }).code === 'DRAINING') break;
    }
    expect(refusal).toMatchObject({ code: 'DRAINING', effect: 'none', retryable: true });
    expect(await failureOf(b.transport.call('a', 'hold', bytesOf('')))).toMatchObject({
      code: 'CLOSED',
      effect: 'none',
    });
    expect(closed).toBe(false);
    for (const free of release) free();
    expect(await Promise.all(calls)).toEqual([bytesOf('done'), bytesOf('done')]);
    await closing;
  });

  it('ends at its deadline, when open calls fail with unknown effect', async () => {
    const clock = new ManualClock();
    const { a, b } = await startPair({ clock });
    let call: Promise<unknown> | undefined;
    await new Promise<void>((begun) => {
      b.transport.handle('never', () => {
        begun();
        return new Promise(() => {});
      });
      call = failureOf(a.transport.call('b', 'never', bytesOf('')));
    });
    const closing = b.transport.close({ drainMs: 100 });
    await nextTurn();
    clock.advance(99);
    await nextTurn();
    expect(b.transport.connected()).toEqual(['a']);
    clock.advance(1);
    expect(await closing).toEqual({ unconfirmed: ['a'], payloadsLost: 0 });
    expect(await call).toMatchObject({ code: 'PEER_LOST', effect: 'unknown' });
  });

  it('ends as soon as nothing is open, and rejects invalid values', async () => {
    // This clock is not advanced, so no timeout can end the wait.
    const { a, b } = await startPair({ clock: new ManualClock() });
    for (const drainMs of [-1, Number.NaN, 2 ** 31])
      expect(await failureOf(a.transport.close({ drainMs }))).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(a.transport.connected()).toEqual(['b']);
    await Promise.all([a.transport.close({ drainMs: 60_000 }), b.transport.close({ drainMs: 60_000 })]);
  });
});
