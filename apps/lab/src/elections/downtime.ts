/** Results of many trials with one range of election timeouts. */

import { table } from '../output/table.js';
import { runTrial } from './election-trial.js';
import { nameOf, type TimeoutRange } from './timeout-range.js';

/** Times without a leader, over all trials of a range. */
export interface Downtime {
  readonly range: TimeoutRange;
  /** Ascending, in milliseconds; `Infinity` for trials that were given up. */
  readonly timesMs: readonly number[];
}

/** Parameters of a measurement. */
export interface Measurement {
  readonly trials: number;
  /** Whether pre-vote is used. */
  readonly preVote: boolean;
  /** Seed of the first trial; each further trial uses the next seed. */
  readonly seed: number;
  /** Time after which a trial is given up. */
  readonly giveUpMs: number;
}

/**
 * Measures one range.
 *
 * @param range - The range.
 * @param measurement - Parameters.
 */
export function measureDowntime(range: TimeoutRange, measurement: Measurement): Downtime {
  const { trials, seed, preVote, giveUpMs } = measurement;
  const timesMs = Array.from({ length: trials }, (_, trial) =>
    runTrial({ range, seed: seed + trial, preVote, giveUpMs }),
  );
  return { range, timesMs: timesMs.sort((left, right) => left - right) };
}

/**
 * Returns a quantile of the times without a leader.
 *
 * @param downtime - The trials.
 * @param share - 0 to 1: 0.5 for the median, 1 for the longest.
 */
export function quantileMs({ timesMs }: Downtime, share: number): number {
  const position = Math.min(timesMs.length - 1, Math.ceil(share * timesMs.length) - 1);
  return timesMs[Math.max(0, position)] ?? Number.NaN;
}

/**
 * Returns the mean of all trials; `Infinity` when one was given up.
 *
 * @param downtime - The trials.
 */
export function meanMs({ timesMs }: Downtime): number {
  return timesMs.reduce((sum, time) => sum + time, 0) / timesMs.length;
}

/**
 * Returns the results of all ranges as a table in Markdown.
 *
 * @param downtimes - The measured ranges, one row for each.
 * @param giveUpMs - Time after which trials were given up.
 */
export function tableOf(downtimes: readonly Downtime[], giveUpMs: number): string {
  const cell = (time: number) => (Number.isFinite(time) ? time.toFixed(0) : `> ${giveUpMs}`);
  return table(
    ['timeouts', 'median ms', 'mean ms', '99 % ms', 'maximum ms', 'in the paper'],
    downtimes.map((downtime) => [
      nameOf(downtime.range),
      cell(quantileMs(downtime, 0.5)),
      cell(meanMs(downtime)),
      cell(quantileMs(downtime, 0.99)),
      cell(quantileMs(downtime, 1)),
      downtime.range.inPaper ?? '',
    ]),
  );
}
