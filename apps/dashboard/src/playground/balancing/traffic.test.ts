// Checks what the page says about the strategies.
import { invariant } from '@synod/core/toolkit';
import { expect, it } from 'vitest';
import { type Server, Traffic } from './traffic.js';

/** Changes the servers as a reader would, and returns the statistics of each strategy ten seconds later. */
function measure(change: (server: Server) => Partial<Server>) {
  const traffic = new Traffic();
  traffic.runUntil(10_000);
  traffic.settings = traffic.settings.map((server) => ({ ...server, ...change(server) }));
  traffic.runUntil(20_000);
  const [roundRobin, weighted, leastRequest, byDefault] = traffic.clients.map(({ samples }) =>
    samples.at(-1),
  );
  invariant(!!roundRobin && !!weighted && !!leastRequest && !!byDefault, 'each strategy has samples');
  return { roundRobin, weighted, leastRequest, byDefault };
}

const near = (shares: Record<string, number>) =>
  Object.fromEntries(Object.entries(shares).map(([id, share]) => [id, expect.closeTo(share, 1)]));

it('least request and the default avoid the slow and the failing server, and the other two do not', () => {
  const { roundRobin, weighted, leastRequest, byDefault } = measure(() => ({}));
  expect(roundRobin.shares).toEqual(near({ A: 0.25, B: 0.25, C: 0.25, D: 0.25 }));
  expect(weighted.shares).toEqual(near({ A: 0.4, B: 0.2, C: 0.2, D: 0.2 }));
  for (const { shares, failedShare, meanMs } of [leastRequest, byDefault]) {
    expect(shares.C).toBeLessThan(0.1);
    expect(shares.D).toBeLessThan(0.1);
    expect(failedShare).toBeLessThan(weighted.failedShare / 2);
    expect(meanMs).toBeLessThan(0.75 * (weighted.meanMs ?? 0));
  }
});

it('with fast servers the default follows the weights, and least request prefers the greatest weight', () => {
  const { leastRequest, byDefault } = measure(({ id }) => ({
    serviceMs: 10,
    errorRate: 0,
    weight: id === 'B' ? 4 : 2,
  }));
  expect(byDefault.shares).toEqual(near({ A: 0.2, B: 0.4, C: 0.2, D: 0.2 }));
  expect(leastRequest.shares.B).toBeGreaterThan((byDefault.shares.B ?? 1) + 0.05);
});

it('every strategy sends only trials to a server that is down', () => {
  for (const { shares } of Object.values(measure(({ id }) => ({ isDown: id === 'A' }))))
    expect(shares.A).toBeLessThan(0.005);
});

it('goes on when all servers are down', () => {
  for (const statistics of Object.values(measure(() => ({ isDown: true }))))
    expect(statistics).toMatchObject({ failedShare: 1, meanMs: undefined });
});

it('gives all strategies the same requests, and is the same in each run, whatever the frame rate', () => {
  const [atOnce, inFrames] = [new Traffic(), new Traffic()];
  atOnce.runUntil(3000);
  for (let ms = 0; ms <= 3000; ms += 8) inFrames.runUntil(ms);
  const requestsOf = ({ clients }: Traffic) => clients.map(({ requests }) => requests);
  expect(requestsOf(inFrames)).toEqual(requestsOf(atOnce));
  expect(new Set(requestsOf(atOnce).map((all) => all.map(({ startMs }) => startMs).join())).size).toBe(1);
});
