/** The report of a batch of seeds. Without `--verbose` it fits on a screen of 24 lines and 100 columns. */
import { type BatchTotals, Tally } from '@synod/testing/simulation';
import type { RunResult } from './simulation.js';

const columnsMax = 100;
/** Number of the slowest recoveries and of the rarest situations that the report names. */
const examplesMax = 3;

/** Sums up the results of a batch. */
export class Batch {
  readonly #required: readonly string[];
  readonly #tally = new Tally();
  /** Numbers of histories by verdict, and of their operations. `unknown` means that the step limit was reached. */
  readonly #histories = { linearizable: 0, notLinearizable: 0, unknown: 0, operations: 0 };
  #slowestRecoveries: readonly { readonly seed: number; readonly ms: number }[] = [];

  /** @param required - Situations that a large batch must reach. */
  constructor(required: readonly string[]) {
    this.#required = required;
  }

  /** Adds the result of a seed, and returns the sums so far. */
  add(result: RunResult): BatchTotals {
    const { seed, history, recoveryMs } = result;
    this.#tally.add(result);
    if (history !== undefined) {
      const { verdict, operations } = history;
      this.#histories[verdict === 'linearizable' || verdict === 'unknown' ? verdict : 'notLinearizable']++;
      this.#histories.operations += operations;
    }
    if (recoveryMs !== undefined)
      this.#slowestRecoveries = [...this.#slowestRecoveries, { seed, ms: Math.round(recoveryMs) }]
        .sort((left, right) => right.ms - left.ms)
        .slice(0, examplesMax);
    return this.#tally.totals();
  }

  /** Returns all sums as plain data. */
  summary() {
    const totals = this.#tally.totals();
    const neverReached = this.#required.filter((situation) => totals.coverage[situation] === undefined);
    return {
      ...totals,
      histories: this.#histories,
      slowestRecoveries: this.#slowestRecoveries,
      neverReached,
    };
  }

  /** Returns the report. `cpuSeconds` is the processor time of all threads. */
  lines(cpuSeconds: number, isVerbose: boolean): readonly string[] {
    const { seeds, virtualSeconds, events, answered, faults, coverage, neverReached } = this.summary();
    const { linearizable, notLinearizable, unknown, operations } = this.#histories;
    const perCore = (count: number) => grouped(count / Math.max(cpuSeconds, 0.001));
    const [injected, reached] = [Object.entries(faults), Object.entries(coverage)];
    const rarest = [...reached].sort(([, left], [, right]) => left - right).slice(0, examplesMax);
    const recoveries = this.#slowestRecoveries.map(({ seed, ms }) => `${ms} ms in seed ${seed}`);
    const lines = [
      `${grouped(seeds)} seeds, ${grouped(virtualSeconds)} virtual seconds, ${grouped(answered)} requests answered`,
      `${grouped(events)} events in ${cpuSeconds.toFixed(1)} s of processor time: ${perCore(events)} events/s and ${perCore(virtualSeconds)}x real time on one core`,
      recoveries.length > 0
        ? `slowest recoveries: ${recoveries.join(', ')}`
        : `histories ${grouped(linearizable)} linearizable, ${grouped(notLinearizable)} not, ${grouped(unknown)} unknown (step limit reached), ${grouped(operations)} operations`,
      ...(isVerbose
        ? [`faults    ${listed(injected)}`, `reached   ${listed(reached)}`]
        : [
            `faults    ${grouped(injected.reduce((sum, [, count]) => sum + count, 0))} of ${injected.length} kinds; --verbose lists all faults and situations`,
            `reached   ${reached.length} situations; the rarest: ${listed(rarest)}`,
          ]),
    ];
    const missed = neverReached.length === 0 ? [] : wrapped(`never reached: ${neverReached.join(', ')}`);
    return [...lines.flatMap(wrapped), ...shortened(missed, 2, isVerbose)];
  }
}

/** Returns the explanation of a failure as lines of the report. */
export function failureLines(explanation: string, isVerbose: boolean): readonly string[] {
  return shortened(explanation.split('\n').flatMap(wrapped), 9, isVerbose);
}

function shortened(lines: readonly string[], linesMax: number, isVerbose: boolean): readonly string[] {
  if (isVerbose || lines.length <= linesMax + 1) return lines;
  return [...lines.slice(0, linesMax), `  and ${lines.length - linesMax} more lines, which --verbose shows`];
}

/** Breaks a line at spaces, and indents the continuation. */
function wrapped(line: string): readonly string[] {
  const indent = '    ';
  const end = line.lastIndexOf(' ', columnsMax);
  if (line.length <= columnsMax || end <= indent.length) return [line];
  return [line.slice(0, end), ...wrapped(indent + line.slice(end + 1))];
}

function listed(counts: readonly (readonly [string, number])[]): string {
  return counts.map(([name, count]) => `${name} ${grouped(count)}`).join(', ') || 'none';
}

/** Rounds a number and formats it with its digits in groups of three. */
function grouped(count: number): string {
  return String(Math.round(count)).replace(/\B(?=(\d{3})+$)/g, ' ');
}
