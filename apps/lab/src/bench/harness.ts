import { cpuSeconds, median, quantile } from '../measuring.js';

/** What a benchmark is given. */
export interface BenchOptions {
  /** Directory for durable data. After the benchmark, it is removed and all subprocesses are killed. */
  readonly directory: string;
  /** Total duration of all rounds of one case. */
  readonly durationMs: number;
  /** The program `etcd`, if the user has named one. */
  readonly etcd?: string | undefined;
  /** Selects the rows whose names contain one of these texts, in the benchmarks that name their rows. Default: all. */
  readonly rows?: readonly string[] | undefined;
}

/** Returns the entries of the rows that the user has selected. */
export function selectedRows<Case>(
  byName: Readonly<Record<string, Case>>,
  { rows }: BenchOptions,
): [name: string, Case][] {
  return Object.entries(byName).filter(([name]) => rows?.some((text) => name.includes(text)) ?? true);
}

/** The results of one candidate (one of the implementations being compared) over all rounds. */
export interface Turns<Candidate, Round> {
  readonly candidate: Candidate;
  /** The result of each round. */
  readonly rounds: readonly Round[];
  /** Returns the median over all rounds of the number that `figure` reads from a round's result. */
  median(figure: (round: Round) => number): number;
  /**
   * Returns this candidate's `figure` divided by that of the first candidate. The ratio is computed for each round, and
   * `share` selects a quantile of these ratios. Default 0.5, the median.
   */
  ofFirst(figure: (round: Round) => number, share?: number): number;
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
    rounds,
    median: (figure) => median(rounds.map(figure)),
    ofFirst(figure, share = 0.5) {
      const firsts = measured[0]?.rounds.map(figure) ?? [];
      // Skip rounds in which the divisor is 0. On a busy machine, a short round may complete no operation.
      const ratios = rounds.flatMap((own, round) => (firsts[round] ? [figure(own) / firsts[round]] : []));
      return quantile(ratios, share);
    },
  }));
}

/**
 * Repeats some work in growing batches until it has used about `durationMs` of processor time. Processor time is
 * measured instead of wall-clock time, because other programs on the machine hardly affect it.
 *
 * @param repeat - Does the measured work `count` times.
 * @returns The processor time of all threads per repetition, in nanoseconds.
 */
export async function nanosecondsEach(
  repeat: (count: number) => unknown,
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
