/**
 * A store with etcd's v3 API inside a Node.js process: durable with {@link embed}, or in memory with {@link startEtcd}.
 *
 * @mergeModuleWith <project>
 * @packageDocumentation
 */

export type * from '@synod/etcd-client';
export { connect, EtcdError } from '@synod/etcd-client';
export { type EtcdServices, type MethodName, RpcError, status } from '@synod/etcd-client/wire';
export { embed } from './embed.js';
export type * from './embed-types.js';
export { type EtcdErrorName, etcdError } from './errors.js';
export { EtcdServer, type EtcdServerOptions } from './etcd-server.js';
export type { ApplicationNode, Members, MonitoringOptions } from './http/application-node.js';
export type { PortTls } from './http/client-access.js';
export type { HandlerOptions, RequestHandler } from './http/request-handler.js';
export type { ClusterMembers, EtcdMember, NamedMember } from './members/cluster-members.js';
export {
  deriveClusterName,
  deriveNodeId,
  type EtcdUrl,
  numericIdOf,
  parseEtcdUrl,
  transportAddressOf,
} from './members/member-addresses.js';
export type { GuardedStore, StoreCaller } from './services/guarded-store.js';
export {
  createEtcdSnapshot,
  type EtcdSnapshot,
  EtcdSnapshotError,
  isEtcdSnapshot,
  readEtcdSnapshot,
} from './snapshot/etcd-snapshot.js';
export {
  type RestoredEtcdDirectory,
  type RestoredMember,
  readRestoredEtcdDirectory,
} from './snapshot/restored-directory.js';
export { copyFromEtcd, copyToEtcd, type EtcdEndpoint, prepareEtcd } from './snapshot/running-etcd.js';
export { type Etcd, type EtcdNode, type StartEtcdOptions, startEtcd } from './start-etcd.js';
