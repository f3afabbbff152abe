/** Measurements: CPU time, quantiles, and tables of results in Markdown, which can be copied into a document. */

/** One row of {@link alignedTable}, by column name. */
export type Row = Readonly<Record<string, string | number>>;

/**
 * Returns the CPU time of this process in seconds, summed over all threads.
 *
 * @param since - An earlier result of `process.cpuUsage()`. Default: the start of the process.
 */
export function cpuSeconds(since?: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(since);
  return (user + system) / 1_000_000;
}

/** Returns the median. For an even number of values this is the upper of the two middle ones; for none it is 0. */
export function median(values: readonly number[]): number {
  return quantile(values, 0.5);
}

/**
 * Returns a quantile of some values in any order; 0 for an empty list.
 *
 * @param share - The fraction of values below the quantile, from 0 to 1.
 */
export function quantile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((left, right) => left - right);
  return sorted[Math.min(Math.floor(sorted.length * share), sorted.length - 1)] ?? 0;
}

/** Runs an action `count` times, with at most `inFlight` at once. Returns the number of calls made. */
export async function concurrently(count: number, inFlight: number, act: (turn: number) => unknown) {
  let next = 0;
  const work = async () => {
    while (next < count) await act(next++);
  };
  await Promise.all(Array.from({ length: inFlight }, work));
  return next;
}

/** Formats a ratio, such as `1.25x`. */
export function times(ratio: number): string {
  return `${ratio.toFixed(ratio < 100 ? 2 : 0)}x`;
}

/**
 * Returns a table that is easy to read in a terminal: the cells of a column are padded to equal width.
 *
 * @param rows - The rows; the first one names the columns.
 * @returns Markdown without a line break at its end.
 */
export function alignedTable(rows: readonly Row[]): string {
  const columns = Object.keys(rows[0] ?? {});
  const cells = [
    columns,
    columns.map(() => '---'),
    ...rows.map((row) => columns.map((name) => show(row[name]))),
  ];
  const widths = columns.map((_, column) => Math.max(...cells.map((line) => (line[column] ?? '').length)));
  return cells
    .map((line) => `| ${line.map((cell, column) => pad(cell, widths[column] ?? 0)).join(' | ')} |`)
    .join('\n');
}

function pad(cell: string, width: number): string {
  return cell === '---' ? '-'.repeat(width) : cell.padEnd(width);
}

/** Formats a cell of a table. Numbers get about three significant digits. */
export function show(value: string | number | undefined): string {
  if (typeof value !== 'number') return value ?? '';
  if (value >= 100 || Number.isInteger(value)) return Math.round(value).toLocaleString('en-US');
  return value.toFixed(value >= 10 ? 1 : 2);
}
