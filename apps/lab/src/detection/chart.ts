/** Chart of false positives against detection time, with one curve for each failure detector. */
import {
  colours,
  columns,
  curve,
  dots,
  legend,
  linear,
  logarithmic,
  type Point,
  picture,
  rows,
} from '../output/chart.js';
import type { Curve } from './report.js';

const frame = { width: 720, height: 380, left: 56, right: 230, top: 36, bottom: 44 };
const secondsMax = 12;
/** The lowest rate on the logarithmic axis. Zero is shown here as "none". */
const perHourMin = 0.03;
const perHourMax = 1000;

/**
 * Draws the chart.
 *
 * @param title - Title of the chart.
 * @param curves - The results, one curve for each detector.
 * @returns The picture as SVG.
 */
export function drawTradeOff(title: string, curves: readonly Curve[]): string {
  const xOf = linear(0, secondsMax, frame.left, frame.width - frame.right);
  const yOf = logarithmic(perHourMin, perHourMax, frame.height - frame.bottom, frame.top);
  const rates = [perHourMin, 0.1, 1, 10, 100, 1000].map(
    (rate) => [rate, rate === perHourMin ? 'none' : rate] as const,
  );
  const seconds = [0, 2, 4, 6, 8, 10, 12].map((second) => [second, second] as const);
  const drawn = curves.map(({ name, points }, position) => ({
    name,
    colour: colours[position % colours.length] ?? colours[0],
    places: points
      .filter(({ accuracy }) => accuracy.detectionMs <= secondsMax * 1000)
      .map(
        ({ accuracy }): Point => [
          xOf(accuracy.detectionMs / 1000),
          yOf(Math.min(perHourMax, accuracy.mistakesPerHour)),
        ],
      ),
  }));
  return picture(frame, title, [
    ...rows(frame, yOf, rates),
    ...columns(frame, xOf, seconds, 'mean detection time in seconds'),
    `<text x="${frame.left}" y="${frame.top - 4}" font-size="11">false positives per hour</text>`,
    ...drawn.flatMap(({ colour, places }) => [curve(colour, places), ...dots(colour, places, 3)]),
    ...legend(frame, drawn),
  ]);
}
