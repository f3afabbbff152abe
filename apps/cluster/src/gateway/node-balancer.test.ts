/** These tests use virtual time. In real time, a pause of the machine makes every node look slow. */
import type { NodeId } from '@synod/core';
import { afterEach, expect, it, vi } from 'vitest';
import { NodeBalancer, type ReadStrategy } from './node-balancer.js';

const latenciesMs: Record<NodeId, number> = { n1: 5, n2: 5, n3: 5, slow: 1_000, killed: 5 };
const clients = 8;
const warmUpReads = 200;
const measuredReads = 2_400;

afterEach(() => void vi.useRealTimers());

/** Returns the 99th percentile of the latency of reads. One node is killed at the end of the warm-up. */
async function p99MsWith(strategy: ReadStrategy): Promise<number> {
  const balancer = new NodeBalancer(strategy, () => {});
  balancer.setMembers(Object.keys(latenciesMs));
  for (const id of Object.keys(latenciesMs)) balancer.mark(id, true);
  const timesMs: number[] = [];
  const read = async (tried: readonly NodeId[]): Promise<void> => {
    const picked = balancer.pick('color', tried);
    if (picked === undefined) throw new Error('no node was picked');
    await new Promise((resolve) => setTimeout(resolve, latenciesMs[picked.id]));
    if (picked.id !== 'killed' || timesMs.length < warmUpReads) return picked.done('success');
    picked.done('failure');
    balancer.mark(picked.id, false);
    await read([...tried, picked.id]);
  };
  const client = async () => {
    while (timesMs.length < warmUpReads + measuredReads) {
      const startMs = performance.now();
      await read([]);
      timesMs.push(performance.now() - startMs);
    }
  };
  await Promise.all([...Array.from({ length: clients }, client), vi.runAllTimersAsync()]);
  const sorted = timesMs.slice(warmUpReads).sort((one, other) => one - other);
  return sorted[Math.floor(sorted.length * 0.99)] ?? Number.NaN;
}

it('has at most a quarter of the p99 latency with the default or peak EWMA compared to round robin, with a slow and a killed node', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] });
  const roundRobinMs = await p99MsWith('round-robin');
  expect(roundRobinMs).toBeGreaterThanOrEqual(1_000);
  expect(await p99MsWith('adaptive')).toBeLessThanOrEqual(roundRobinMs / 4);
  expect(await p99MsWith('peak-ewma')).toBeLessThanOrEqual(roundRobinMs / 4);
});

it.each([
  { state: 'starting', failures: 0 },
  { state: 'ejected', failures: 10 },
])('reports that the state $state has ended, even without further reads', ({ state, failures }) => {
  vi.useFakeTimers({ toFake: ['performance'] });
  const balancer = new NodeBalancer('adaptive', () => {});
  const ids = ['n1', 'n2', 'n3'];
  balancer.setMembers(ids);
  for (const id of ids) balancer.mark(id, true);
  for (let count = 0; count < failures; count++) balancer.pick('color', ['n2', 'n3'])?.done('failure');
  expect(balancer.status()[0]?.state).toBe(state);

  vi.advanceTimersByTime(60_000);
  expect(balancer.status()[0]?.state).toBe(failures === 0 ? 'fit' : 'trial');
});
