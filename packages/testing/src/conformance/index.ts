/**
 * Test suites for implementations of the engine, storage and transport contracts.
 *
 * @packageDocumentation
 */
export { ConformanceError } from '../stepped/contract-check.js';
export { engineCases } from './engine-suite.js';
export type { ConformanceCase, ConformanceLimits, EngineUnderTest } from './engine-trial.js';
export { storageCases } from './storage-suite.js';
export type { StorageDisk, StorageUnderTest } from './storage-trial.js';
export { transportCases } from './transport-suite.js';
export type { TransportClusterUnderTest, TransportUnderTest } from './transport-trial.js';
