/** Backups, for the other packages of Synod. Not a public interface: it can change in any release. */

export { applicationKind } from '../machine-kind.js';
export * from './backup-file.js';
export {
  BackupDamagedError,
  type BackupHeader,
  BackupReader,
  type BackupSummary,
  backupBytes,
} from './backup-format.js';
export { takeBackup } from './live-backup.js';
export {
  createNodeDirectories,
  type InitialState,
  type NewCluster,
  seedNode,
} from './new-cluster.js';
