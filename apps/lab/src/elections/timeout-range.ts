/** The ranges of election timeouts in the Raft paper (§9.3, figure 16), with the paper's results. */

/** A range of election timeouts, from `leastMs` to `mostMs`. */
export interface TimeoutRange {
  readonly leastMs: number;
  readonly mostMs: number;
  /** Result that the paper states in its text; absent if the paper shows only a curve. */
  readonly inPaper?: string;
}

/** Ranges of the upper graph: how much randomness is needed. */
export const rangesOfSpread: readonly TimeoutRange[] = [
  { leastMs: 150, mostMs: 150, inPaper: 'consistently more than 10 s' },
  { leastMs: 150, mostMs: 151 },
  { leastMs: 150, mostMs: 155, inPaper: 'median 287 ms' },
  { leastMs: 150, mostMs: 175 },
  { leastMs: 150, mostMs: 200, inPaper: 'longest 513 ms' },
  { leastMs: 150, mostMs: 300 },
];

/** Ranges of the lower graph: how short timeouts can be. */
export const rangesOfLength: readonly TimeoutRange[] = [
  { leastMs: 12, mostMs: 24, inPaper: 'mean 35 ms, longest 152 ms' },
  { leastMs: 25, mostMs: 50 },
  { leastMs: 50, mostMs: 100 },
  { leastMs: 100, mostMs: 200 },
  { leastMs: 150, mostMs: 300 },
];

/** Returns the range as text. */
export function nameOf({ leastMs, mostMs }: TimeoutRange): string {
  return `${leastMs}–${mostMs} ms`;
}
