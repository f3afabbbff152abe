/**
 * Finds each group's newest snapshot when the storage is opened. A snapshot file gets its final name only when it is
 * durable, so damage cannot come from a torn write. Damage is an error: using an older snapshot instead would silently
 * lose the changes made between the two snapshots.
 */
import type { FileSystem, GroupId, LogPosition, SnapshotMeta } from '@synod/core';
import { StorageCorruptError } from './errors.js';
import { temporarySuffix } from './replace-file.js';
import { groupDirectory, snapshotPath, snapshotPosition, snapshotsDirectory } from './snapshot-format.js';
import { readSnapshotEnds } from './snapshot-reader.js';

/** Content of the snapshot directory. */
export interface RecoveredSnapshots {
  /** The newest snapshot of each group that has one. */
  readonly newest: ReadonlyMap<GroupId, SnapshotMeta>;
  /** Directories of the groups. */
  readonly directories: readonly string[];
  /** Paths of files that are no longer needed. */
  readonly leftovers: readonly string[];
}

/**
 * Reads and checks header and trailer of every group's newest snapshot.
 *
 * @param fileSystem - File system of the storage.
 * @throws {@link StorageCorruptError} when one is damaged.
 */
export async function recoverSnapshots(fileSystem: FileSystem): Promise<RecoveredSnapshots> {
  const newest = new Map<GroupId, SnapshotMeta>();
  const leftovers: string[] = [];
  const directories: string[] = [];
  for (const name of [...(await fileSystem.list(snapshotsDirectory))].sort()) {
    if (!/^\d{1,10}$/.test(name)) continue;
    const group = Number(name);
    const directory = groupDirectory(group);
    directories.push(directory);
    const names = await fileSystem.list(directory);
    leftovers.push(
      ...names.filter((file) => file.endsWith(temporarySuffix)).map((file) => `${directory}/${file}`),
    );
    const [last, ...older] = names
      .map(snapshotPosition)
      .filter((position) => position !== undefined)
      .sort((left, right) => right.index - left.index || right.term - left.term);
    leftovers.push(...older.map((position) => snapshotPath(group, position)));
    if (last !== undefined) newest.set(group, await readMeta(fileSystem, snapshotPath(group, last)));
  }
  return { newest, directories, leftovers };
}

/**
 * Checks that there is no gap between a group's snapshot and its log.
 *
 * @param group - The group.
 * @param discarded - Position up to which its log was discarded.
 * @param newest - Its newest snapshot.
 * @throws {@link StorageCorruptError} when entries in between are lost.
 */
export function checkCovered(group: GroupId, discarded: LogPosition, newest: SnapshotMeta | undefined): void {
  if (discarded.index <= (newest?.index ?? 0)) return;
  throw new StorageCorruptError({
    file: groupDirectory(group),
    offset: 0,
    expected: `a snapshot through index ${discarded.index} or later, because the log before it was discarded`,
    found: newest === undefined ? 'no snapshot' : `a newest snapshot through index ${newest.index}`,
  });
}

async function readMeta(fileSystem: FileSystem, file: string): Promise<SnapshotMeta> {
  const handle = await fileSystem.open(file, 'existing');
  try {
    return (await readSnapshotEnds(handle, file)).header.meta;
  } finally {
    await handle.close();
  }
}
