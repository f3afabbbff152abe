/** Tests a user's state machine on the real runtime: each seed runs one cluster with injected faults. */
import type {
  ConsensusEngine,
  EngineMessage,
  EngineStart,
  MessageCodec,
  Random,
  StateMachine,
} from '@synod/core';
import { InvalidArgumentError, parseInteger } from '@synod/core';
import { type RuntimeReport, runRuntime } from './runtime/run-runtime.js';
import {
  describeRuntimeScript,
  drawRuntimeScript,
  parseRuntimeScript,
  type RuntimeFaultKind,
  type RuntimeScript,
} from './runtime/runtime-script.js';
import type { RuntimeSubject } from './runtime/runtime-subject.js';
import { shrinkRuntime } from './runtime/shrink-runtime.js';
import { workloadClients } from './runtime/workload-clients.js';
import type { OpenStorage } from './storage/open-storage.js';
import type { ClockGuarantee, Workload } from './subject.js';

/** What to simulate. */
export interface SimulationOptions<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
> {
  /** The engine, such as `{ create: createRaftEngine, codec: raftMessageCodec }`. */
  readonly engine: {
    /** Creates the engine of one replica. It may draw its options from `settings`. */
    create(start: EngineStart, settings: Random, clocks: ClockGuarantee): ConsensusEngine<Message>;
    /** Codec of its messages. */
    readonly codec: MessageCodec<Message>;
  };
  /** The state machine, and what clients request. */
  readonly workload: Workload<Machine, Input, Output>;
  /** Opens a node's storage on its simulated disk. Default: the write-ahead log of `@synod/storage-wal`. */
  readonly storage?: OpenStorage;
  /** First and last seed. Default 1 to 20. */
  readonly seeds?: readonly [first: number, last: number];
  /** Duration of each run's fault injection phase, in virtual seconds. Default: 5 to 30, drawn from the seed. */
  readonly seconds?: number;
  /** Faults that may be injected. Default: all. */
  readonly faults?: readonly RuntimeFaultKind[];
  /** Whether a failing run is reduced to the faults that are needed to reproduce the failure. Default true. */
  readonly shrinks?: boolean;
  /** Runs this script instead of seeds: `failure.script` of an earlier report, or its JSON. */
  readonly script?: RuntimeScript | string;
}

/** Result of a simulation. */
export interface SimulationReport {
  /** Number of runs; a simulation ends at the first failure. */
  readonly seeds: number;
  /** Virtual seconds of all runs together. */
  readonly virtualSeconds: number;
  /** Requests that were answered in all runs. */
  readonly answered: number;
  /** How often each situation was reached in all runs. */
  readonly coverage: Readonly<Record<string, number>>;
  /** The smallest run found that reproduces the first violation; `undefined` when there was no violation. */
  readonly failure: RuntimeReport | undefined;
  /** Description of the failure, with its script; empty when there is none. */
  readonly explanation: string;
}

/**
 * Runs a state machine on the real runtime in virtual time. The production code is subjected to crashes, lost writes,
 * full and failing disks, partitions, pauses, restarts and membership changes. Stops at the first run that violates a
 * rule, and reduces that run to a minimal script.
 *
 * @param options - Engine, state machine, seeds and faults.
 * @throws InvalidArgumentError when the range of seeds or the script is invalid.
 *
 * @example
 * ```ts
 * const report = await simulate({ engine: { create: createRaftEngine, codec: raftMessageCodec }, workload });
 * if (report.failure !== undefined) throw new Error(report.explanation);
 * ```
 */
export async function simulate<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
>(options: SimulationOptions<Message, Machine, Input, Output>): Promise<SimulationReport> {
  const subject = subjectOf(options);
  const run = (script: RuntimeScript) => runRuntime(script, subject);
  const reports: RuntimeReport[] = [];
  for (const script of scriptsOf(options)) {
    const report = await run(script);
    reports.push(report);
    if (report.finding === undefined) continue;
    const isKept = options.shrinks === false || options.script !== undefined;
    return summaryOf(reports, isKept ? report : await shrinkRuntime(report, run, { faults: options.faults }));
  }
  return summaryOf(reports, undefined);
}

function subjectOf<Message extends EngineMessage, Machine extends StateMachine<Output>, Input, Output>({
  engine,
  workload,
  storage,
}: SimulationOptions<Message, Machine, Input, Output>): RuntimeSubject<Message, Machine, Output> {
  return {
    engine: {
      create: (start, _timing, random) => engine.create(start, random, { clockDriftMax: undefined }),
      codec: engine.codec,
    },
    createWorkload: (report) => workloadClients(workload, report),
    ...(storage === undefined ? {} : { storage }),
  };
}

function* scriptsOf({
  script,
  seeds: [first, last] = [1, 20],
  seconds,
  faults,
}: Pick<
  SimulationOptions<never, never, never, never>,
  'script' | 'seeds' | 'seconds' | 'faults'
>): Iterable<RuntimeScript> {
  if (script !== undefined) {
    yield typeof script === 'string' ? parseRuntimeScript(script) : script;
    return;
  }
  parseInteger(first, 'first seed', 0);
  if (parseInteger(last, 'last seed', 0) < first)
    throw new InvalidArgumentError(`last seed ${last} is below the first, ${first}`);
  const durationMs = seconds === undefined ? undefined : 1000 * parseInteger(seconds, 'seconds', 1);
  for (let seed = first; seed <= last; seed++) yield drawRuntimeScript(seed, { durationMs, faults });
}

function summaryOf(reports: readonly RuntimeReport[], failure: RuntimeReport | undefined): SimulationReport {
  const coverage: Record<string, number> = {};
  let virtualMs = 0;
  let answered = 0;
  for (const report of reports) {
    virtualMs += report.virtualMs;
    answered += report.answered;
    for (const [name, count] of Object.entries(report.coverage))
      coverage[name] = (coverage[name] ?? 0) + count;
  }
  const explanation = failure === undefined ? '' : explain(failure);
  return {
    seeds: reports.length,
    virtualSeconds: virtualMs / 1000,
    answered,
    coverage,
    failure,
    explanation,
  };
}

function explain({ script, finding, answered, nodes }: RuntimeReport): string {
  if (finding === undefined) return '';
  return [
    `seed ${script.seed} violates a rule after ${(finding.atMs / 1000).toFixed(3)} s of virtual time and ${answered} requests:`,
    `  ${finding.rule}: ${finding.message}`,
    ...describeRuntimeScript(script, nodes).map((line) => `  ${line}`),
  ].join('\n');
}
