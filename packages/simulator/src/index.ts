/**
 * Deterministic simulation of a whole cluster in one thread and in virtual time. Runs a state machine on the real runtime
 * and write-ahead log under crashes, lost writes, disk errors, partitions, pauses and clock drift, and reduces a failure
 * to a short script. The same seed always gives the same run.
 *
 * Experimental: names, options and the format of scripts may change in any minor version.
 *
 * @experimental
 * @packageDocumentation
 */
export type { ClientOperation, ClientTurn, ClockGuarantee, Workload } from '@synod/testing/simulation';
export type { TimedFault } from './failed-run.js';
export { type RuntimeReport, type RuntimeRunOptions, runRuntime } from './run-runtime.js';
export {
  drawRuntimeScript,
  misconfigurationKinds,
  parseRuntimeScript,
  type RuntimeFault,
  type RuntimeFaultKind,
  type RuntimeScript,
  type RuntimeScriptOptions,
  runtimeFaultKinds,
} from './runtime-script.js';
export type {
  ClusterTiming,
  OpenStorage,
  ReportFailure,
  RuntimeClient,
  RuntimeEngine,
  RuntimeSubject,
  RuntimeTransport,
  RuntimeWorkload,
  StorageOpening,
  TransportEnvironment,
} from './runtime-subject.js';
export { drawnWal, historyTooLong, NoAnswerError } from './runtime-subject.js';
export {
  explainRuntime,
  type ShrinkRuntimeOptions,
  type SimulationOptions,
  type SimulationReport,
  shrinkRuntime,
  simulate,
} from './simulate.js';
export type { NodeWorkload } from './workload-clients.js';
export type { LogListener, RuntimeFinding, RuntimeRule, ScriptReport } from './world.js';
