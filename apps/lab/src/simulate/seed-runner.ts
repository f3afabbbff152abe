/**
 * Runs a batch of seeds of any simulation on all cores, until the first failure, and prints a report. Each seed runs
 * in one worker from start to end, so the number of cores does not affect the results.
 */
import { once } from 'node:events';
import * as fs from 'node:fs/promises';
import * as os from 'node:os';
import * as path from 'node:path';
import { Worker } from 'node:worker_threads';
import { historyTooLong } from '@synod/simulator';
import { type BatchTotals, Tally } from '@synod/testing/simulation';
import { cpuSeconds } from '../measuring.js';
import { applicationBugs } from './applications/application-bugs.js';
import { applicationSimulation } from './applications/application-simulation.js';
import { bugBank } from './bugs/bug-bank.js';
import { paxosBugs } from './bugs/paxos-bugs.js';
import { bugNamed, type PlantedBug } from './bugs/planted-bug.js';
import { engineSimulation } from './engine-simulation.js';
import { deployBugs } from './runtime/deploy-bugs.js';
import { deploySimulation } from './runtime/deploy-simulation.js';
import { nodeBugs } from './runtime/node-bugs.js';
import { runtimeBugs } from './runtime/runtime-bugs.js';
import { runtimeSimulation } from './runtime/runtime-simulation.js';
import { shortLeaderSimulation } from './short-leaders/short-leader-simulation.js';
import type { Parts, RunOptions, RunResult, Simulation } from './simulation.js';

/** Options of a batch, named like the flags of `npm run sim`, whose help describes them. */
export interface BatchOptions extends RunOptions {
  readonly seeds: readonly [first: number, last: number];
  readonly virtualSeconds?: number;
  readonly workers: number;
  readonly bug?: string;
  readonly ci?: boolean;
  readonly verbose?: boolean;
  readonly json?: string;
}

/**
 * Runs a batch and prints its report.
 *
 * @returns Exit code: 1 when a rule was violated, or a required situation was never reached. A situation is an event
 * that the simulator counts as coverage, such as a truncated log.
 */
export async function runBatch(options: BatchOptions): Promise<number> {
  const { seeds, virtualSeconds, verbose = false } = options;
  const { simulation, parts } = await withPlantedBug(options);
  const before = process.cpuUsage();
  const batch = new Batch(simulation.situations);
  const failedSeed = await runOnWorkers(options, (result) => {
    const totals = batch.add(result);
    if (virtualSeconds === undefined) showProgress(totals.seeds, seeds[1] - seeds[0] + 1, 'seeds', false);
    else
      showProgress(totals.virtualSeconds, virtualSeconds, `virtual seconds in ${totals.seeds} seeds`, true);
    return totals.virtualSeconds < (virtualSeconds ?? Number.POSITIVE_INFINITY);
  });
  const spent = cpuSeconds(before);
  console.log(batch.lines(spent, verbose).join('\n'));
  let failure = {};
  if (failedSeed !== undefined) {
    console.log(`seed ${failedSeed} failed; reducing its script`);
    const { result, script, explanation } = await (await simulation.draw(failedSeed).run(parts)).shrink();
    const file = path.join(await fs.mkdtemp(path.join(os.tmpdir(), 'synod-')), `seed-${failedSeed}.json`);
    await fs.writeFile(file, JSON.stringify(script));
    console.log(failureLines(explanation, verbose).join('\n'));
    console.log('repeat the reduced script, or the complete seed:');
    console.log(
      `  ${commandFor(options, {})}${options.runtime || options.node || options.apps || options.deploys || options.shortLeaders ? ' --log run.log' : ''} --script ${file}`,
    );
    const { ticks, duration, nodes, faults, misconfigured, product } = options;
    console.log(
      `  ${commandFor(options, { seeds: failedSeed, ticks, duration, nodes, faults, misconfigured, product })}`,
    );
    failure = { failure: { ...result, script }, explanation };
  }
  const summary = { ...batch.summary(), cpuSeconds: spent, ...failure };
  if (options.json !== undefined)
    await fs.writeFile(options.json, `${JSON.stringify(summary, undefined, 2)}\n`);
  const mustReachAll = options.ci === true || virtualSeconds !== undefined;
  return failedSeed !== undefined || (mustReachAll && summary.neverReached.length > 0) ? 1 : 0;
}

/** Returns the simulation that the options select. */
export function simulationFor(options: RunOptions): Simulation {
  if (options.shortLeaders) return shortLeaderSimulation(options);
  if (options.deploys) return deploySimulation(options);
  if (options.apps) return applicationSimulation(options);
  return options.runtime || options.node ? runtimeSimulation(options) : engineSimulation(options);
}

/** Returns the planted bugs of the simulation that the options select. */
export function bugsFor({ runtime, node, apps, deploys, engine }: RunOptions): readonly PlantedBug[] {
  if (deploys) return deployBugs;
  if (apps) return applicationBugs;
  if (node) return nodeBugs;
  if (runtime) return runtimeBugs;
  return engine === 'paxos' ? paxosBugs : bugBank;
}

