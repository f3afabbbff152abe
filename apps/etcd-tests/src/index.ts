/** Starts clusters of `synod etcd` and of etcd, for the tests of this workspace and the measurements of `lab`. */
export {
  EtcdCluster,
  type Member,
  type MemberPlace,
  nodeIds,
  restart,
  type ServerKind,
  serverKinds,
  untilReady,
} from './etcd-cluster.js';
export { type Answer, HttpClient, programFile } from './synod-program.js';
