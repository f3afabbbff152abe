import { ManualClock } from '@synod/core/memory';
import { afterEach, describe, expect, it } from 'vitest';
import { bytesOf, closeNodes, failureOf, nextTurn, startPair } from './test-node.js';

afterEach(closeNodes);

describe('close with drainMs', () => {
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
    await closing;
    expect(await call).toMatchObject({ code: 'PEER_LOST', effect: 'unknown' });
  });

  it('ends as soon as nothing is open, and rejects invalid values', async () => {
    // This clock stands still, so no timeout can end the wait.
    const { a, b } = await startPair({ clock: new ManualClock() });
    for (const drainMs of [-1, 0.5, 2 ** 31])
      expect(await failureOf(a.transport.close({ drainMs }))).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(a.transport.connected()).toEqual(['b']);
    await Promise.all([a.transport.close({ drainMs: 60_000 }), b.transport.close({ drainMs: 60_000 })]);
  });
});
