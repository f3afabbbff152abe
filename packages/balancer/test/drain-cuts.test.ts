/** What `cutAfterMs` of a drain does to the requests that are still open. */
import { describe, expect, it } from 'vitest';
import { ask } from './fronts.js';
import { dial, longUpload, nextRequest, startFront } from './reporting-front.js';

const noBudget = { request: () => {}, tryRetry: () => false } as never;

describe.each([{}, { fetch }])('in the proxy with %o', (base) => {
  it('a read is retried outside the budget, and a write gets 502', async () => {
    const { a, url, upstream, nextReport, failures } = await startFront({ ...base, budget: noBudget });
    const read = ask(url);
    await nextRequest(a);
    dial(url, longUpload());
    await nextRequest(a);
    await upstream.drain('a', { cutAfterMs: 0 });
    expect([String((await read).body), failures()]).toEqual(['b', 0]);
    const cut = { server: 'a', cause: 'cut by a drain' };
    expect(await nextReport()).toMatchObject({ outcome: 'cut', status: 502, attempts: [cut] });
    expect(await nextReport()).toMatchObject({ outcome: 'complete', attempts: [cut, { server: 'b' }] });
  });

  it('a stream breaks visibly', async () => {
    const { a, url, upstream, nextReport, failures } = await startFront(base);
    a.on('request', (_, response) => response.write('event'));
    const response = await fetch(url);
    await upstream.drain('a', { cutAfterMs: 10 });
    await expect(response.text()).rejects.toThrow();
    expect([await nextReport(), failures()]).toMatchObject([{ outcome: 'cut', status: 200 }, 0]);
  });
});

it('a direct call is retried if that is safe, and otherwise fails with ABORTED', async () => {
  const { a, upstream } = await startFront();
  a.on('request', ({ url }, response) => url === '/stream' && response.write('1'));
  const stream = await upstream('/stream');
  const read = upstream('/');
  await nextRequest(a);
  const write = upstream('/', { method: 'POST' }).catch((error) => error);
  await nextRequest(a);
  await upstream.drain('a', { cutAfterMs: 0 });
  expect(await (await read).text()).toBe('b');
  expect(await write).toMatchObject({ code: 'ABORTED', effect: 'unknown' });
  await expect(stream.text()).rejects.toMatchObject({ code: 'ABORTED' });
});

describe('the time of a cut', () => {
  async function withStream() {
    let nowMs = 0;
    const { a, upstream } = await startFront({ nowMs: () => nowMs });
    a.on('request', (_, response) => response.write('1'));
    const response = await upstream('/');
    const isOpenAt = (atMs: number) => {
      nowMs = atMs;
      // This makes the balancer look at its clock.
      upstream.resume('b');
      return upstream.balancer.status()[0]?.inFlight === 1 && response.ok;
    };
    return { upstream, isOpenAt };
  }

  it('is the earliest of several, also if nobody waits any more', async () => {
    const { upstream, isOpenAt } = await withStream();
    const stop = new AbortController();
    for (const cutAfterMs of [3000, 1000, 2000])
      void upstream.drain('a', { cutAfterMs, signal: stop.signal });
    stop.abort();
    expect([isOpenAt(999), isOpenAt(1000)]).toEqual([true, false]);
  });

  it('never comes after resume, even if a new drain begins', async () => {
    const { upstream, isOpenAt } = await withStream();
    void upstream.drain('a', { cutAfterMs: 1000 });
    upstream.resume('a');
    void upstream.drain('a');
    expect(isOpenAt(5000)).toBe(true);
  });

  it('must be later than the end of the sessions', async () => {
    const { upstream } = await startFront({ sticky: { idleMs: 1000 } });
    await expect(upstream.drain('a', { cutAfterMs: 1000 })).rejects.toThrow('shorter keepStickyMs');
    await expect(upstream.drain('a', { cutAfterMs: -1, keepStickyMs: 0 })).rejects.toThrow(
      'cutAfterMs is -1',
    );
    expect(upstream.balancer.drainState('a')).toBe('inUse');
    await upstream.drain('a', { cutAfterMs: 0, keepStickyMs: 0 });
  });
});
