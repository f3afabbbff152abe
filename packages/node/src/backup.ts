/**
 * Backups of any state machine, and the recovery from a lost majority. Each restore, import and recovery begins a new
 * epoch, that is, a new history of the cluster. Nodes of the old epoch are refused. By default, the log index jumps
 * above every index that the old nodes can have reached. This relies on a correct clock. If your state machine issues
 * increasing numbers, such as fencing tokens, implement `BackupHooks.beginEpoch` to make those numbers jump too.
 *
 * @example
 * ```ts
 * await saveBackup(node, 'monday.backup');
 * const { cluster } = await restore({ file: 'monday.backup', machine: new Counter(), directory: 'restored', ids: ['n1'] });
 * ```
 *
 * @module backup
 */

export { type Chunks, readBackup, readBackupHeader, writeBackupFile } from './backup/backup-file.js';
export {
  type Backup,
  BackupDamagedError,
  type BackupHeader,
  type BackupSummary,
  type BackupTrailer,
  backupBytes,
} from './backup/backup-format.js';
export { saveBackup, takeBackup } from './backup/live-backup.js';
export {
  type CreatedCluster,
  createCluster,
  type InitialState,
  type NewCluster,
  type RestoreOptions,
  restore,
  seedNode,
} from './backup/new-cluster.js';
export { type Recovery, type RecoveryOptions, recoverQuorum } from './backup/quorum-recovery.js';
