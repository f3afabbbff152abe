/**
 * Measures the speed of each function by processor time. The implementations of one checksum take turns in each round,
 * so that other load on the machine affects all of them equally. So the ratios are comparable between machines, but the
 * absolute values are not.
 */

import { median, processorMs } from '../measuring.js';
import { type Candidate, familiesOfCandidates } from './candidates.js';

/** Results of one function. */
export interface SpeedRow {
  /** Its name. */
  readonly name: string;
  /** Results for each input size. */
  readonly bySize: readonly {
    /** Speed in the best round. */
    readonly gigabytesPerSecond: number;
    /** Synod's speed divided by this function's speed (median of all rounds). Absent in Synod's own row. */
    readonly ofOurs?: number;
  }[];
}

/** Functions that compute the same checksum, ours first. */
export interface SpeedFamily {
  /** Name of the checksum. */
  readonly name: string;
  /** Results of the functions. */
  readonly rows: readonly SpeedRow[];
}

/**
 * Measures all functions.
 *
 * @param sizes - Lengths of inputs in bytes.
 * @param rounds - Number of rounds.
 * @param roundMs - Time for which each function runs in a round.
 * @returns Yields each family as soon as it is measured.
 */
export async function* measureSpeed(
  sizes: readonly number[],
  rounds: number,
  roundMs: number,
): AsyncGenerator<SpeedFamily> {
  for (const { name, candidates } of await familiesOfCandidates()) {
    const bySize = sizes.map((size) => measureSize(candidates, size, rounds, roundMs));
    yield {
      name,
      rows: candidates.map((candidate, place) => ({
        name: candidate.name,
        bySize: bySize.flatMap((figures) => figures[place] ?? []),
      })),
    };
  }
}

function measureSize(
  candidates: readonly Candidate[],
  size: number,
  rounds: number,
  roundMs: number,
): SpeedRow['bySize'] {
  const input = Uint8Array.from({ length: size }, (_, place) => (place * 167 + (place >> 6)) & 0xff);
  const rates = candidates.map((): number[] => []);
  const repeats = candidates.map(({ run }) => repeatsFor(run, input, roundMs));
  for (let round = 0; round < rounds; round++) {
    for (let turn = 0; turn < candidates.length; turn++) {
      const place = (turn + round) % candidates.length;
      const candidate = candidates[place];
      if (candidate !== undefined) rates[place]?.push(rateOf(candidate.run, input, repeats[place] ?? 1));
    }
  }
  const ours = rates[0] ?? [];
  return rates.map((own, place) => ({
    gigabytesPerSecond: Math.max(...own),
    ...(place === 0 ? {} : { ofOurs: median(own.map((rate, round) => (ours[round] ?? 0) / rate)) }),
  }));
}

/** Warms up a function until it is compiled. Returns the number of calls that take about `roundMs`. */
function repeatsFor(run: Candidate['run'], input: Uint8Array, roundMs: number): number {
  let repeats = 1;
  for (let ms = 0; ms < roundMs; repeats *= 2) {
    const start = processorMs();
    for (let call = 0; call < repeats; call++) run(input);
    ms = processorMs() - start;
  }
  return Math.max(1, Math.round(repeats / 2));
}

function rateOf(run: Candidate['run'], input: Uint8Array, repeats: number): number {
  const start = processorMs();
  for (let call = 0; call < repeats; call++) run(input);
  return (repeats * input.length) / (processorMs() - start) / 1e6;
}
