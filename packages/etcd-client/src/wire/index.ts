/**
 * The wire format of etcd's API: its messages, their protobuf encoding, and gRPC's frames and calls. It is shared with
 * `@synod/etcd-server`. Applications do not need this entry point, and it may change in any release.
 */

export { afterReading } from './after-reading.js';
export { ByteQueue } from './byte-queue.js';
export type { Channel, ChannelRequest, Exchange, Receiver } from './channel.js';
export type * from './messages.js';
export * from './protobuf.js';
export * from './rpc.js';
export * from './schema.js';
