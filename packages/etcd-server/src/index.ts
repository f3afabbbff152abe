/**
 * A server for the etcd v3 API over gRPC and JSON.
 *
 * @packageDocumentation
 */

export { ClientProtocols, type ClientProtocolsOptions } from './wire/client-protocols.js';
export type { EtcdServices } from './wire/messages.js';
export { RpcError } from './wire/rpc.js';
export type { MethodName } from './wire/schema.js';
