/**
 * One node of a cluster, around any state machine. {@link openNode} puts engine, log and transport together, and adds
 * what every product needs: joining, member changes, addresses, forwarding to the leader, early elections and draining.
 * All I/O goes through a {@link Platform}, which is real (`@synod/node/system`), in memory or simulated.
 *
 * @mergeModuleWith <project>
 * @packageDocumentation
 */
export type { CloseOptions, ClusterNode, NodeState, NodeStatus, SubmitOptions } from './cluster-node.js';
export { type EngineChoice, formatTerm, withEngine } from './engines.js';
export {
  type KnownMembers,
  type NodeUrls,
  parseAddress,
  parseUrls,
  type SavedMembers,
} from './members/addresses.js';
export {
  type ClusterMember,
  isMemberList,
  type JoinRequest,
  type MemberList,
  type MemberRequest,
  parseMemberRequest,
} from './members/member-request.js';
export type { MemberOptions, MemberService } from './members/member-service.js';
export {
  type NodeEvent,
  type NodeOptions,
  type NodeTiming,
  type NodeTuning,
  timingOf,
} from './node-options.js';
export { openNode, PeersMismatchError } from './open-node.js';
export type { PeerCallHandler, PeerCalls } from './peer-calls.js';
export type { MemoryGauge, PeerNetwork, Platform, PlatformEvent } from './platform.js';
export { memoryPlatform } from './platform.js';
export * from './replica/index.js';
export { Scheduler, WorkQueue } from './scheduler.js';
export type {
  BaseSettings,
  JwtSettings,
  Program,
  Setting,
  SettingDefault,
  SettingDetails,
} from './settings/setting.js';
export * from './settings/settings.js';
export type { nodeSettings, programSettings, storeSettings } from './settings/table.js';
export type { WaitingEvent } from './waiting-report.js';
