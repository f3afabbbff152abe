/**
 * A server for the etcd v3 API over gRPC and JSON.
 *
 * @packageDocumentation
 */
export type { EtcdServices } from './wire/messages.js';
export { RpcError } from './wire/rpc.js';
