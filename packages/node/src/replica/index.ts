/**
 * Runtime for consensus engines: passes ticks, messages and commands to an engine, executes its effects in the required
 * order, applies committed entries, takes and transfers snapshots, and gives callers promises that always settle.
 *
 * @packageDocumentation
 */

export { changeMembershipWhenCaughtUp, type GradualChangeOptions } from './calls/gradual-change.js';
export {
  AbortedError,
  ClosedError,
  CommandTooLargeError,
  ConflictError,
  DataLostError,
  IdentityMismatchError,
  type IdentityOption,
  IncarnationLostError,
  NotAdmittedError,
  NotLeaderError,
  NotReadyError,
  OutcomeUnknownError,
  OverloadedError,
  ReplicaFailedError,
  SkipTooLateError,
  StateDivergedError,
  SupersededError,
  TimedOutError,
  UnsupportedError,
} from './errors.js';
export { EventStream, type HostEvent, type HostEventListener, type RuntimeEvent } from './events.js';
export type {
  Applied,
  BoundedAnswer,
  BoundedReadOptions,
  CallOptions,
  ChangeOptions,
  GroupOptions,
  ProposeOptions,
  ReadOptions,
  Replica,
  ReplicaMetrics,
  ReplicaState,
  ReplicaStatus,
} from './group/replica.js';
export type { AdmissionStatus, HostOptions, HostStatus, ReplicaHost } from './host/host.js';
export type { PeerMismatch } from './host/peer-identities.js';
export { openReplicaHost } from './host/replica-host.js';
export type { ReplicaLimits } from './limits.js';
export { systemClock, systemDefer } from './scheduling.js';
