/** Backups and memory, for the other packages of Synod. Not a public interface: it can change in any release. */

export * from './system/backup/backup-file.js';
export {
  BackupDamagedError,
  type BackupHeader,
  BackupReader,
  type BackupSummary,
  backupBytes,
} from './system/backup/backup-format.js';
export { takeBackup } from './system/backup/live-backup.js';
export {
  createNodeDirectories,
  type InitialState,
  type NewCluster,
  seedNode,
} from './system/backup/new-cluster.js';
export * from './system/certificates-in-use.js';
export { applicationKind, describeKind, readMachineKind, storeKind } from './system/machine-kind.js';
export { descriptorLimit, heapLimit, memoryLimit } from './system/process-memory.js';
