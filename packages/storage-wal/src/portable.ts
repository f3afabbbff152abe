/**
 * The storage without platform APIs. Runs anywhere with a `FileSystem` implementation, for example on the simulated
 * disk of `@synod/simulator`. Nothing here imports a Node.js module. The main entry point adds access to real
 * directories, and the directory lock.
 *
 * @packageDocumentation
 */
export {
  type Corruption,
  RecoveryInterruptedError,
  SnapshotFailedError,
  StorageClosedError,
  StorageCorruptError,
  StorageFailedError,
  StorageVersionError,
} from './errors.js';
export type { WalStats } from './log/group-commit.js';
export type { TornTail } from './log/recovery.js';
export { openWal } from './open-wal.js';
export type { WalEvent, WalOptions, WalSettings } from './wal-options.js';
export type { RecoveryReport, WalStorage } from './wal-storage.js';
