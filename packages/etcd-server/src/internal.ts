/**
 * The store, its server and its host, for the program `synod` and the simulations. Not a public interface: it can change
 * in any release.
 *
 * @packageDocumentation
 */
export type { EtcdServices } from '@synod/etcd-client/internal/wire';
export { authMark } from './auth/account-freshness.js';
export { etcdError, toEtcdError } from './errors.js';
export { EtcdServer, type OpenStore } from './etcd-server.js';
export { ClientPort, type SimulatePort } from './host/client-port.js';
export { type HostedNode, StoreHost } from './host/store-host.js';
export * from './kv/index.js';
export type { NamedMember } from './members/cluster-members.js';
export * from './members/member-addresses.js';
export { MemberNames, namesNote } from './members/member-names.js';
export { StoreObserver } from './observing/store-observer.js';
export { describeCommand, preview } from './rest/command-summary.js';
export { base64Of } from './rest/key-encoding.js';
export type { Backend } from './services/backend.js';
export type { CallInterceptor } from './services/call-gate.js';
export { createEtcdSnapshot, isEtcdSnapshot, readEtcdSnapshot } from './snapshot/etcd-snapshot.js';
export { readRestoredEtcdDirectory, readRestoredEtcdMembers } from './snapshot/restored-directory.js';
export * from './snapshot/running-etcd.js';
export { storeOf } from './start-etcd.js';
