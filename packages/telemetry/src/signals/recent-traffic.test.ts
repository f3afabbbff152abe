import { expect, it } from 'vitest';
import { RecentTraffic } from './recent-traffic.js';

it('finds the busiest of many clients, and forgets requests and refusals', () => {
  const traffic = new RecentTraffic();
  for (let nowMs = 0; nowMs < 8_000; nowMs++)
    traffic.request(nowMs % 2 === 0 ? 'busy' : `other-${nowMs}`, nowMs);
  traffic.refusal('OVERLOADED', 8_000);
  expect(traffic.document(9_000)).toMatchObject({
    requests: 8_000,
    clients: [{ address: 'busy', requests: 4_000 }, { requests: 1 }, { requests: 1 }],
    refusals: [{ code: 'OVERLOADED', count: 1, ageMs: 1_000 }],
  });
  expect(traffic.document(400_000)).toEqual({ requests: 0, clients: [], refusals: [] });
});
