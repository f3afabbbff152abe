/**
 * Deterministic simulation of a consensus engine in one thread and in virtual time, on a fast model of the runtime, the
 * storage and the network. Injects crashes, lost writes, disk errors, partitions, damaged frames, pauses and clock drift.
 * Checks safety after every step and liveness after the faults end, and reduces a failure to a short script. The same
 * seed always gives the same run. To run a state machine on the real runtime, use `@synod/simulator`.
 *
 * Experimental: names, options and the format of scripts may change in any minor version.
 *
 * @experimental
 * @packageDocumentation
 */
export type { EngineStep } from '@synod/core/recording';
export { InspectedMachine, type InspectionParts, stateDigest } from './checks/inspected-machine.js';
export { SteppedChecks } from './checks/stepped-checks.js';
export { type InvariantName, SimulationViolation } from './checks/violation.js';
export { ClusterRecorder } from './cluster-recorder.js';
export { Coverage, expectedSituations } from './coverage.js';
export { exponential, pick } from './drawing.js';
export {
  type BatchTotals,
  type EngineSimulationOptions,
  type EngineSimulationReport,
  explain,
  seedsIn,
  simulateEngine,
  Tally,
} from './engine-batch.js';
export { EventQueue } from './event-queue.js';
export {
  type RegisterAnswer,
  RegisterMachine,
  type RegisterRequest,
  registerWorkload,
  valueCharactersMax,
} from './register-workload.js';
export {
  type Finding,
  type RecordingOptions,
  type RunCounts,
  type RunReport,
  recordScript,
  runScript,
} from './run-script.js';
export { drawScript, type ScriptOptions } from './scripts/draw-script.js';
export {
  type Conditions,
  describeScript,
  type Fault,
  type FaultKind,
  faultKinds,
  type LastingFault,
  type MembershipPlan,
  nodeIds,
  type OptionsEdit,
  type PlainFault,
  parseScript,
  type RecoveryConditions,
  type Script,
  type ScriptStep,
  type Target,
  type Trigger,
  type TriggeredFault,
} from './scripts/script.js';
export { type ShrinkOptions, shrink } from './shrink.js';
export type {
  CheckedEngine,
  Claim,
  ClientOperation,
  ClientTurn,
  ClockGuarantee,
  DurableVote,
  EngineUnderTest,
  RunOptions,
  Subject,
  Workload,
} from './subject.js';
