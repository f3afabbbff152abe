/**
 * The platform of a real node: a write-ahead log in a directory, and WebSocket connections to the other nodes.
 *
 * @module system
 */

export { closePlatform } from './platform.js';
export { type NodeCaller, withAdvice } from './system/advice.js';
export {
  type ApplicationOptions,
  applicationOptionNames,
  prepareApplicationNode,
} from './system/application-node.js';
export { describeCluster, type PeerCredentials } from './system/join-route.js';
export { readMemberFile, writeMemberFile } from './system/member-file.js';
export { warn, warnOfLowMemory } from './system/node-warnings.js';
export { paceInput, runInOrder, systemScheduler } from './system/paced-input.js';
export {
  isLoopback,
  openSystemPlatform,
  type SystemPlatform,
  type SystemPlatformOptions,
  UnprotectedNodeError,
} from './system/system-platform.js';
export { formatBytes, formatDuration } from './system/units.js';
