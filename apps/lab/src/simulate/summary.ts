/** Summary and progress of a batch as text. */
import type { EngineSimulationReport } from '@synod/simulator';
import type { HistoryTally } from './history-checker.js';

/**
 * Returns the summary as lines of text.
 *
 * @param report - Sums over the batch.
 * @param histories - Verdicts of all histories.
 * @param cpuSeconds - CPU time over all cores, in seconds.
 */
export function summaryLines(
  report: EngineSimulationReport,
  histories: HistoryTally,
  cpuSeconds: number,
): readonly string[] {
  const { linearizable, notLinearizable, unknown, operations } = histories;
  const { seeds, virtualSeconds, events, answered, faults, coverage } = report;
  const perCore = (count: number) => grouped(Math.round(count / Math.max(cpuSeconds, 0.001)));
  return [
    `${grouped(seeds)} seeds, ${grouped(Math.round(virtualSeconds))} virtual seconds, ${grouped(answered)} requests answered`,
    `${grouped(events)} events in ${cpuSeconds.toFixed(1)} s of processor time: ${perCore(events)} events/s and ${perCore(virtualSeconds)}x real time on one core`,
    `histories ${grouped(linearizable)} linearizable, ${grouped(notLinearizable)} not, ${grouped(unknown)} unknown (step limit reached), ${grouped(operations)} operations`,
    `faults    ${listed(faults)}`,
    `reached   ${listed(coverage)}`,
  ];
}

/** Formats counts by name as one line. */
export function listed(counts: Readonly<Record<string, number>>): string {
  const names = Object.keys(counts).sort();
  return names.length === 0
    ? 'none'
    : names.map((name) => `${name} ${grouped(counts[name] ?? 0)}`).join(', ');
}

/** Formats a number with its digits in groups of three. */
export function grouped(count: number): string {
  return String(count).replace(/\B(?=(\d{3})+$)/g, ' ');
}

/**
 * Draws the progress bar. Does nothing without a terminal.
 *
 * @param done - Number of completed items.
 * @param all - Total number of items.
 * @param what - Name of the items.
 */
export function showProgress(done: number, all: number, what: string): void {
  if (!process.stderr.isTTY) return;
  const filled = Math.min(40, Math.floor((40 * done) / all));
  const end = done >= all ? '\n' : '';
  process.stderr.write(
    `\r${'#'.repeat(filled).padEnd(40, '.')} ${Math.floor(done)} of ${Math.floor(all)} ${what}${end}`,
  );
}

let shownParts = 0;

/**
 * Draws the progress bar on a terminal. Otherwise prints a line for each percent, for runs that take hours.
 *
 * @param done - Number of completed items.
 * @param all - Total number of items.
 * @param what - Name of the items.
 */
export function showLine(done: number, all: number, what: string): void {
  if (process.stderr.isTTY) return showProgress(done, all, what);
  const parts = Math.floor((100 * done) / all);
  if (parts === shownParts) return;
  shownParts = parts;
  process.stderr.write(`${Math.floor(done)} of ${all} ${what}\n`);
}
