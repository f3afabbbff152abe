/**
 * The platform of a real node: a write-ahead log in a directory, and WebSocket connections to the other nodes.
 *
 * @module system
 */

export type { ApplicationOptions } from './application/application-node.js';
export { type ClearMarkOptions, clearMark } from './directory/clear-mark.js';
export { readMemberFile, writeMemberFile } from './directory/member-file.js';
export { systemScheduler } from './flood-control/paced-input.js';
export { describeCluster, type PeerCredentials } from './system/join-route.js';
export * from './system/system-platform.js';
