/** Simulates queues of servers in virtual time, and compares the strategies with queueing theory and with each other. */
import { Random } from '@synod/core';
import { Timetable } from '@synod/core/memory';
import { describe, expect, it } from 'vitest';
import {
  AdaptiveRoundRobin,
  Balancer,
  LeastRequest,
  PeakEwma,
  RingHash,
  RoundRobin,
  SmoothWeightedRoundRobin,
  type Strategy,
} from '../src/index.js';

interface Scenario {
  /** Speed of each server, which is also its weight. */
  readonly speeds: readonly number[];
  /** Number of requests that a server processes concurrently. The others wait in a first-in, first-out queue. */
  readonly workers: number;
  /** Number of clients. Each has its own balancer, which knows only the requests of this client. */
  readonly clients: number;
  /** Rate of requests, as a fraction of the capacity of the servers that work. */
  readonly load: number;
  /** Whether the work of a request is lognormal with sigma 1.5, instead of exponential. */
  readonly heavyTail?: boolean;
  /** Whether a tenth of the servers run at a fifth of their speed. Each second, it is the next tenth. */
  readonly slowdowns?: boolean;
  /** Whether the first server fails every request after a millisecond. */
  readonly blackHole?: boolean;
}

type Create = (random: Random) => Strategy;

/** Mean time for a request on a server of speed 1. */
const meanWorkMs = 10;

const repeat = (count: number, ...speeds: number[]) => Array.from({ length: count }, () => speeds).flat();
const equal: Scenario = { speeds: repeat(100, 1), workers: 1, clients: 1, load: 0.9 };
const manyClients = { workers: 2, clients: 10, load: 0.75, heavyTail: true };

const roundRobin: Create = (random) => new RoundRobin({ random });
const leastRequest: Create = (random) => new LeastRequest({ random });
const adaptive: Create = (random) => new AdaptiveRoundRobin({ random });
const peakEwma: Create = (random) => new PeakEwma({ random });
const randomChoice: Create = (random) => new PeakEwma({ random, choices: 1 });

describe('equal servers', () => {
  it('match M/M/1 with one choice: at 80 % load the mean is 5 times the work, the median ln 2 times the mean', () => {
    const { meanMs, p50Ms } = simulate({ ...equal, load: 0.8 }, randomChoice, 60_000);
    expect(meanMs).toBeGreaterThan(45);
    expect(meanMs).toBeLessThan(55);
    expect(p50Ms / meanMs).toBeCloseTo(Math.LN2, 1);
  });

  it('have a lower mean by default than with two random choices, for which Mitzenmacher gives the sum of load^(2^i - 2)', () => {
    const load = 0.8;
    const expected = meanWorkMs * [1, 2, 3, 4, 5].reduce((sum, i) => sum + load ** (2 ** i - 2), 0);
    const { meanMs } = simulate({ ...equal, load }, adaptive, 60_000);
    expect(meanMs).toBeLessThan(expected);
  });

  it('have the lowest latency with least request, then the default, round robin and one choice', () => {
    const times = [leastRequest, adaptive, roundRobin, randomChoice].map(
      (create) => simulate(equal, create, 20_000).p99Ms,
    );
    expect(times).toEqual([...times].sort((left, right) => left - right));
  });

  it('are overloaded by popular keys with ring hash without a load bound', () => {
    const hashed = simulate(equal, (random) => new RingHash({ random }), 20_000);
    expect(hashed.p99Ms).toBeGreaterThan(10 * simulate(equal, randomChoice, 20_000).p99Ms);
  });
});

it('unequal servers: counting requests is better than weights, and these are better than ignoring both', () => {
  const p99Ms = (create: Create) =>
    simulate({ speeds: repeat(10, 2, 1, 1, 0.5), ...manyClients }, create, 100_000).p99Ms;
  const weighted = p99Ms((random) => new SmoothWeightedRoundRobin({ random }));
  expect(weighted).toBeLessThan(p99Ms(roundRobin) / 10);
  expect(p99Ms(adaptive)).toBeLessThan(weighted);
});

it('temporary slowdowns: the counts of a single client are better than round robin and than average latencies', () => {
  const p99Ms = (create: Create) =>
    simulate({ speeds: repeat(100, 1), slowdowns: true, ...manyClients }, create, 100_000).p99Ms;
  const counting = p99Ms(adaptive);
  expect(counting).toBeLessThan(p99Ms(roundRobin));
  expect(counting).toBeLessThan(p99Ms(peakEwma));
});

