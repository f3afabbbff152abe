/**
 * Test suites for implementations of the engine, storage and transport contracts.
 *
 * @packageDocumentation
 */
export { ConformanceError } from './contract-check.js';
export { DiskModel } from './disk-model.js';
export { EngineCluster, type EngineClusterOptions } from './engine-cluster.js';
export { EngineNode, membersOf, type StartEngine } from './engine-node.js';
export { engineCases } from './engine-suite.js';
export type { ConformanceCase, ConformanceLimits, EngineUnderTest } from './engine-under-test.js';
export {
  type FaultedNodes,
  type FaultInjection,
  type FaultInjectionResult,
  injectFaults,
} from './fault-injection.js';
export { storageCases } from './storage-suite.js';
export type { StorageCase, StorageDisk, StorageUnderTest } from './storage-trial.js';
export { transportCases } from './transport/transport-suite.js';
export type {
  TransportCase,
  TransportClusterUnderTest,
  TransportUnderTest,
} from './transport/transport-trial.js';
