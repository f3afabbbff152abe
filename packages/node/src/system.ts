/**
 * A durable node: a write-ahead log in a directory, and WebSocket connections to the other nodes. {@link openSystemNode}
 * opens one. {@link openSystemPlatform} returns only its platform, for a caller that replaces or observes a part of it.
 *
 * @module system
 */

export { type ClearMarkOptions, clearMark } from './data-directory/clear-mark.js';
export type { ApplicationOptions } from './system/application-node.js';
export type { PeerCredentials } from './system/join-route.js';
export { openSystemNode, type SystemNodeOptions } from './system/system-node.js';
export {
  openSystemPlatform,
  type SystemPlatform,
  type SystemPlatformOptions,
  UnprotectedNodeError,
} from './system/system-platform.js';
