/** Chart of goodput against loss rate: points are measured, lines are theoretical. */
import {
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
import { type Scheme, schemeNames, schemes, theoreticalGoodput } from './arq-theory.js';
import { delayFrames, type Goodput } from './goodput.js';

const frame = { width: 720, height: 400, left: 56, right: 150, top: 36, bottom: 44 };
const lossMax = 0.3;
/** Lower end of the logarithmic goodput axis. */
const goodputMin = 0.002;

const colourOf: Readonly<Record<Scheme, string>> = {
  stopAndWait: '#d55e00',
  goBackN: '#0072b2',
  selectiveRepeat: '#009e73',
};

/** Draws the chart as SVG. */
export function drawGoodput(points: readonly Goodput[]): string {
  const xOf = linear(0, lossMax, frame.left, frame.width - frame.right);
  const yOf = logarithmic(goodputMin, 1, frame.height - frame.bottom, frame.top);
  const shares = [0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1].map(
    (share) => [share, `${Math.round(share * 1000) / 10} %`] as const,
  );
  const losses = [0, 0.05, 0.1, 0.15, 0.2, 0.25, 0.3].map(
    (loss) => [loss, `${Math.round(loss * 100)} %`] as const,
  );
  const theory = (scheme: Scheme): readonly Point[] =>
    Array.from({ length: lossMax * 200 + 1 }, (_, step): Point => {
      const loss = step / 200;
      return [xOf(loss), yOf(theoreticalGoodput(scheme, loss, delayFrames))];
    });
  const measured = (scheme: Scheme): readonly Point[] =>
    points.filter((point) => point.scheme === scheme).map((point) => [xOf(point.loss), yOf(point.measured)]);
  return picture(frame, 'Goodput and loss: points are measured, lines are theoretical', [
    ...rows(frame, yOf, shares),
    ...columns(frame, xOf, losses, 'loss of blocks and acknowledgements'),
    ...schemes.flatMap((scheme) => [
      curve(colourOf[scheme], theory(scheme), 1.5),
      ...dots(colourOf[scheme], measured(scheme)),
    ]),
    ...legend(
      frame,
      schemes.map((scheme) => ({ colour: colourOf[scheme], name: schemeNames[scheme] })),
    ),
  ]);
}
