/** Worker thread that runs seeds of the runtime simulation one at a time. */
import { parentPort } from 'node:worker_threads';
import { drawRuntimeScript, type RuntimeReport, type RuntimeScriptOptions } from '@synod/simulator';
import type { EngineName } from '../simulation-subject.js';
import { runRuntimeOn, shippedParts } from './runtime-subject.js';

/** A seed to run. */
export interface RuntimeOrder extends RuntimeScriptOptions {
  readonly seed: number;
  readonly engine: EngineName;
  readonly transport: boolean;
}

/** Result of a seed. */
export interface RuntimeResult extends Omit<RuntimeReport, 'script'> {
  readonly seed: number;
}

// Errors are frequent under faults, and capturing their stack traces is slow. A seed that fails is run again with stack
// traces.
Error.stackTraceLimit = 0;

parentPort?.on('message', (order: RuntimeOrder) => {
  const { seed, engine, transport, ...options } = order;
  void runRuntimeOn(drawRuntimeScript(seed, options), engine, {}, shippedParts(transport)).then(
    ({ script: _, ...result }) => parentPort?.postMessage({ seed, ...result } satisfies RuntimeResult),
  );
});
