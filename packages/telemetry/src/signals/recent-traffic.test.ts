import { expect, it } from 'vitest';
import { RecentTraffic } from './recent-traffic.js';

it('finds the busiest of many clients, and forgets requests and refusals', () => {
  const traffic = new RecentTraffic();
  for (let nowMs = 0; nowMs < 8_000; nowMs++)
    traffic.request(nowMs % 2 === 0 ? 'busy' : `other-${nowMs}`, nowMs);
  traffic.refusal('OVERLOADED', 'busy', () => 'too many', 8_000);
  expect(traffic.document(true, 9_000)).toMatchObject({
    requests: 8_000,
    clients: [{ address: 'busy', requests: 4_000 }, { requests: 1 }, { requests: 1 }],
    refusals: [{ kind: 'OVERLOADED', count: 1, ageMs: 1_000, detail: 'too many (client busy)' }],
  });
  expect(traffic.document(true, 400_000)).toMatchObject({ requests: 0, clients: [], refusals: [] });
});

it('names the client that causes most of a load, but only to those who may know', () => {
  const traffic = new RecentTraffic();
  for (let nowMs = 0; nowMs < 8_000; nowMs += 10) {
    const isLarge = nowMs % 1_000 === 0;
    const exchange = { address: `other-${nowMs}`, requestBytes: 9, responseBytes: 9 };
    traffic.response('Put', exchange, 1, nowMs);
    traffic.response(
      'Range',
      isLarge ? { ...exchange, address: 'lister', responseBytes: 1e7 } : exchange,
      isLarge ? 900 : 1,
      nowMs,
    );
  }
  traffic.refusal('TOO_LARGE', 'lister', () => 'too large', 8_000);
  expect(traffic.document(true, 8_000).loads).toMatchObject([
    { kind: 'Put', count: 800, client: undefined },
    { kind: 'Range', count: 800, longestMs: 900, client: 'lister' },
  ]);
  expect(JSON.stringify(traffic.document(false, 8_000))).not.toMatch(/lister|other/);
});

it.each([
  ['a burst', [0, 1, 2, 3], 10, false],
  ['every 3 s', [0, 3_000, 6_000], 9_000, true],
  ['every 3 s, long ago', [0, 3_000, 6_000], 17_000, false],
  ['three times by chance', [0, 50_000, 90_000], 91_000, false],
  ['every minute', [0, 60_000, 120_000, 180_000, 240_000], 299_000, true],
])('knows whether something recurs: %s', (_, timesMs, nowMs, recurs) => {
  const traffic = new RecentTraffic();
  for (const atMs of timesMs) traffic.refusal('TIMED_OUT', undefined, () => '', atMs);
  expect(traffic.document(true, nowMs).refusals).toMatchObject([
    { count: timesMs.length, firstAgeMs: nowMs, recurs },
  ]);
});

it.each([
  ['without a pause', [0, 1_000, 2_000, 3_000], 4_000],
  ['after an earlier one has ended', [0, 1_000, 2_000, 62_000, 63_000], 2_000],
  ['with pauses that were to be expected', [0, 15_000, 30_000, 45_000, 60_000], 31_000],
])('knows the age of a series %s', (_, timesMs, seriesAgeMs) => {
  const traffic = new RecentTraffic();
  for (const atMs of timesMs) traffic.refusal('TIMED_OUT', undefined, () => '', atMs);
  expect(traffic.document(true, Math.max(...timesMs) + 1_000).refusals).toMatchObject([{ seriesAgeMs }]);
});

it('keeps a long error whole, and both ends of an endless one', () => {
  const detailOf = (message: string) => {
    const traffic = new RecentTraffic();
    traffic.refusal('OVERLOADED', 'busy', () => message);
    return traffic.document(true).refusals[0]?.detail ?? '';
  };
  expect(detailOf('e'.repeat(1_500))).toBe(`${'e'.repeat(1_500)} (client busy)`);
  expect(detailOf(`start${'e'.repeat(100_000)}end`)).toMatch(/^starte{994}…e{983}end \(client busy\)$/);
});
