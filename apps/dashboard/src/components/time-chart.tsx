/** A line chart over time, in the colours of the page. */
import '../valid-locale.js';
import { createContext } from 'preact';
import { useContext, useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { formatTimeOfDay } from '../formatting.js';

interface TimeChartProperties {
  readonly title: string;
  readonly unit: string;
  /** Time of each point, in seconds since 1970, or since the start if `isSimulated`. */
  readonly seconds: number[];
  readonly spanSeconds: number;
  readonly lines: readonly { readonly label: string; readonly points: (number | null)[] }[];
  readonly format: (value: number) => string;
  readonly isLogarithmic?: boolean;
  readonly isSimulated?: boolean;
}

/** Whether the charts use dark colours. A page with its own theme switch sets this. Default: the system's setting. */
export const DarkScheme = createContext<boolean | undefined>(undefined);

const dashes = [[], [6, 3], [2, 2], [8, 2, 2, 2]];
const colours = 5;
/** Room for a time such as `18:04:40`, also in a wide font. */
const timeLabelPixels = 54;
const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });

/**
 * Line chart over time. Its legend shows the newest values, or those under the pointer. Lines differ by colour and dash
 * pattern.
 */
export function TimeChart(properties: TimeChartProperties) {
  const { title, unit, seconds, spanSeconds, lines, format, isSimulated } = properties;
  const holder = useRef<HTMLDivElement>(null);
  const [chart, setChart] = useState<uPlot>();
  const [pointed, setPointed] = useState<number>();
  const isDark = useDarkScheme();
  const data: uPlot.AlignedData = [seconds, ...lines.map(({ points }) => points)];

  // Recreate the chart when its colours (`isDark`), time span or number of lines change.
  useEffect(() => {
    const element = holder.current;
    if (element === null) return;
    const hooks = { setCursor: [({ cursor }: uPlot) => setPointed(cursor.idx ?? undefined)] };
    const created = new uPlot({ hooks, ...chartOptions(element, properties) }, data, element);
    const watcher = new ResizeObserver(() => created.setSize(sizeOf(element)));
    watcher.observe(element);
    setChart(created);
    return () => {
      watcher.disconnect();
      created.destroy();
    };
  }, [isDark, spanSeconds, lines.length]);

  useEffect(() => {
    if (chart?.series.length === data.length) chart.setData(data);
  }, [chart, seconds.at(-1)]);

  const pointedSecond = pointed === undefined ? undefined : seconds[pointed];
  return (
    <figure data-chart={title} data-points={seconds.length}>
      <figcaption>
        <b>{title}</b> {pointedSecond === undefined ? unit : `at ${formatTime(pointedSecond, isSimulated)}`}
      </figcaption>
      <div class="chart" ref={holder} aria-hidden="true" />
      <ul class="chart-legend">
        {lines.map(({ label, points }, at) => {
          const value = points.at(pointed ?? -1);
          return (
            <li key={label}>
              <svg viewBox="0 0 14 2" aria-hidden="true">
                <path d="M0 1h14" stroke={`var(${colourOf(at)})`} stroke-dasharray={dashOf(at).join(' ')} />
              </svg>
              {label} <b>{typeof value === 'number' ? format(value) : '–'}</b>
            </li>
          );
        })}
      </ul>
    </figure>
  );
}

function chartOptions(
  element: HTMLElement,
  { lines, spanSeconds, isLogarithmic, isSimulated }: TimeChartProperties,
): uPlot.Options {
  const style = getComputedStyle(element);
  const colour = (name: string) => style.getPropertyValue(name).trim();
  const axis = {
    stroke: colour('--ink-faint'),
    // uPlot multiplies the size by `devicePixelRatio`, which works only if it is a whole number of pixels.
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
    gap: 3,
  };
  const decades = (greatest: number) => Math.ceil(Math.log10(Math.max(100, greatest)));
  const powersOfTen: uPlot.Axis = {
    splits: (_chart, _axis, _least, greatest) =>
      Array.from({ length: decades(greatest) + 1 }, (_, at) => 10 ** at),
    filter: (_chart, splits) => splits,
  };
  return {
    ...sizeOf(element),
    legend: { show: false },
    cursor: { y: false, drag: { x: false }, points: { show: false }, sync: { key: 'time' } },
    // A time is centred on its tick, which can be at the right end of the axis.
    padding: [7, timeLabelPixels / 2, 0, 0],
    scales: {
      x: { range: (_chart, _first, last) => [last - spanSeconds, last] },
      y: isLogarithmic
        ? { distr: 3, range: (_chart, least, greatest) => [Math.min(1, least || 1), 10 ** decades(greatest)] }
        : { range: (_chart, _least, greatest) => [0, Math.max(isSimulated ? 1 : 5, greatest * 1.1)] },
    },
    series: [
      {},
      ...lines.map((_, at) => ({
        width: 1.6,
        stroke: colour(colourOf(at)),
        dash: dashOf(at).map((length) => length * devicePixelRatio),
        points: { show: false, size: 4, fill: colour(colourOf(at)), filter: isolatedPoints },
      })),
    ],
    axes: [
      {
        ...axis,
        grid: { show: false },
        size: 17,
        space: timeLabelPixels + 4,
        incrs: isSimulated ? [1, 2, 5] : [20, 30, 60, 120, 300],
        values: (_chart, splits) =>
          splits.map((second) => (second > 0 ? formatTime(second, isSimulated) : '')),
      },
      {
        ...axis,
        ...(isLogarithmic ? powersOfTen : {}),
        grid: { stroke: colour('--line'), width: 1 },
        size: 36,
        space: 18,
        values: (_chart, splits) => splits.map((value) => compact.format(value)),
      },
    ],
  };
}

/** Returns the indexes of the points with no value on either side. No line reaches them, so they are drawn as dots. */
function isolatedPoints({ data }: uPlot, line: number): number[] {
  const has = (at: number): boolean => typeof data[line]?.[at] === 'number';
  return [...data[0].keys()].filter((at) => has(at) && !has(at - 1) && !has(at + 1));
}

function formatTime(seconds: number, isSimulated = false): string {
  return isSimulated ? `${seconds} s` : formatTimeOfDay(seconds * 1000);
}

function colourOf(line: number): string {
  return `--series-${line % colours}`;
}

function dashOf(line: number): readonly number[] {
  return dashes[line % dashes.length] ?? [];
}

function sizeOf(element: HTMLElement): { width: number; height: number } {
  return { width: element.clientWidth, height: element.clientHeight };
}

function useDarkScheme(): boolean {
  const [isDark, setDark] = useState(() => matchMedia('(prefers-color-scheme: dark)').matches);
  useEffect(() => {
    const query = matchMedia('(prefers-color-scheme: dark)');
    const update = () => setDark(query.matches);
    query.addEventListener('change', update);
    return () => query.removeEventListener('change', update);
  }, []);
  return useContext(DarkScheme) ?? isDark;
}
