/** Checks the spill-over between tiers against the examples in Envoy's documentation. */
import { Random } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { Balancer } from '../balancer.js';
import { EndpointHealth } from '../health/endpoint-health.js';
import { PriorityTiers, tierLoads } from './priority-tiers.js';
import { RingHash } from './ring-hash.js';
import { RoundRobin } from './round-robin.js';

const random = new Random(6);
const strategy = () => new RoundRobin({ random });

/** Creates tiers of a hundred endpoints, some of which are healthy. */
function groups(fit: readonly number[]) {
  const endpoints = fit.flatMap((_, group) =>
    Array.from({ length: 100 }, (_unused, number) => ({ id: `${group}/${number}`, priority: group })),
  );
  const mark = (health: EndpointHealth) => {
    for (const { id } of endpoints) {
      const [group, number] = id.split('/').map(Number);
      health.mark(id, (number ?? 0) < (fit[group ?? 0] ?? 0));
    }
  };
  return { endpoints, mark };
}

function percentOfPicks(balancer: Balancer, groupCount: number): readonly number[] {
  const requests = 20_000;
  const counts = Array.from({ length: groupCount }, () => 0);
  for (let request = 0; request < requests; request++) {
    const pick = balancer.pick({ nowMs: 0 });
    if (pick.type === 'none') throw new Error(pick.reason);
    balancer.done(pick, { result: 'success', nowMs: 0 });
    const group = Number(pick.endpoint.id.split('/')[0]);
    counts[group] = (counts[group] ?? 0) + 1;
  }
  return counts.map((count) => (100 * count) / requests);
}

/** Tables from envoyproxy/envoy, docs/root/intro/arch_overview/upstream/load_balancing/priority.rst. */
const priorities: readonly (readonly [healthy: readonly number[], percents: readonly number[]])[] = [
  [
    [100, 100],
    [100, 0],
  ],
  [
    [72, 100],
    [100, 0],
  ],
  [
    [71, 100],
    [99, 1],
  ],
  [
    [50, 100],
    [70, 30],
  ],
  [
    [25, 100],
    [35, 65],
  ],
  [
    [0, 100],
    [0, 100],
  ],
  [
    [72, 72],
    [100, 0],
  ],
  [
    [71, 71],
    [99, 1],
  ],
  [
    [50, 50],
    [70, 30],
  ],
  [
    [25, 25],
    [50, 50],
  ],
  [
    [50, 50, 100],
    [70, 30, 0],
  ],
  [
    [25, 100, 100],
    [35, 65, 0],
  ],
  [
    [25, 25, 100],
    [35, 35, 30],
  ],
  [
    [25, 25, 20],
    [36, 36, 28],
  ],
];

describe('priority tiers', () => {
  it.each(priorities)('%j percent healthy: %j percent of the requests', (healthy, percents) => {
    const { endpoints, mark } = groups(healthy);
    const tiers = new PriorityTiers({ random, strategy });
    const health = new EndpointHealth({ ejection: false, panicShare: 0 });
    const balancer = new Balancer({ endpoints, strategy: tiers, health });
    mark(health);
    // Envoy rounds to whole percents.
    for (const [tier, load] of tiers.loads().entries()) {
      expect(Math.abs(100 * load - (percents[tier] ?? 0))).toBeLessThan(1);
    }
    for (const [tier, percent] of percentOfPicks(balancer, healthy.length).entries()) {
      expect(Math.abs(percent - 100 * (tiers.loads()[tier] ?? 0))).toBeLessThan(1.8);
    }
  });

  it('normalizes the load if all tiers are degraded: 20 % and 30 % health get 40 % and 60 %', () => {
    expect(tierLoads([0.2, 0.3])).toEqual([0.4, 0.6]);
    expect(tierLoads([0, 0])).toEqual([0, 0]);
  });

  it('uses another tier if a request excludes all endpoints of the first one, and supports changed priorities', () => {
    const endpoints = [{ id: 'a' }, { id: 'b', priority: 3 }];
    const balancer = new Balancer({ endpoints, strategy: new PriorityTiers({ random, strategy }) });
    const idOf = (excluded: readonly string[]) => {
      const pick = balancer.pick({ nowMs: 0, excluded });
      return pick.type === 'none' ? pick.reason : pick.endpoint.id;
    };
    expect([idOf([]), idOf(['a']), idOf(['a', 'b'])]).toEqual(['a', 'b', 'excluded']);
    balancer.update([
      { id: 'a', priority: 5 },
      { id: 'b', priority: 3 },
    ]);
    expect(idOf([])).toBe('b');
  });

  it('rejects a factor below 1', () => {
    expect(() => new PriorityTiers({ strategy: RoundRobin as never })).toThrow('() => new RoundRobin()');
    expect(() => new PriorityTiers({ random, strategy, overprovisioning: 0.9 })).toThrow(
      'overprovisioning is 0.9: it must be a number from 1 to 100',
    );
  });
});

it('a key stays in one tier, and the keys are divided like the load', () => {
  const { endpoints, mark } = groups([50, 100]);
  const health = new EndpointHealth();
  const tiers = new PriorityTiers({
    random,
    overprovisioning: 1.4,
    strategy: () => new RingHash({ pointsPerWeight: 4 }),
  });
  const balancer = new Balancer({ endpoints, health, strategy: tiers });
  mark(health);
  const owners = () =>
    Array.from({ length: 1000 }, (_, key) => {
      const pick = balancer.pick({ nowMs: 0, key: `user ${key}` });
      return pick.type === 'none' ? expect.unreachable() : pick.endpoint.id;
    });
  const first = owners();
  expect(owners()).toEqual(first);
  expect(first.filter((id) => id.startsWith('0/')).length / first.length).toBeCloseTo(0.7, 1);
});
