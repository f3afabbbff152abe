import { InvalidArgumentError } from '@synod/core';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { workMs } from './worker-settings.js';
import { WorkerTraffic } from './worker-traffic.js';

const ids = ['w1', 'w2', 'w3'];
let traffic: WorkerTraffic;
/** The port of a worker is its number, and 10 more after a restart. */
const addresses = (firstPort: number) =>
  ids.map((id, at) => ({ id, url: `http://127.0.0.1:${firstPort + at}` }));
let delayOfW3Ms = 0;

beforeEach(() => {
  vi.useFakeTimers();
  // The strategies take their seeds from it.
  vi.spyOn(Math, 'random').mockReturnValue(0.5);
  delayOfW3Ms = 0;
  vi.stubGlobal('fetch', async (url: unknown) => {
    const id = `w${new URL(String(url)).port.at(-1)}`;
    await new Promise((resolve) => setTimeout(resolve, workMs + (id === 'w3' ? delayOfW3Ms : 0)));
    return Response.json({ id });
  });
  traffic = new WorkerTraffic(ids, () => {});
  traffic.update(addresses(8001));
});

afterEach(() => {
  traffic.stop();
  vi.unstubAllGlobals();
  vi.restoreAllMocks();
  vi.useRealTimers();
});

/** Returns the percentage of each worker after some seconds. */
async function sharesAfter(seconds: number): Promise<readonly number[]> {
  await vi.advanceTimersByTimeAsync(seconds * 1000);
  return ids.map((id) => Math.round((100 * traffic.recentOf(id).requests) / traffic.requests));
}

const near = (percent: number, margin: number) =>
  expect.toSatisfy((share: number) => Math.abs(share - percent) <= margin, `${percent} ± ${margin}`);

it.each([
  ['round-robin', [33, 33, 33], 0],
  ['smooth-weighted-round-robin', [60, 20, 20], 0],
  ['least-request', [60, 20, 20], 15],
  ['adaptive', [60, 20, 20], 15],
])('%s gives the weights 3, 1 and 1 the shares %j within four seconds', async (strategy, shares, margin) => {
  await sharesAfter(1);
  traffic.balance({ weights: { w1: 3 } });
  traffic.balance({ strategy });
  expect(await sharesAfter(4)).toEqual(shares.map((share) => near(share, margin)));
});

it.each([
  ['round-robin', 33, 33],
  ['smooth-weighted-round-robin', 33, 33],
  ['least-request', 1, 10],
  ['adaptive', 0, 10],
])('%s gives a slow worker %i to %i percent within six seconds', async (strategy, least, most) => {
  traffic.balance({ strategy });
  await sharesAfter(1);
  delayOfW3Ms = 1000;
  const [, , share] = await sharesAfter(6);
  expect(share).toBeGreaterThanOrEqual(least);
  expect(share).toBeLessThanOrEqual(most);
});

it('keeps the weight of a restarted worker, and reports the latency of those that answer', async () => {
  delayOfW3Ms = 300;
  traffic.balance({ strategy: 'round-robin', weights: { w1: 0 } });
  traffic.update(addresses(8011));
  expect(await sharesAfter(4)).toEqual([0, 50, 50]);
  expect(ids.map((id) => traffic.recentOf(id).latencyMs)).toEqual([undefined, workMs, workMs + 300]);
  expect(traffic.reasonAt('127.0.0.1:8011')).toBe('Drained: its weight is 0.');
  expect(traffic.reasonAt('127.0.0.1:8021')).toBeUndefined();
});

it.each([
  [{ strategy: 'maglev', weights: { w1: 2 } }, /strategy is "maglev": it must be adaptive or round-robin/],
  [{ strategy: 'round-robin', weights: { w1: 1.5 } }, /weight of w1 is 1.5: .* integer from 0 to 100/],
  [{ weights: { w1: 2, w4: 2 } }, /"w4" in weights is not known: .*w1, w2, w3/],
  [{ weights: null }, /weights is null/],
  [{ weights: [] }, /weights is an array/],
  [{ weights: { w1: 0, w2: 0, w3: 0 } }, /all weights would be 0/],
  [{ weight: 2 }, /did you mean weights/],
])('refuses %j, and changes nothing', (change, message) => {
  expect(() => traffic.balance(change)).toThrow(InvalidArgumentError);
  expect(() => traffic.balance(change)).toThrow(message);
  expect(traffic.balancing).toEqual({ strategy: 'adaptive', weights: { w1: 1, w2: 1, w3: 1 } });
});
