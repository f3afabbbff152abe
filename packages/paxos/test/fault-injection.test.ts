/** Fault injection runs of the engine without the runtime. The comments name the bugs that particular seeds found. */
import type { ReadMode } from '@synod/core';
import { type FaultInjection, type FaultInjectionResult, injectFaults } from '@synod/testing/conformance';
import { describe, expect, it } from 'vitest';
import type { MultiPaxosMessage, QuorumRule } from '../src/index.js';
import { TestCluster } from './test-cluster.js';

type Kinds = Pick<FaultInjection<MultiPaxosMessage>, 'operator' | 'leases'> & {
  /** The smallest possible phase-2 quorums, with phase-1 quorums as large as necessary. */
  readonly smallPhase2?: boolean;
};

function run(seed: number, { smallPhase2: isSmall, ...kinds }: Kinds = {}): FaultInjectionResult {
  try {
    return injectFaults(seed, {
      ...kinds,
      create: ({ ids, spare, random }) =>
        new TestCluster({
          ids,
          spare,
          seed,
          retainedEntries: random.integer(0, 20),
          acceptsInFlightMax: random.integer(1, 8),
          ...(kinds.leases === true ? { lease: { driftTicks: 3 } } : {}),
          ...(isSmall === true ? { quorums: smallPhase2(ids.length) } : {}),
          windowSlotsMax: random.chance(0.5) ? 3 : 1000,
          acceptBytesMax: random.chance(0.5) ? 1 : 1000,
        }),
      readMode: (random) => (random.chance(0.5) ? 'index' : 'quorum'),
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

function smallPhase2(voters: number): QuorumRule {
  const phase2 = Math.floor(voters / 2);
  return { type: 'sizes', phase1: voters - phase2 + 1, phase2 };
}

describe('fault injection runs', () => {
  const seeds = seedsTo(60);
  // 234: two removed nodes sent announcements to each other forever. 246: the only voter became leader before its
  // ballot was durable, and used the ballot again after a crash. 382: a node led a ballot below that of a decision that
  // it had learned.
  const fewer = [...seedsTo(24), 234, 246, 382];

  // Each test also checks that enough events happened in its runs.
  it('the cluster preserves its safety properties under random faults', () => {
    const results = runAll(seeds);
    expect(total(results, 'commits')).toBeGreaterThan(seeds.length * 20);
    expect(total(results, 'leaderTerms')).toBeGreaterThan(seeds.length * 2);
    expect(totalReads(results, 'index', 'lease', 'quorum')).toBeGreaterThan(seeds.length);
    expect(totalReads(results, 'quorum')).toBeGreaterThan(seeds.length);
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

  it('safety holds with small phase-2 and large phase-1 quorums', () => {
    const results = runAll(fewer, { operator: {}, smallPhase2: true });
    expect(total(results, 'commits')).toBeGreaterThan(fewer.length * 5);
    expect(total(results, 'leaderTerms')).toBeGreaterThan(fewer.length);
  });

  it('the same seed leads to the same states', () => {
    const kinds = { operator: { changes: true, transfers: true }, leases: true };
    expect(run(7, kinds)).toEqual(run(7, kinds));
  });
});
