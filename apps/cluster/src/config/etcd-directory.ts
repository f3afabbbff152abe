/**
 * The subdirectory `member`, in which etcd keeps its data. Synod reads it only at the first start, so it is outdated
 * from then on. It is therefore replaced by a plain file, on which etcd fails to start. A second file records the
 * replacement, so that a `member` which an operator moves there later is not mistaken for the outdated one.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { SynodError } from '@synod/core';
import { describeThrown } from '@synod/core/toolkit';
import { type NamedMember, readRestoredEtcdMembers } from '@synod/etcd-server/internal';
import { exists, readMemberFile, syncDirectory } from '@synod/node/internal';
import {
  createDirectory,
  nodeFileSystem,
  ownerOnly,
  readWalIdentity,
  retryWhileInUse,
} from '@synod/storage-wal';

const keptName = 'member.old';
const recordName = 'member-replaced';
const explanation =
  'This directory belongs to Synod. The file "member" keeps etcd from starting here without the current data.\n' +
  'To move the data to etcd, use "synod export".\n';

/**
 * Checks that a start would not ignore etcd's data, and prepares the directory if that data will be imported.
 *
 * @param canImport - Whether a first start takes its data from `member`.
 * @throws SynodError `ETCD_DATA_CONFLICT` otherwise.
 */
export async function checkEtcdDirectory(data: string, canImport: boolean): Promise<void> {
  const member = path.join(data, 'member');
  if (!(await hasEntries(member))) return;
  // The folder `wal` shows nothing, because it may be an empty volume.
  const hasLog = await exists(path.join(data, 'identity'));
  // Saved members prevent the import, even if the log has been deleted.
  const hasRun = hasLog || (await readMemberFile(data)) !== undefined;
  if (hasLog && !(await exists(path.join(data, recordName)))) return;
  // A record of an earlier start must go before the import, or an interrupted import would be refused.
  if (!hasRun && canImport) return await fs.rm(path.join(data, recordName), { force: true });
  const message = hasRun
    ? `${member} was added after Synod had run on ${data}, and would be ignored. To serve its data, stop all members and ` +
      `restore the snapshot into a new data directory for each. To keep the current data, move ${member} away`
    : `${member} has data of etcd, which a node with --id would ignore: use --name and --initial-cluster, or another data directory`;
  throw new SynodError({ code: 'ETCD_DATA_CONFLICT', message });
}

/**
 * Replaces `member` by a file, and keeps etcd's data under another name. Call it after {@link checkEtcdDirectory}, and
 * after any import. A later call completes an interrupted one.
 *
 * @returns Warnings for the operator.
 */
export async function replaceEtcdDirectory(data: string): Promise<readonly string[]> {
  const member = path.join(data, 'member');
  const notes: string[] = [];
  if (await hasEntries(member)) {
    let kept = path.join(data, keptName);
    for (let number = 2; await exists(kept); number++) kept = path.join(data, `${keptName}-${number}`);
    // The imported member ids must be durable first, because a restart does not repeat the import.
    await syncDirectory(data);
    try {
      await retryWhileInUse(() => fs.rename(member, kept));
    } catch (error) {
      // A mount point cannot be renamed. No record is written, because the next start would then refuse `member`.
      return [
        `${member} cannot be renamed (${describeThrown(error)}): unmount or move it, because Synod neither serves ` +
          'nor updates it, and etcd could start on its outdated data',
      ];
    }
    notes.push(`${member} was renamed to ${kept}, because Synod neither serves nor updates it`);
  }
  try {
    await createDirectory(data);
    await fs.rmdir(member).catch(() => {});
    // The record comes last. Otherwise a crash could leave it beside the outdated `member`, which would be refused.
    for (const file of [member, path.join(data, recordName)]) {
      if (await exists(file)) continue;
      await fs.writeFile(file, explanation, { mode: ownerOnly.file });
      await syncDirectory(data);
    }
  } catch (error) {
    // A node must start on a full disk too. Other faults of the directory are reported when the log is opened.
    notes.push(`${member} cannot be written, so etcd could start empty on ${data}: ${describeThrown(error)}`);
  }
  return notes;
}

/**
 * Returns the members that were imported with the data, for a node that has lost `members.json`. The flags give other
 * ids if they differ from those of `etcdutl snapshot restore`.
 *
 * @returns `undefined` unless etcd's directory was kept, and lists the node that owns the log.
 */
export async function readImportedMembers(data: string): Promise<readonly NamedMember[] | undefined> {
  const members = await readRestoredEtcdMembers(path.join(data, keptName)).catch(() => []);
  if (members.length === 0) return undefined;
  const identity = await readWalIdentity(nodeFileSystem(data)).catch(() => undefined);
  return members.some(({ id }) => id === identity?.node?.id) ? members : undefined;
}

/** A directory that cannot be read, such as one that belongs to etcd's user, is assumed to have entries. */
async function hasEntries(directory: string): Promise<boolean> {
  const isDirectory = await fs.stat(directory).then(
    (stats) => stats.isDirectory(),
    () => false,
  );
  return isDirectory && (await fs.readdir(directory).catch(() => undefined))?.length !== 0;
}
