/** Compares the simulation with results of queueing theory, and the strategies with the order in the literature. */
import { describe, expect, it } from 'vitest';
import { contestants } from './contestants.js';
import { type Scenario, scenarios } from './scenarios.js';
import { type Figures, figuresOf, runTrial } from './trial.js';

function figures(scenario: Scenario | undefined, name: string, requests: number, seed = 1): Figures {
  const contestant = contestants.find((each) => each.name === name);
  if (scenario === undefined || contestant === undefined) throw new Error(`no ${name}`);
  return figuresOf(runTrial(scenario, contestant, { requests, seed }));
}

const [equal, unequal, antagonists, blackHole] = scenarios;

describe('equal servers', () => {
  it('match M/M/1 with random balancing: at 80 % load the mean is 5 times the work, the median ln 2 times the mean', () => {
    const { meanMs, p50Ms } = figures(equal && { ...equal, load: 0.8 }, 'random', 60_000);
    expect(meanMs).toBeGreaterThan(45);
    expect(meanMs).toBeLessThan(55);
    expect(p50Ms / meanMs).toBeCloseTo(Math.LN2, 1);
  });

  it('have the mean of Mitzenmacher with two choices: the sum of load^(2^i - 2)', () => {
    const load = 0.8;
    const expected = 10 * [1, 2, 3, 4, 5].reduce((sum, i) => sum + load ** (2 ** i - 2), 0);
    const { meanMs } = figures(equal && { ...equal, load }, 'power of two choices', 60_000);
    expect(Math.abs(meanMs / expected - 1)).toBeLessThan(0.06);
  });

  it('have the lowest latency with least request, then two choices, round robin and random', () => {
    const means = ['least request', 'power of two choices', 'round robin', 'random'].map(
      (name) => figures(equal, name, 20_000).p99Ms,
    );
    expect(means).toEqual([...means].sort((left, right) => left - right));
  });

  it('have the same latencies for the same seed', () => {
    expect(figures(unequal, 'Prequal', 1000)).toEqual(figures(unequal, 'Prequal', 1000));
    expect(figures(unequal, 'Prequal', 1000)).not.toEqual(figures(unequal, 'Prequal', 1000, 2));
  });
});

it('unequal servers: slow ones are overloaded by a strategy that ignores weight and load', () => {
  const [even = 0, weighted = 0] = ['round robin', 'smooth weighted round robin'].map(
    (name) => figures(unequal, name, 10_000).p99Ms,
  );
  expect(even).toBeGreaterThan(1.5 * weighted);
});

it('noisy neighbours: probes are better than the counts of a single client, and these are better than weights', () => {
  const [probing = 0, counting = 0, weighing = 0] = ['Prequal', 'power of two choices', 'round robin'].map(
    (name) => figures(antagonists, name, 20_000).p99Ms,
  );
  expect(probing).toBeLessThan(counting);
  expect(counting).toBeLessThan(weighing);
});

it('a server that fails fast gets more than three times its share from least request without failure counts', () => {
  const naive = figures(blackHole, 'least request, failures not counted', 10_000).failed;
  expect(naive).toBeGreaterThan(0.15);
  for (const name of ['least request', 'power of two choices', 'peak EWMA', 'Prequal']) {
    expect(figures(blackHole, name, 10_000).failed).toBeLessThan(0.05);
  }
});
