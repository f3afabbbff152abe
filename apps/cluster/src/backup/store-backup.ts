/** Restores the key-value store from a backup. */
import { KvStateMachine, widestKvLimits } from '@synod/kv';
import {
  BackupDamagedError,
  type BackupSummary,
  type Chunks,
  readBackup,
  readBackupFile,
  storeKind,
} from '@synod/node/internal';
import { formatAmount } from '@synod/telemetry/internal';

/** Contents of a backup that was verified. */
export interface VerifiedBackup extends BackupSummary {
  /** Number of open sessions. */
  readonly sessions: number;
  /** Digest of the whole state. A node with the same state reports the same digest in its status. */
  readonly hash: string;
}

/**
 * Verifies a backup by restoring the store in memory, in the same way as a node that starts from the backup.
 *
 * @throws {@link BackupDamagedError} when it is damaged.
 * @throws LimitsDifferError when the backup comes from a store with different limits.
 */
export async function verifyBackupFile(file: string): Promise<VerifiedBackup> {
  const { machine, ...summary } = await loadBackup(readBackupFile(file));
  return { ...summary, sessions: machine.stats().sessions, hash: machine.hash() };
}

/** Validates every byte of a backup and restores a store from it. Throws like {@link verifyBackupFile}. */
export async function loadBackup(
  bytes: Chunks,
): Promise<BackupSummary & { readonly machine: KvStateMachine }> {
  const machine = new KvStateMachine(widestKvLimits);
  const summary = await readBackup(bytes, storeKind, machine.restore());
  const { revision, keys } = machine.stats();
  const { header } = summary;
  if (revision !== header.revision || keys !== header.keys)
    throw new BackupDamagedError(
      0,
      `its header has revision ${header.revision} and ${formatAmount(header.keys, 'key')}, but the state has ${revision} and ${keys}`,
    );
  return { ...summary, machine };
}
