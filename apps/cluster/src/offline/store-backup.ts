/** Restores the key-value store from a backup: in memory, or as a new cluster in a directory for `synod demo`. */

import { KvStateMachine } from '@synod/etcd-server/internal';
import { storeKind } from '@synod/node/internal';
import {
  BackupDamagedError,
  type BackupSummary,
  type Chunks,
  createNodeDirectories,
  type InitialState,
  type NewCluster,
  readBackup,
  readBackupFile,
} from '@synod/node/internal/backup';
import { formatAmount } from '@synod/telemetry/internal';
import { type ClusterIdentity, writeClusterIdentity } from '../local/cluster-directory.js';

/** Loads the store with which a new cluster begins. */
export type LoadStore = () => Promise<InitialState & { readonly machine: KvStateMachine }>;

/**
 * Creates a cluster with the store that `load` returns. If `load` fails, nothing is created.
 *
 * @param options - The new cluster, and the number of revisions that it leaves out.
 */
export function restoreCluster(
  { bumpRevision, ...options }: NewCluster & { readonly bumpRevision?: number | undefined },
  load: LoadStore,
): Promise<{ readonly identity: ClusterIdentity; readonly machine: KvStateMachine }> {
  const loadAndBump = async () => {
    const state = await load();
    if (bumpRevision !== undefined) state.machine.skipRevisions(bumpRevision);
    return state;
  };
  return createNodeDirectories(options, storeKind, loadAndBump, writeClusterIdentity);
}

/** Describes a store by its revision and its numbers of keys and leases. */
export function describeStore(machine: KvStateMachine): string {
  const { revision, keys } = machine.stats();
  const leases = [...machine.leaseIds()].length;
  return `revision ${revision}, ${formatAmount(keys, 'key')}, ${formatAmount(leases, 'lease')}`;
}

/** Verifies a backup by restoring the store in memory. A node with the same state reports `hash` in its status. */
export async function verifyBackupFile(file: string): Promise<BackupSummary & { readonly hash: string }> {
  const { machine, ...summary } = await loadBackup(readBackupFile(file));
  return { ...summary, hash: machine.hash() };
}

/**
 * Validates every byte of a backup, and restores a store in the same way as a node that starts from the backup.
 *
 * @throws {@link BackupDamagedError} when it is damaged.
 */
export async function loadBackup(
  bytes: Chunks,
): Promise<BackupSummary & { readonly machine: KvStateMachine }> {
  const machine = new KvStateMachine();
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
