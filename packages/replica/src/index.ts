/**
 * Runtime for consensus engines: passes ticks, messages and commands to an engine, executes its effects in the required
 * order, applies committed entries, takes and transfers snapshots, and gives callers promises that always settle.
 *
 * @packageDocumentation
 */
export {
  AbortedError,
  type ChangeStep,
  ClosedError,
  CommandTooLargeError,
  ConflictError,
  DataLostError,
  GradualChangeError,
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
export { changeMembershipWhenCaughtUp, type GradualChangeOptions } from './members/gradual-change.js';
export { changeMembers, type MemberChangeOptions } from './members/member-change.js';
export { type MemberPlan, type MemberUpdate, planMember, planRemoval } from './members/member-plan.js';
export { systemClock, systemDefer } from './scheduling.js';
