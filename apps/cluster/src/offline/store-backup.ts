/** Restores the key-value store from a backup: in memory, or as a new cluster in a directory for `synod up`. */

import { KvStateMachine, widestKvLimits } from '@synod/etcd-server/kv';
import {
  BackupDamagedError,
  type BackupSummary,
  type Chunks,
  createNodeDirectories,
  type InitialState,
  type NewCluster,
  readBackup,
  readBackupFile,
  storeKind,
} from '@synod/node/internal';
import { formatAmount } from '@synod/telemetry/internal';
import { type ClusterIdentity, writeClusterIdentity } from '../local/cluster-directory.js';

/** A new cluster, and its initial state. */
interface RestoredCluster {
  readonly identity: ClusterIdentity;
  readonly machine: KvStateMachine;
}

/** A new cluster, its backup file, and the number of revisions that it leaves out. */
type RestoreOptions = NewCluster & { readonly file: string; readonly bumpRevision?: number | undefined };

/** Creates a cluster from a backup file. If the backup is damaged, nothing is created. */
export function restoreCluster({ bumpRevision, ...options }: RestoreOptions): Promise<RestoredCluster> {
  return createCluster(options, async () => {
    const backup = await loadBackup(readBackupFile(options.file));
    if (bumpRevision !== undefined) backup.machine.skipRevisions(bumpRevision);
    return backup;
  });
}

/** Creates a cluster with the store that `load` returns. */
export function createCluster(
  options: NewCluster,
  load: () => Promise<InitialState & { readonly machine: KvStateMachine }>,
): Promise<RestoredCluster> {
  return createNodeDirectories(options, storeKind, load, writeClusterIdentity);
}

/** Verifies a backup by restoring the store in memory. A node with the same state reports `hash` in its status. */
export async function verifyBackupFile(
  file: string,
): Promise<BackupSummary & { readonly sessions: number; readonly hash: string }> {
  const { machine, ...summary } = await loadBackup(readBackupFile(file));
  return { ...summary, sessions: machine.stats().sessions, hash: machine.hash() };
}

/**
 * Validates every byte of a backup, and restores a store in the same way as a node that starts from the backup.
 *
 * @throws {@link BackupDamagedError} when it is damaged.
 * @throws LimitsDifferError when the backup comes from a store with different limits.
 */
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
