/** Formats the figures of one row for comparison: in one unit, and with the best ones in bold. */
import { show } from '../measuring.js';

/** Figures that differ by less than this factor count as equal, because their order often changes between runs. */
const tieFactor = 1.1;

/** Formats the times of some candidates, which are given in nanoseconds. */
export function timeCells(times: Readonly<Record<string, number>>): Record<string, string> {
  const best = Math.min(...Object.values(times));
  return mapValues(times, (time) => boldIf(time <= best * tieFactor, duration(time, best)));
}

/** Formats the rates of some candidates, of which the highest is the best. */
export function rateCells(rates: Readonly<Record<string, number>>): Record<string, string> {
  const best = Math.max(...Object.values(rates));
  return mapValues(rates, (rate) => boldIf(rate * tieFactor >= best, show(rate)));
}

/** Formats nanoseconds in the unit that suits `scaleNs`. */
export function duration(nanoseconds: number, scaleNs = nanoseconds): string {
  const [unit, unitNs] = scaleNs < 1e3 ? ['ns', 1] : scaleNs < 1e6 ? ['µs', 1e3] : ['ms', 1e6];
  return `${show(nanoseconds / unitNs)} ${unit}`;
}

function boldIf(isBold: boolean, text: string): string {
  return isBold ? `**${text}**` : text;
}

function mapValues(figures: Readonly<Record<string, number>>, format: (figure: number) => string) {
  return Object.fromEntries(Object.entries(figures).map(([name, figure]) => [name, format(figure)]));
}
