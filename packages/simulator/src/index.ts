/**
 * Deterministic simulation of a whole cluster in one thread and in virtual time. Runs a consensus engine with a state
 * machine under crashes, lost writes, disk errors, partitions, damaged frames, pauses and clock drift. Checks safety
 * after every step and liveness after the faults end, and reduces a failure to a short script. The same seed always
 * gives the same run.
 *
 * @packageDocumentation
 */

export type { EngineStep } from '@synod/core/recording';
export { expectedSituations } from './coverage.js';
export { drawScript, type ScriptOptions } from './draw-script.js';
export { pick } from './drawing.js';
export {
  type EngineSimulationOptions,
  type EngineSimulationReport,
  explain,
  simulateEngine,
  Tally,
} from './engine-batch.js';
export type { ClusterBudget } from './explorer/cluster-budget.js';
export {
  type ClusterAction,
  type ClusterModel,
  type ClusterState,
  clusterModel,
} from './explorer/cluster-model.js';
export {
  type Counterexample,
  type Exploration,
  type ExploreOptions,
  type ExploreProgress,
  explore,
  type Model,
  type Property,
} from './explorer/explore.js';
export type { ExploredEngine } from './explorer/explored-node.js';
export { StateHash } from './explorer/state-hash.js';
export { type RecordingOptions, recordScript } from './record-script.js';
export {
  type RegisterAnswer,
  RegisterMachine,
  type RegisterRequest,
  registerWorkload,
  valueCharactersMax,
} from './register-workload.js';
export { type Finding, type RunOptions, type RunReport, runScript } from './run-script.js';
export { type RuntimeReport, type RuntimeRunOptions, runRuntime } from './runtime/run-runtime.js';
export {
  drawRuntimeScript,
  misconfigurationKinds,
  parseRuntimeScript,
  type RuntimeFault,
  type RuntimeFaultKind,
  type RuntimeScript,
  type RuntimeScriptOptions,
  runtimeFaultKinds,
} from './runtime/runtime-script.js';
export type {
  AnyRuntimeEngine,
  ClusterTiming,
  ReportFailure,
  RuntimeClient,
  RuntimeEngine,
  RuntimeSubject,
  RuntimeTransport,
  RuntimeWorkload,
  TransportEnvironment,
} from './runtime/runtime-subject.js';
export { NoAnswerError } from './runtime/runtime-subject.js';
export { type ShrinkRuntimeOptions, shrinkRuntime } from './runtime/shrink-runtime.js';
export type { LogListener, RuntimeFinding, RuntimeRule } from './runtime/world.js';
export {
  type Conditions,
  describeScript,
  type Fault,
  type FaultKind,
  faultKinds,
  type MembershipPlan,
  type PlainFault,
  parseScript,
  type Script,
  type ScriptStep,
  type Target,
  type Trigger,
  type TriggeredFault,
} from './script.js';
export { type ShrinkOptions, type ShrinkReport, shrink } from './shrink.js';
export { type SimulationOptions, type SimulationReport, simulate } from './simulate.js';
export type { InputListener } from './simulated-cluster.js';
export type { OpenStorage, StorageOpening } from './storage/open-storage.js';
export { drawnWal } from './storage/open-storage.js';
export {
  type DrainOptions,
  runScriptOnStorage,
  shrinkOnStorage,
  simulateOnStorage,
} from './storage/run-on-storage.js';
export type {
  CheckedEngine,
  Claim,
  ClientOperation,
  ClientTurn,
  ClockGuarantee,
  DurableVote,
  EngineUnderTest,
  Subject,
  Workload,
} from './subject.js';
export { type InvariantName, SimulationViolation } from './violation.js';
