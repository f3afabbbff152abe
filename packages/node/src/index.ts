/**
 * One node of a cluster, around any state machine. {@link openNode} puts engine, log and transport together, and adds
 * what every product needs: joining, member changes, addresses, forwarding to the leader, early elections and draining.
 * All I/O goes through a {@link Platform}, which is real, in memory or simulated. For a durable node, call
 * `openSystemNode` of `@synod/node/system`, which opens the platform too.
 *
 * @mergeModuleWith <project>
 * @packageDocumentation
 */

export type { CallOptions } from './calls/call-table.js';
export type { PeerCallHandler, PeerCalls } from './calls/peer-calls.js';
export type { Applied, SubmitOptions } from './calls/proposals.js';
export type { BoundedAnswer, BoundedReadOptions, ReadOptions } from './calls/reads.js';
export type { CertificateEvent } from './certificates/certificates-in-use.js';
export type { CloseOptions, ClusterNode } from './cluster-node.js';
export type { BackupHooks, CapturedState } from './contracts/backup-hooks.js';
export {
  AbortedError,
  ClosedError,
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
  StateDisputedError,
  StateDivergedError,
  TimedOutError,
} from './contracts/errors.js';
export type { NodeEvent, RuntimeEvent, WaitingEvent } from './contracts/events.js';
export type { ClusterMember } from './contracts/member-request.js';
export type { NodeMachine, RestorableMachine } from './contracts/node-machine.js';
export type { BackupEvent, Platform, PlatformEvent } from './contracts/platform.js';
export { memoryPlatform } from './contracts/platform.js';
export type { AdmissionStatus } from './identity/admission.js';
export type { PeerMismatch } from './identity/peer-identities.js';
export type { WantedVotersStatus } from './identity/wanted-voters.js';
export type { MemberOptions, NodeMembers } from './members/node-members.js';
export type { CommonNodeOptions, NodeOptions, NodeTiming } from './node-options.js';
export { openNode } from './open-node.js';
export type { EngineChoice } from './settings/engines.js';
export type { NodeLimits } from './settings/limits.js';
export type { JwtSettings } from './settings/setting.js';
export type { NodeSettings, SettingOptions, StoreSettings } from './settings/settings.js';
export type { NodeState } from './shared-parts/lifecycle.js';
export type { ClusterRisk, NodeCounters, NodeStatus } from './status/node-status.js';
export { Scheduler } from './tasks/scheduler.js';
export { systemClock, systemDefer } from './tasks/system-clock.js';
