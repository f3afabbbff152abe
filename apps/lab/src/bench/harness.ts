/**
 * Ways to measure that the benchmarks share: candidates that take turns, and closed-loop load. Only ratios within one
 * round are comparable between machines, because other programs affect the candidates of a round alike.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { cpuSeconds, median, quantile } from '../measuring.js';

/** What a benchmark is given. */
export interface BenchOptions {
  /** Directory for durable data. It is removed after the last benchmark. */
  readonly directory: string;
  /** Total duration of all rounds of one case. */
  readonly durationMs: number;
  /** The program `etcd`, if the user has named one. */
  readonly etcd?: string | undefined;
}

/** The rounds of one candidate. */
export interface Turns<Candidate, Round> {
  readonly candidate: Candidate;
  /** Returns the median of a figure over the rounds. */
  median(figure: (round: Round) => number): number;
  /** Returns a quantile of the ratio of a figure to that of the first candidate in the same round; by default the median. */
  ofFirst(figure: (round: Round) => number, share?: number): number;
}

/** Throughput and latency as seen by the clients. */
export interface LoadResult {
  readonly failures: number;
  readonly perSecond: number;
  readonly medianMs: number;
  readonly p99Ms: number;
}

/** Counters of the leader of three nodes. */
export interface LeaderCounts {
  readonly entries: number;
  readonly syncs: number;
  readonly frames: number;
}

/** Results of writes, with the degree of batching on the leader. */
export interface WriteResult extends LoadResult {
  readonly entriesPerSync: number;
  /** Heartbeats are included in the number of frames. */
  readonly entriesPerFrame: number;
}

/** Measures each candidate once per round, in reversed order every other round. */
export async function takeTurns<Candidate, Round>(
  candidates: readonly Candidate[],
  roundCount: number,
  measure: (candidate: Candidate) => Promise<Round> | Round,
): Promise<readonly Turns<Candidate, Round>[]> {
  const measured = candidates.map((candidate) => ({ candidate, rounds: [] as Round[] }));
  for (let round = 0; round < roundCount; round++) {
    for (const { candidate, rounds } of round % 2 === 0 ? measured : [...measured].reverse())
      rounds.push(await measure(candidate));
  }
  return measured.map(({ candidate, rounds }) => ({
    candidate,
    median: (figure) => median(rounds.map(figure)),
    ofFirst(figure, share = 0.5) {
      const firsts = measured[0]?.rounds.map(figure) ?? [];
      // On a busy machine, a short round may complete no operation.
      const ratios = rounds.flatMap((own, round) => (firsts[round] ? [figure(own) / firsts[round]] : []));
      return quantile(ratios, share);
    },
  }));
}

/**
 * Calls a function in growing batches for about `durationMs` of processor time, which other programs hardly affect.
 *
 * @param repeat - Does the measured work `count` times.
 * @returns The processor time of all threads per repetition, in nanoseconds.
 */
export async function nanosecondsEach(
  repeat: (count: number) => void | Promise<void>,
  durationMs: number,
): Promise<number> {
  const start = process.cpuUsage();
  let done = 0;
  for (let batch = 1; cpuSeconds(start) * 1000 < durationMs; batch = Math.min(batch * 2, 10_000)) {
    await repeat(batch);
    done += batch;
  }
  return (cpuSeconds(start) * 1e9) / done;
}

/** Like {@link runClosedLoop}, and compares the counters of the leader after the warm-up and at the end. */
export async function measureWrites(
  clients: number,
  durationMs: number,
  write: () => Promise<unknown>,
  counts: () => Promise<LeaderCounts> | LeaderCounts,
): Promise<WriteResult> {
  let before = await counts();
  const load = await runClosedLoop(clients, durationMs, write, async () => {
    before = await counts();
  });
  const after = await counts();
  const entries = after.entries - before.entries;
  return {
    ...load,
    entriesPerSync: entries / Math.max(1, after.syncs - before.syncs),
    // The leader sends each entry to two followers.
    entriesPerFrame: (2 * entries) / Math.max(1, after.frames - before.frames),
  };
}

/**
 * Runs clients, each of which sends its next request when the previous one is answered.
 *
 * @param durationMs - Duration of the measurement. It follows a warm-up of a quarter of this time.
 * @param request - Sends one request. A rejection counts as a failure.
 * @param onMeasure - Called after the warm-up.
 */
export async function runClosedLoop(
  clients: number,
  durationMs: number,
  request: () => Promise<unknown>,
  onMeasure?: () => Promise<void>,
): Promise<LoadResult> {
  const latencies: number[] = [];
  let failures = 0;
  let measuring = false;
  let stopped = false;
  const loops = Array.from({ length: clients }, async () => {
    while (!stopped) {
      const began = performance.now();
      const counted = measuring;
      try {
        await request();
        if (counted && measuring) latencies.push(performance.now() - began);
      } catch {
        if (counted) failures++;
        await sleep(20);
      }
    }
  });
  await sleep(durationMs / 4);
  await onMeasure?.();
  measuring = true;
  const began = performance.now();
  await sleep(durationMs);
  measuring = false;
  const seconds = (performance.now() - began) / 1000;
  stopped = true;
  await Promise.all(loops);
  return {
    failures,
    perSecond: latencies.length / seconds,
    medianMs: quantile(latencies, 0.5),
    p99Ms: quantile(latencies, 0.99),
  };
}
