/**
 * The host of the store and its observer, for the program `synod`. Not a public interface: it can change in any release.
 *
 * @packageDocumentation
 */
export type { OpenStore } from './etcd-server.js';
export { describeCommand, preview } from './host/command-summary.js';
export { credentialsOf, throwAsRestError } from './host/root-login.js';
export { StoreHost } from './host/store-host.js';
export { StoreObserver } from './host/store-observer.js';
export { MemberNames, namesNote } from './members/member-names.js';
export type { CallInterceptor } from './services/call-gate.js';
export { storeOf } from './start-etcd.js';
