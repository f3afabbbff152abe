/** Loads the key-value store from a backup. */

import { KvStateMachine } from '@synod/etcd-server/internal';
import { BackupDamagedError, type BackupSummary, type Chunks, readBackup } from '@synod/node/backup';
import { formatAmount } from '@synod/telemetry/internal';

/** Describes a store by its revision and its numbers of keys and leases. */
export function describeStore(machine: KvStateMachine): string {
  const { revision, keys } = machine.stats();
  const leases = [...machine.leaseIds()].length;
  return `revision ${revision}, ${formatAmount(keys, 'key')}, ${formatAmount(leases, 'lease')}`;
}

/**
 * Verifies a backup by restoring the store in memory. The returned `hash` equals the hash in the status of a node that
 * has the same state.
 */
export async function verifyBackupFile(file: string): Promise<BackupSummary & { readonly hash: string }> {
  const { machine, ...summary } = await loadBackup(file);
  return { ...summary, hash: machine.hash() };
}

/**
 * Validates every byte of a backup, and restores a store in the same way as a node that starts from the backup.
 *
 * @throws {@link BackupDamagedError} when it is damaged.
 */
export async function loadBackup(
  source: string | Chunks,
): Promise<BackupSummary & { readonly machine: KvStateMachine }> {
  const machine = new KvStateMachine();
  const summary = await readBackup(source, machine);
  const { revision, keys } = machine.stats();
  const { header } = summary;
  if (revision !== header.revision || keys !== header.keys)
    throw new BackupDamagedError(
      0,
      `its header has revision ${header.revision} and ${formatAmount(header.keys, 'key')}, but the state has ${revision} and ${keys}`,
    );
  return { ...summary, machine };
}
