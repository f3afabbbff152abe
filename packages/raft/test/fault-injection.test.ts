/** Fault injection runs of the engine without the runtime. The comments name the bugs that particular seeds found. */
import type { ReadMode } from '@synod/core';
import { type FaultInjection, type FaultInjectionResult, injectFaults } from '@synod/testing/conformance';
import { describe, expect, it } from 'vitest';
import type { RaftMessage } from '../src/index.js';
import { TestCluster } from './test-cluster.js';

type Kinds = Pick<FaultInjection<RaftMessage>, 'operator' | 'leases'>;

function run(seed: number, kinds: Kinds = {}): FaultInjectionResult {
  try {
    return injectFaults(seed, {
      ...kinds,
      create: ({ ids, spare, random }) =>
        new TestCluster({
          ids,
          spare,
          seed,
          retainedEntries: random.integer(0, 20),
          appendsInFlightMax: random.integer(1, 8),
          ...(kinds.leases === true ? { lease: { driftTicks: 3 } } : {}),
        }),
    });
  } catch (error) {
    throw new Error(`the run with seed ${seed} failed`, { cause: error });
  }
}

function runAll(seeds: readonly number[], kinds?: Kinds): readonly FaultInjectionResult[] {
  return seeds.map((seed) => run(seed, kinds));
}

function total(
  results: readonly FaultInjectionResult[],
  what: 'commits' | 'leaderTerms' | 'memberships' | 'transfers',
): number {
  return results.reduce((sum, result) => sum + result[what], 0);
}

function totalReads(results: readonly FaultInjectionResult[], ...modes: readonly ReadMode[]): number {
  return results.reduce((sum, { reads }) => modes.reduce((all, mode) => all + reads[mode], sum), 0);
}

function seedsTo(last: number): number[] {
  return Array.from({ length: last }, (_, offset) => offset + 1);
}

describe('fault injection runs', () => {
  // 88: appends were lost, and the log behind them was discarded before the leader noticed.
  const seeds = [...seedsTo(60), 88];
  // 64: the only voter of the latest membership lacked its entry, and the nodes that had the entry did not campaign.
  const fewer = [...seedsTo(24), 64];

  // Each test also checks that enough events happened in its runs.
  it('the cluster preserves its safety properties under random faults', () => {
    const results = runAll(seeds);
    expect(total(results, 'commits')).toBeGreaterThan(seeds.length * 20);
    expect(total(results, 'leaderTerms')).toBeGreaterThan(seeds.length * 2);
    expect(totalReads(results, 'index', 'lease', 'quorum')).toBeGreaterThan(seeds.length);
  });

  it('safety holds during membership changes and leadership transfers', () => {
    const results = runAll(fewer, { operator: { changes: true, transfers: true } });
    expect(total(results, 'memberships')).toBeGreaterThan(fewer.length * 2);
    expect(total(results, 'transfers')).toBeGreaterThan(fewer.length / 2);
  });

  it('return no stale reads with leases', () => {
    const results = runAll(fewer, { operator: { transfers: true }, leases: true });
    expect(totalReads(results, 'lease')).toBeGreaterThan(fewer.length * 2);
  });

  it('safety holds with all of these at once', () => {
    const results = runAll(fewer, { operator: { changes: true, transfers: true }, leases: true });
    expect(total(results, 'memberships')).toBeGreaterThan(fewer.length);
    expect(totalReads(results, 'lease')).toBeGreaterThan(fewer.length);
  });

  it('the same seed leads to the same states', () => {
    const kinds = { operator: { changes: true, transfers: true }, leases: true };
    expect(run(7, kinds)).toEqual(run(7, kinds));
  });
});