it('a server that fails fast gets more than its share of 5 % only if failures are not counted', () => {
  const failed = (create: Create) =>
    simulate({ ...equal, speeds: repeat(20, 1), workers: 2, blackHole: true }, create, 10_000).failed;
  expect(failed((random) => new LeastRequest({ random, failureMs: 0 }))).toBeGreaterThan(0.15);
  expect(failed((random) => new PeakEwma({ random, failureMs: 0 }))).toBeGreaterThan(0.05);
  for (const create of [leastRequest, adaptive, peakEwma]) expect(failed(create)).toBeLessThan(0.005);
});

it.runIf(process.env.SYNOD_BALANCER_TABLES)(
  'prints the response times for the guide (needs SYNOD_BALANCER_TABLES)',
  { timeout: 600_000 },
  () => {
    const scenarios = [
      equal,
      { speeds: repeat(10, 2, 1, 1, 0.5), ...manyClients },
      { speeds: repeat(100, 1), slowdowns: true, ...manyClients },
    ];
    const strategies: Record<string, Create> = {
      adaptive,
      roundRobin,
      weighted: (random) => new SmoothWeightedRoundRobin({ random }),
      leastRequest,
      peakEwma,
      ringHash: (random) => new RingHash({ random }),
      boundedRingHash: (random) => new RingHash({ random, loadFactor: 1.25 }),
    };
    for (const [name, create] of Object.entries(strategies))
      console.log(name, ...scenarios.map((each) => Math.round(simulate(each, create, 200_000).p99Ms)));
  },
);

/** Measures requests after a warm-up of a quarter as many. Every strategy gets the same requests. */
function simulate(scenario: Scenario, create: Create, requests: number) {
  const { speeds, workers, clients, load, heavyTail, slowdowns, blackHole } = scenario;
  const random = new Random(1);
  const endpoints = speeds.map((weight, server) => ({ id: String(server), weight }));
  const balancers = Array.from(
    { length: clients },
    (_, client) =>
      new Balancer({ endpoints, strategy: create(new Random(`client ${client}`)), health: false }),
  );
  const capacity = speeds.slice(blackHole ? 1 : 0).reduce((sum, speed) => sum + speed, 0) * workers;
  const idleAtMs = speeds.map(() => repeat(workers, 0));
  const answers = new Timetable<() => void>();
  const timesMs: number[] = [];
  let nowMs = 0;
  for (let request = -requests / 4; request < requests; request++) {
    nowMs += exponential(random) * (meanWorkMs / (capacity * load));
    while (answers.nextAt <= nowMs) answers.take()?.();
    const workMs = meanWorkMs * (heavyTail ? lognormal(random) : exponential(random));
    const balancer = balancers[random.integer(0, clients)];
    // The k-th of 10,000 keys is used 1/k times as often as the first.
    const pick = balancer?.pick({ nowMs, key: Math.floor(10_000 ** random.float()) });
    if (balancer === undefined || pick === undefined || pick.type === 'none')
      throw new Error('no endpoint was picked');
    const server = Number(pick.endpoint.id);
    const fails = blackHole && server === 0;
    // The worker that becomes idle first takes the request.
    const idle = idleAtMs[server]?.sort((left, right) => left - right) ?? [];
    const startMs = Math.max(nowMs, idle[0] ?? 0);
    const isSlow = slowdowns && server % 10 === Math.floor(startMs / 1000) % 10;
    const endMs = fails ? nowMs + 1 : startMs + workMs / ((speeds[server] ?? 1) * (isSlow ? 0.2 : 1));
    idle[0] = endMs;
    answers.put(endMs, () => balancer.done(pick, { result: fails ? 'failure' : 'success', nowMs: endMs }));
    if (request >= 0 && !fails) timesMs.push(endMs - nowMs);
  }
  const sorted = Float64Array.from(timesMs).sort();
  const quantile = (share: number) => sorted[Math.ceil(share * sorted.length) - 1] ?? Number.NaN;
  return {
    meanMs: timesMs.reduce((sum, time) => sum + time, 0) / timesMs.length,
    p50Ms: quantile(0.5),
    p99Ms: quantile(0.99),
    failed: 1 - timesMs.length / requests,
  };
}

/** Draws an exponentially distributed number with mean 1. */
function exponential(random: Random): number {
  return -Math.log(1 - random.float());
}

/** Draws a lognormal number with mean 1 by the Box-Muller method. One in a hundred is above 10. */
function lognormal(random: Random): number {
  const sigma = 1.5;
  const z = Math.sqrt(2 * exponential(random)) * Math.cos(2 * Math.PI * random.float());
  return Math.exp(sigma * z - (sigma * sigma) / 2);
}
