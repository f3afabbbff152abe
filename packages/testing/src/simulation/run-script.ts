/** Runs a script: the fault injection phase, the recovery phase, and the check of the history. */

import type { EngineMessage, StateMachine } from '@synod/core';
import type { RecorderOptions } from '@synod/core/recording';
import { parseKnown, parseObject } from '@synod/core/toolkit';
import { check, type InvariantName, SimulationViolation } from './checks/violation.js';
import { Faults } from './cluster/faults.js';
import { SimulatedCluster } from './cluster/simulated-cluster.js';
import { ClusterRecorder } from './cluster-recorder.js';
import { recover } from './recovery.js';
import type { Script } from './scripts/script.js';
import type { RunOptions, Subject } from './subject.js';

/** A violated invariant. */
export interface Finding {
  /** Name of the invariant. */
  readonly invariant: InvariantName;
  /** Description of the violation. */
  readonly message: string;
  /** Virtual time in microseconds. */
  readonly atUs: number;
}

/** Counters of a simulation, for one run or summed over a batch of runs. */
export interface RunCounts {
  /** Number of events. */
  readonly events: number;
  /** Number of client requests that were answered. */
  readonly answered: number;
  /** Number of injected faults, by kind. */
  readonly faults: Readonly<Record<string, number>>;
  /** Number of times that each situation of interest, such as `log truncated`, occurred. */
  readonly coverage: Readonly<Record<string, number>>;
}

/** Result of a run. It counts only the faults that took effect. */
export interface RunReport extends RunCounts {
  /** The script that was run. */
  readonly script: Script;
  /** The violation; `undefined` when all invariants held. */
  readonly finding: Finding | undefined;
  /** Digest of all events. The same script with the same code always has the same digest. */
  readonly traceHash: string;
  /** Elapsed virtual time in microseconds. */
  readonly virtualUs: number;
  /** Number of client requests. */
  readonly requests: number;
  /** Number of committed entries. */
  readonly committed: number;
  /** Number of terms that had a leader. */
  readonly leaderTerms: number;
}

/**
 * Runs a script.
 *
 * @returns The result. A violation is reported in the result instead of being thrown.
 */
export function runScript<Message extends EngineMessage, Machine extends StateMachine<Output>, Input, Output>(
  script: Script,
  subject: Subject<Message, Machine, Input, Output>,
  options: RunOptions<Message> = {},
): RunReport {
  parseKnown(options, 'options', ['onInput']);
  parseObject(script, 'script');
  parseObject(subject, 'subject');
  // The cast is safe, because `onInput` gets only messages that `subject.engine` has produced.
  const cluster = new SimulatedCluster(script, subject, options as RunOptions<EngineMessage>);
  const faults = new Faults(cluster);
  let finding: Finding | undefined;
  try {
    cluster.start();
    faults.plan(script.steps);
    cluster.queue.runTo(script.ticks * script.conditions.tickUs);
    if (script.recovers) {
      faults.end();
      recover(cluster);
    }
    const violation = cluster.subject.workload.checkHistory?.(cluster.history);
    check(violation === undefined, 'history', () => violation ?? '');
  } catch (error) {
    if (!(error instanceof SimulationViolation)) throw error;
    finding = { invariant: error.invariant, message: error.message, atUs: cluster.queue.nowUs };
  }
  return report(cluster, faults, finding);
}

function report(cluster: SimulatedCluster, faults: Faults, finding: Finding | undefined): RunReport {
  const { script, queue, history, ledger } = cluster;
  for (const node of cluster.nodes) for (const digit of node.fingerprint()) queue.trace(digit.charCodeAt(0));
  return {
    script,
    finding,
    traceHash: queue.traceHash(),
    virtualUs: queue.nowUs,
    events: queue.ran,
    requests: history.length,
    answered: history.filter(({ returnedAt }) => returnedAt < Number.POSITIVE_INFINITY).length,
    committed: ledger.highestCommitted,
    leaderTerms: ledger.leaderTerms,
    faults: faults.injected.counts(),
    coverage: cluster.coverage.counts(),
  };
}

/** Where to write a recording, and how often (in virtual time) to record a hash of each engine's state. */
export type RecordingOptions = Pick<RecorderOptions<EngineMessage>, 'write' | 'checkEveryUs'>;

/**
 * Runs a script and records each engine's initial state and all its inputs, in the format of `@synod/core/recording`,
 * which real nodes also write. A recording can be replayed without the simulator.
 *
 * @param recording - Destination of the recording.
 * @returns The report, which is the same as without a recording.
 *
 * @example
 * ```ts
 * const blocks: Uint8Array[] = [];
 * recordScript(drawScript(7), subject, { write: (block) => blocks.push(block) });
 * ```
 */
export function recordScript<
  Message extends EngineMessage,
  Machine extends StateMachine<Output>,
  Input,
  Output,
>(script: Script, subject: Subject<Message, Machine, Input, Output>, recording: RecordingOptions): RunReport {
  parseObject(script, 'script');
  parseObject(subject, 'subject');
  parseObject(recording, 'recording');
  const { engine } = subject;
  const errors: unknown[] = [];
  let atUs = 0;
  const recorder = new ClusterRecorder({
    ...recording,
    nowUs: () => atUs,
    onError: (error) => errors.push(error),
  });
  const create: typeof engine.create = (...given) => recorder.watch(engine.create(...given), engine.codec);
  const onInput = (nowUs: number) => {
    atUs = nowUs;
  };
  const report = runScript(script, { ...subject, engine: { ...engine, create } }, { onInput });
  recorder.end();
  if (errors.length > 0) throw errors[0];
  return report;
}