/** Returns the simulation. If `options.bug` names a bug, `parts` has the components that were built with that bug. */
export async function withPlantedBug(
  options: BatchOptions,
): Promise<{ simulation: Simulation; parts: Parts }> {
  const bug = options.bug === undefined ? undefined : bugNamed(options.bug, bugsFor(options));
  return { simulation: simulationFor({ ...bug?.options, ...options }), parts: (await bug?.load()) ?? {} };
}

/**
 * Runs seeds until the last one, the first failure, or until `onResult` returns `false`. Results arrive in any order.
 *
 * @returns The lowest seed that failed, if any.
 */
async function runOnWorkers(
  options: BatchOptions,
  onResult: (result: RunResult) => boolean,
): Promise<number | undefined> {
  let [next, last] = options.seeds;
  if (options.virtualSeconds !== undefined) last = Number.POSITIVE_INFINITY;
  let failedSeed: number | undefined;
  const runWorker = async () => {
    const worker = new Worker(new URL('./simulate-worker.js', import.meta.url), {
      workerData: options,
      // A simulation creates mostly short-lived objects. A larger young generation saves a tenth of the time.
      resourceLimits: { maxYoungGenerationSizeMb: 64 },
    });
    while (next <= last) {
      worker.postMessage(next++);
      const result: RunResult = (await once(worker, 'message'))[0];
      if (result.rule !== undefined) failedSeed = Math.min(failedSeed ?? result.seed, result.seed);
      if (!onResult(result) || failedSeed !== undefined) last = -1;
    }
    await worker.terminate();
  };
  await Promise.all(Array.from({ length: Math.min(options.workers, last - next + 1) }, runWorker));
  return failedSeed;
}

/** Returns an `npm run sim` command line that selects the same simulation, with the flags in `further` added. */
function commandFor(
  { runtime, node, apps, deploys, shortLeaders, engine, transport, bug }: BatchOptions,
  further: object,
): string {
  const flags = Object.entries({
    runtime,
    node,
    apps,
    deploys,
    'short-leaders': shortLeaders,
    engine,
    transport,
    bug,
    ...further,
  })
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => (value === true ? `--${name}` : `--${name} ${String(value) || 'none'}`));
  return ['npm run sim --', ...flags].join(' ');
}

let shownPercent = 0;

/** Draws a progress bar if stderr is a terminal. If it is not, and `isLong` is set, prints a line for each percent. */
function showProgress(done: number, all: number, what: string, isLong: boolean): void {
  const percent = Math.min(100, Math.floor((100 * done) / all));
  const text = `${Math.floor(done)} of ${all} ${what}`;
  const bar = '#'.repeat(Math.floor(0.4 * percent)).padEnd(40, '.');
  if (process.stderr.isTTY) process.stderr.write(`\r${bar} ${text}${done >= all ? '\n' : ''}`);
  else if (isLong && percent > shownPercent) process.stderr.write(`${text}\n`);
  shownPercent = percent;
}

const columnsMax = 100;
/** Number of the slowest recoveries and of the rarest situations that the report names. */
const examplesMax = 3;

/** Sums up the results of a batch. Without `--verbose`, its report fits on a screen of 24 lines and 100 columns. */
export class Batch {
  readonly #required: readonly string[];
  readonly #tally = new Tally();
  /** Number of histories per verdict, and their total operations. `unknown` means that the step limit was reached. */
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
    const perCore = (count: number) => grouped(count / Math.max(cpuSeconds, 0.001));
    const injected = Object.entries(faults);
    const reached = Object.entries(coverage);
    const rarest = [...reached].sort(([, left], [, right]) => left - right).slice(0, examplesMax);
    const recoveries = this.#slowestRecoveries.map(({ seed, ms }) => `${ms} ms in seed ${seed}`);
    const lines = [
      `${grouped(seeds)} seeds, ${grouped(virtualSeconds)} virtual seconds, ${grouped(answered)} requests answered`,
      `${grouped(events)} events in ${cpuSeconds.toFixed(1)} s of processor time: ${perCore(events)} events/s and ${perCore(virtualSeconds)}x real time on one core`,
      ...this.#historyLines(coverage[historyTooLong]),
      ...(recoveries.length > 0 ? [`slowest recoveries: ${recoveries.join(', ')}`] : []),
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

  /** Runs of the engine alone report each verdict. Runs of real nodes report only the histories that were too long. */
  #historyLines(tooLong: number | undefined): readonly string[] {
    if (tooLong !== undefined) return [`${grouped(tooLong)} histories too long to check`];
    const { linearizable, notLinearizable, unknown, operations } = this.#histories;
    if (linearizable + notLinearizable + unknown === 0) return [];
    return [
      `histories ${grouped(linearizable)} linearizable, ${grouped(notLinearizable)} not, ${grouped(unknown)} unknown (step limit reached), ${grouped(operations)} operations`,
    ];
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
