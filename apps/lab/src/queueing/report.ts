/** The results of a scenario, as a table and as a chart. */
import { colours, columns, dots, logarithmic, picture } from '../output/chart.js';
import { table, threeDigits } from '../output/table.js';
import type { Scenario } from './scenarios.js';
import type { Figures } from './trial.js';

/**
 * Returns the table of a scenario.
 *
 * @param scenario - The scenario.
 * @param all - Statistics of all strategies.
 */
export function tableOf(scenario: Scenario, all: readonly Figures[]): string {
  const hasFailures = scenario.blackHole === true;
  const head = ['strategy', 'mean ms', 'p50 ms', 'p99 ms', 'p99.9 ms', ...(hasFailures ? ['failed %'] : [])];
  const rows = all.map(({ name, meanMs, p50Ms, p99Ms, p999Ms, failed }) => [
    name,
    ...[meanMs, p50Ms, p99Ms, p999Ms].map(threeDigits),
    ...(hasFailures ? [(100 * failed).toFixed(1)] : []),
  ]);
  return table(head, rows);
}

const frame = { width: 760, left: 230, right: 30, top: 56 };
const rowHeight = 20;

const quantiles = [
  { name: 'p50', colour: colours[3], of: ({ p50Ms }: Figures) => p50Ms },
  { name: 'p99', colour: colours[1], of: ({ p99Ms }: Figures) => p99Ms },
  { name: 'p99.9', colour: colours[4], of: ({ p999Ms }: Figures) => p999Ms },
];

/**
 * Returns the chart of a scenario: one row for each strategy, with its quantiles on a logarithmic axis.
 *
 * @param scenario - The scenario.
 * @param all - Statistics of all strategies.
 * @returns The picture as SVG.
 */
export function chartOf({ title }: Scenario, all: readonly Figures[]): string {
  const { width, left, right, top } = frame;
  const bottom = 44;
  const height = top + all.length * rowHeight + bottom;
  const toMs = 10 ** Math.ceil(Math.log10(Math.max(...all.map(({ p999Ms }) => p999Ms))));
  const xOf = logarithmic(2, toMs, left, width - right);
  const marks = [1, 10, 100, 1000, 10_000, 100_000]
    .flatMap((decade) => [decade, 2 * decade, 5 * decade])
    .filter((value) => value >= 2 && value <= toMs)
    .map((value) => [value, value] as const);
  return picture({ ...frame, height, bottom }, title, [
    ...quantiles.map(({ name, colour }, position) => {
      const x = left + position * 70;
      return `<circle cx="${x}" cy="38" r="5" fill="${colour}"/><text x="${x + 10}" y="42">${name}</text>`;
    }),
    ...columns({ ...frame, height, bottom }, xOf, marks, 'ms'),
    ...all.flatMap((figures, row) => {
      const y = top + row * rowHeight + rowHeight / 2;
      return [
        `<text x="${left - 8}" y="${y + 4}" text-anchor="end">${figures.name}</text>`,
        `<line x1="${xOf(figures.p50Ms)}" x2="${xOf(figures.p999Ms)}" y1="${y}" y2="${y}" stroke="#999999"/>`,
        ...quantiles.flatMap(({ colour, of }) => dots(colour, [[xOf(of(figures)), y]], 5)),
      ];
    }),
  ]);
}
