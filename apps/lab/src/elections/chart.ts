/** Figure 16 of the Raft paper: for each time after the crash, the fraction of trials with a new leader. */
import {
  colours,
  columns,
  curve,
  legend,
  linear,
  logarithmic,
  type Point,
  picture,
  rows,
} from '../output/chart.js';
import type { Downtime } from './downtime.js';
import { nameOf } from './timeout-range.js';

const frame = { width: 720, height: 360, left: 56, right: 150, top: 36, bottom: 40 };
const times = [10, 20, 50, 100, 200, 500, 1000, 2000, 5000, 10_000, 100_000];

/** Ends of the logarithmic time axis. */
export interface ChartAxis {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Draws one chart.
 *
 * @param title - Title of the chart.
 * @param downtimes - The measured ranges, one curve for each.
 * @param axis - Range of the time axis.
 * @returns The picture as SVG.
 */
export function drawChart(
  title: string,
  downtimes: readonly Downtime[],
  { fromMs, toMs }: ChartAxis,
): string {
  const xOf = logarithmic(fromMs, toMs, frame.left, frame.width - frame.right);
  const yOf = linear(0, 1, frame.height - frame.bottom, frame.top);
  const shares = [0, 0.25, 0.5, 0.75, 1].map((share) => [share, `${share * 100} %`] as const);
  const marks = times.filter((time) => time >= fromMs && time <= toMs).map((time) => [time, time] as const);
  const pointsOf = ({ timesMs }: Downtime): readonly Point[] => {
    const points: Point[] = [[frame.left, yOf(0)]];
    let share = 0;
    for (const [rank, time] of timesMs.entries()) {
      if (time > toMs) break;
      points.push([xOf(time), yOf(share)]);
      share = (rank + 1) / timesMs.length;
      points.push([xOf(time), yOf(share)]);
    }
    return [...points, [frame.width - frame.right, yOf(share)]];
  };
  const named = downtimes.map((downtime, position) => ({
    downtime,
    colour: colours[position % colours.length] ?? colours[0],
    name: nameOf(downtime.range),
  }));
  return picture(frame, title, [
    ...rows(frame, yOf, shares),
    ...columns(frame, xOf, marks, 'ms without a leader'),
    ...named.map(({ downtime, colour }) => curve(colour, pointsOf(downtime))),
    ...legend(frame, named),
  ]);
}
