/**
 * Runs many seeds of the engine-only simulation, which models the runtime, the storage and the network. It is faster
 * than `simulate` of `@synod/simulator`, which runs the same engines and workloads on the real runtime.
 */

import { type EngineMessage, InvalidArgumentError, type StateMachine } from '@synod/core';
import { parseInteger, parseKnown, parseObject } from '@synod/core/toolkit';
import { Coverage } from './coverage.js';
import { type RunCounts, type RunReport, runScript } from './run-script.js';
import { drawScript, type ScriptOptions } from './scripts/draw-script.js';
import { describeScript } from './scripts/script.js';
import { shrink } from './shrink.js';
import type { Subject } from './subject.js';

/** Options of an engine-only simulation. */
export interface EngineSimulationOptions<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
> extends Subject<Message, Machine, Input, Output>,
    ScriptOptions {
  /** First and last seed. Default: 1 to 20. */
  readonly seeds?: readonly [first: number, last: number] | undefined;
  /** Whether to shrink the script of a failed seed. Default: yes. */
  readonly shrinks?: boolean | undefined;
}

/** Sums over the runs of a batch of seeds. */
export interface BatchTotals extends RunCounts {
  /** Number of seeds that were run. The batch ends at the first failure. */
  readonly seeds: number;
  /** Virtual time of all runs in seconds. */
  readonly virtualSeconds: number;
}

/** Result of an engine-only simulation. */
export interface EngineSimulationReport extends BatchTotals {
  /** The smallest run that shows the failure; `undefined` when no rule was violated. */
  readonly failure: RunReport | undefined;
  /** Description of the failure with its script; empty when there is none. */
  readonly explanation: string;
}

/**
 * Runs an engine and a state machine with a fast model of the runtime, one run for each seed, and stops at the first
 * run that violates a rule.
 *
 * @throws InvalidArgumentError when the range of seeds or the name of a fault is invalid.
 *
 * @example
 * ```ts
 * const report = simulateEngine({ engine, workload, seeds: [1, 100], ticks: 2000 });
 * if (report.failure !== undefined) throw new Error(report.explanation);
 * ```
 *
 * @experimental
 */
export function simulateEngine<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
>(options: EngineSimulationOptions<Message, Machine, Input, Output>): EngineSimulationReport {
  const names = ['seeds', 'shrinks', 'engine', 'workload', 'ticks', 'faults', 'nodes', 'requestsMax'];
  const { seeds, shrinks, engine, workload, ...scriptOptions } = parseKnown(options, 'options', names);
  const tally = new Tally();
  for (const seed of seedsIn(seeds)) {
    const report = runScript(drawScript(seed, scriptOptions), { engine, workload });
    tally.add(report);
    if (report.finding === undefined) continue;
    const failure = shrinks === false ? report : shrink(report, { engine, workload });
    return { ...tally.totals(), failure, explanation: explain(failure) };
  }
  return { ...tally.totals(), failure: undefined, explanation: '' };
}

/**
 * Yields the seeds of a range. Default: 1 to 20.
 *
 * @throws InvalidArgumentError when the range is invalid.
 *
 * @internal
 */
export function* seedsIn([first, last]: readonly [number, number] = [1, 20]): Iterable<number> {
  parseInteger(first, 'first seed', 0);
  if (parseInteger(last, 'last seed', 0) < first)
    throw new InvalidArgumentError(`last seed ${last} is below the first, ${first}`);
  for (let seed = first; seed <= last; seed++) yield seed;
}

/**
 * Sums up the reports of a batch.
 *
 * @internal
 */
export class Tally {
  readonly #faults = new Coverage();
  readonly #coverage = new Coverage();
  #seeds = 0;
  #virtualUs = 0;
  #events = 0;
  #answered = 0;

  /** Adds a run. */
  add(run: RunCounts & Pick<RunReport, 'virtualUs'>): void {
    this.#seeds++;
    this.#virtualUs += run.virtualUs;
    this.#events += run.events;
    this.#answered += run.answered;
    for (const [kind, count] of Object.entries(run.faults)) this.#faults.reach(kind, count);
    for (const [name, count] of Object.entries(run.coverage)) this.#coverage.reach(name, count);
  }

  /** Returns the sums so far. */
  totals(): BatchTotals {
    return {
      seeds: this.#seeds,
      virtualSeconds: this.#virtualUs / 1_000_000,
      events: this.#events,
      answered: this.#answered,
      faults: this.#faults.counts(),
      coverage: this.#coverage.counts(),
    };
  }
}

/**
 * Describes a failure.
 *
 * @param run - A run with a violation.
 * @returns The violated rule with its time, and the script with one line for each fault.
 */
export function explain(run: RunReport): string {
  parseObject(run, 'run');
  const { finding, script } = run;
  if (finding === undefined) return `seed ${script.seed}: no violation`;
  const atSeconds = (finding.atUs / 1_000_000).toFixed(3);
  return [
    `seed ${script.seed} violates a rule after ${atSeconds} s of virtual time and ${run.requests} requests:`,
    `  ${finding.message}`,
    ...describeScript(script).map((line) => `  ${line}`),
  ].join('\n');
}
