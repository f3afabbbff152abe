/**
 * Runs scripts with real storages. After every event that may settle promises, virtual time stops until they have
 * settled, so that all remaining work is in the event queue. The same script then always gives the same run.
 */
import type { EngineMessage, StateMachine } from '@synod/core';
import {
  type EngineSimulationOptions,
  type EngineSimulationReport,
  simulatingSeeds,
} from '../engine-batch.js';
import { type RunOptions, type RunReport, runningScript } from '../run-script.js';
import type { Script } from '../script.js';
import { type ScriptsToRun, type ShrinkOptions, type ShrinkReport, shrinkingScript } from '../shrink.js';
import type { Subject } from '../subject.js';
import { promiseSettler } from './settle-promises.js';

/** Options for waiting for promises. */
export interface DrainOptions {
  /**
   * Returns a promise that resolves when all other promises that can settle without new events have settled. Default:
   * uses the first available of `process.nextTick`, `setImmediate` and `setTimeout`.
   */
  readonly drain?: () => Promise<void>;
}

/**
 * Runs a script on a subject with a storage.
 *
 * @param script - The script.
 * @param subject - Engine, state machine, clients and storage. Without a storage it runs as with `runScript`.
 * @param options - Callbacks, and how to wait for promises.
 * @returns The result. A violation is reported in the result instead of being thrown.
 *
 * @example
 * ```ts
 * const storage = ({ fileSystem, node }) => openWal({ fileSystem, incarnation: incarnationOf(node) });
 * const run = await runScriptOnStorage(drawScript(1), { engine, workload, storage });
 * console.log(run.finding?.message ?? 'every rule held');
 * ```
 */
export async function runScriptOnStorage<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
>(
  script: Script,
  subject: Subject<Message, Machine, Input, Output>,
  options: RunOptions<Message> & DrainOptions = {},
): Promise<RunReport> {
  const { drain = defaultDrain() } = options;
  const run = runningScript(script, subject, options);
  for (;;) {
    const next = run.next();
    if (next.done === true) return next.value;
    await drain();
  }
}

function defaultDrain(): () => Promise<void> {
  const settle = promiseSettler();
  return () => new Promise(settle);
}

/**
 * Reduces a failing script like `shrink`, on a subject with a storage.
 *
 * @param failing - The report of a run with a violation.
 * @param subject - The subject of this run.
 * @param options - Limits, and how to wait for promises.
 */
export async function shrinkOnStorage<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
>(
  failing: RunReport,
  subject: Subject<Message, Machine, Input, Output>,
  options: ShrinkOptions & DrainOptions = {},
): Promise<ShrinkReport> {
  return runScriptsOnStorage(shrinkingScript(failing, options), subject, options);
}

/**
 * Runs one script for each seed like `simulateEngine`, on a subject with a storage.
 *
 * @param options - Engine, state machine, storage, seeds, options of the scripts, and how to wait for promises.
 * @throws InvalidArgumentError when the range of seeds is invalid.
 */
export async function simulateOnStorage<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
>(
  options: EngineSimulationOptions<Message, Machine, Input, Output> & DrainOptions,
): Promise<EngineSimulationReport> {
  return runScriptsOnStorage(simulatingSeeds(options), options, options);
}

/** Runs all yielded scripts and returns the result. */
async function runScriptsOnStorage<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
  Answer,
>(
  scripts: ScriptsToRun<Answer>,
  subject: Subject<Message, Machine, Input, Output>,
  options: DrainOptions,
): Promise<Answer> {
  let next = scripts.next();
  while (next.done !== true) next = scripts.next(await runScriptOnStorage(next.value, subject, options));
  return next.value;
}
