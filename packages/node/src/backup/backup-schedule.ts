/**
 * Writes backups at an interval, and deletes the oldest ones. The time of the last backup is read from the file names,
 * so a restart neither skips nor repeats a backup. Each name also contains the node's id, so several nodes can share a
 * directory. The name contains the cluster's epoch too: an id that changes when the cluster is restored or founded
 * again. A new cluster therefore never deletes the backups of its predecessor.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeThrown } from '@synod/core/toolkit';
import { ownerOnly, retryWhileInUse } from '@synod/storage-wal';
import type { BackupEvent, BackupSchedule } from '../contracts/platform.js';
import { partialSuffix } from '../data-directory/new-file.js';
import type { InternalNode } from '../internal-node.js';
import { saveBackup } from './live-backup.js';

/** Maximum time before a failed backup is repeated, in milliseconds. */
const retryMs = 60_000;
const timeInName = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3}Z)\.backup$/;

/** Runs the schedule of a node until the node ends, and keeps `schedule` up to date. Never rejects. */
export async function runBackups(
  node: InternalNode<unknown>,
  directory: string,
  schedule: BackupSchedule,
  emit: (event: BackupEvent) => void,
): Promise<void> {
  const { backupIntervalMs, backupsKept } = node.settings;
  const pause = (ms: number) => sleep(ms, undefined, { signal: node.ended, ref: false }).catch(() => {});
  await node.ready().catch(() => {});
  while (!node.ended.aborted) {
    try {
      const prefix = `${node.id}-${node.epoch}-`;
      await fs.mkdir(directory, { recursive: true, mode: ownerOnly.directory });
      const listed = await listBackups(directory, prefix);
      // A backup has a time in the future if the clock was set back after it was written. Ignore such backups when
      // timing the next one, and treat them as the oldest, so that they are deleted first.
      const past = listed.filter(({ atMs }) => atMs <= Date.now());
      const older = [...listed.slice(past.length), ...past];
      schedule.newestMs = past.at(-1)?.atMs;
      await pause(Math.max(0, (schedule.newestMs ?? 0) + backupIntervalMs - Date.now()));
      if (node.ended.aborted) return;
      const time = new Date();
      const file = path.join(directory, `${prefix}${time.toISOString().replaceAll(':', '-')}.backup`);
      const { fileBytes: bytes } = await saveBackup(node, file);
      schedule.newestMs = time.getTime();
      for (const each of older.reverse().slice(backupsKept - 1))
        await retryWhileInUse(() => fs.rm(each.file, { force: true }));
      emit({ type: 'backupSaved', file, bytes });
    } catch (error) {
      if (!node.ended.aborted) emit({ type: 'backupFailed', reason: describeThrown(error) });
      await pause(Math.min(backupIntervalMs, retryMs));
    }
  }
}

/** Returns the backups with a prefix, oldest first. Deletes those that a crash has left incomplete. */
async function listBackups(directory: string, prefix: string): Promise<{ file: string; atMs: number }[]> {
  const backups = [];
  for (const name of (await fs.readdir(directory)).filter((each) => each.startsWith(prefix)).sort()) {
    const file = path.join(directory, name);
    const time = name.slice(prefix.length);
    if (name.endsWith(partialSuffix)) await retryWhileInUse(() => fs.rm(file, { force: true }));
    if (timeInName.test(time)) backups.push({ file, atMs: Date.parse(time.replace(timeInName, '$1:$2:$3')) });
  }
  return backups;
}
