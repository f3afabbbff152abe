/**
 * The platform of a real node: a write-ahead log in a directory, and WebSocket connections to the other nodes.
 *
 * @module system
 */

export { type ClearMarkOptions, clearMark } from './data-directory/clear-mark.js';
export { readMemberFile, writeMemberFile } from './data-directory/member-file.js';
export { systemScheduler } from './resource-limits/paced-input.js';
export type { ApplicationOptions } from './system/application-node.js';
export { describeCluster, type PeerCredentials } from './system/join-route.js';
export * from './system/system-platform.js';
