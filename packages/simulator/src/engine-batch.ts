/**
 * Runs many seeds of the engine-only simulation, which models the runtime, the storage and the network. It is faster than
 * `simulate`, which runs the same subjects on the real runtime.
 */
import type { EngineMessage, StateMachine } from '@synod/core';
import { InvalidArgumentError, parseInteger } from '@synod/core';
import { drawScript, type ScriptOptions } from './draw-script.js';
import { type RunReport, runScript } from './run-script.js';
import { describeScript } from './script.js';
import { runScripts, type ScriptsToRun, shrinkingScript } from './shrink.js';
import type { Subject } from './subject.js';

/** Options of a batch of seeds. */
export interface BatchOptions extends ScriptOptions {
  /** First and last seed. Default: 1 to 20. */
  readonly seeds?: readonly [first: number, last: number];
  /** Whether to shrink the script of a failed seed. Default: yes. */
  readonly shrinks?: boolean;
}

/** Options of an engine-only simulation. */
export interface EngineSimulationOptions<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
> extends Subject<Message, Machine, Input, Output>,
    BatchOptions {}

/** Result of a batch of seeds. */
export interface EngineSimulationReport {
  /** Number of seeds that were run. The batch ends at the first failure. */
  readonly seeds: number;
  /** Virtual time of all runs in seconds. */
  readonly virtualSeconds: number;
  /** Number of events in all runs. */
  readonly events: number;
  /** Number of answered requests in all runs. */
  readonly answered: number;
  /** Number of faults that took effect, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  /** Number of times that each situation was reached, by name. */
  readonly coverage: Readonly<Record<string, number>>;
  /** The smallest run that shows the failure; `undefined` when no rule was violated. */
  readonly failure: RunReport | undefined;
  /** Description of the failure with its script; empty when there is none. */
  readonly explanation: string;
}

/**
 * Runs an engine and a state machine with a fast model of the runtime, one run for each seed, and stops at the first
 * run that violates a rule.
 *
 * @param options - Engine, state machine, seeds, duration and faults.
 * @throws InvalidArgumentError when the range of seeds is invalid, or when the subject has its own storage. Use
 * `simulateOnStorage` in the latter case, because such a storage is asynchronous.
 *
 * @example
 * ```ts
 * const report = simulateEngine({ engine, workload, seeds: [1, 100], ticks: 2000 });
 * if (report.failure !== undefined) throw new Error(report.explanation);
 * ```
 */
export function simulateEngine<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
>(options: EngineSimulationOptions<Message, Machine, Input, Output>): EngineSimulationReport {
  return runScripts(simulatingSeeds(options), (script) => runScript(script, options));
}

/**
 * Draws one script for each seed. Yields the scripts and receives the reports of their runs.
 *
 * @param options - Seeds, duration and faults.
 * @throws InvalidArgumentError when the range of seeds is invalid.
 */
export function* simulatingSeeds(options: BatchOptions): ScriptsToRun<EngineSimulationReport> {
  const [first, last] = options.seeds ?? [1, 20];
  parseInteger(first, 'first seed', 0);
  if (parseInteger(last, 'last seed', 0) < first)
    throw new InvalidArgumentError(`last seed ${last} is below the first, ${first}`);
  const tally = new Tally();
  for (let seed = first; seed <= last; seed++) {
    const report = yield drawScript(seed, options);
    tally.add(report);
    if (report.finding === undefined) continue;
    return tally.report(options.shrinks === false ? report : (yield* shrinkingScript(report, {})).smallest);
  }
  return tally.report(undefined);
}

/** Sums up the reports of a batch. */
export class Tally {
  readonly #faults = new Map<string, number>();
  readonly #coverage = new Map<string, number>();
  #seeds = 0;
  #virtualUs = 0;
  #events = 0;
  #answered = 0;

  /**
   * Adds a run.
   *
   * @param run - Its report, or just the fields that are summed.
   */
  add(run: Pick<RunReport, 'virtualUs' | 'events' | 'answered' | 'faults' | 'coverage'>): void {
    this.#seeds++;
    this.#virtualUs += run.virtualUs;
    this.#events += run.events;
    this.#answered += run.answered;
    addAll(this.#faults, run.faults);
    addAll(this.#coverage, run.coverage);
  }

  /**
   * Returns the result of the batch.
   *
   * @param failure - The failed run, if any.
   */
  report(failure: RunReport | undefined): EngineSimulationReport {
    return {
      seeds: this.#seeds,
      virtualSeconds: this.#virtualUs / 1_000_000,
      events: this.#events,
      answered: this.#answered,
      faults: Object.fromEntries(this.#faults),
      coverage: Object.fromEntries(this.#coverage),
      failure,
      explanation: failure === undefined ? '' : explain(failure),
    };
  }
}

function addAll(sums: Map<string, number>, counts: Readonly<Record<string, number>>): void {
  for (const [name, count] of Object.entries(counts)) sums.set(name, (sums.get(name) ?? 0) + count);
}

/**
 * Describes a failure.
 *
 * @param run - A run with a violation.
 * @returns The violated rule with its time, and the script with one line for each fault.
 */
export function explain(run: RunReport): string {
  const { finding, script } = run;
  if (finding === undefined) return `seed ${script.seed}: no violation`;
  const atSeconds = (finding.atUs / 1_000_000).toFixed(3);
  return [
    `seed ${script.seed} violates a rule after ${atSeconds} s of virtual time and ${run.requests} requests:`,
    `  ${finding.message}`,
    ...describeScript(script).map((line) => `  ${line}`),
  ].join('\n');
}
