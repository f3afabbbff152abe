/**
 * A store with etcd's v3 API inside a Node.js process: durable with {@link embed}, or in memory with {@link startEtcd}.
 *
 * @mergeModuleWith <project>
 * @packageDocumentation
 */

export type * from '@synod/etcd-client';
export { connect, EtcdError } from '@synod/etcd-client';
export { embed } from './embed.js';
export type * from './embed-types.js';
export type { ApplicationNode, Members, MonitoringOptions } from './http/application-node.js';
export type { PortTls } from './http/client-access.js';
export type { HandlerOptions, RequestHandler } from './http/request-handler.js';
export { type Etcd, type EtcdNode, type StartEtcdOptions, startEtcd } from './start-etcd.js';
