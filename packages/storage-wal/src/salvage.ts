/**
 * Makes a damaged storage usable again by cutting its log off before the first damage, or by emptying the log. This
 * can lose data, so it is done only if the node's peers can replace the data (see `RepairRecord`), or in a recovery of
 * the quorum. A marker file (a "mark") named `damaged` records the loss until the node's runtime removes it. A crash at
 * any step is harmless, because the next start finds the damage again.
 */
import { ByteWriter, type FileSystem, type StorageDamage } from '@synod/core';
import { StorageCorruptError } from './errors.js';
import { listIfExists } from './files/file-operations.js';
import { writeMark } from './files/marks.js';
import { beginBatch, encodeLogBegins, encodeWrite, sealBatch } from './log/batch.js';
import { type LogEnd, logEndPath } from './log/log-end.js';
import { listSegments, recoverPrefix } from './log/recovery.js';
import { segmentPath, segmentSalt, walDirectory } from './log/segment.js';
import { prepareSegment, publishSegment } from './log/segment-chain.js';
import { snapshotFilesDirectory, snapshotPath } from './snapshots/snapshot-format.js';
import { listSnapshots, verifySnapshot } from './snapshots/snapshot-reader.js';
import type { WalLimits } from './wal-options.js';

/** Name of the mark that describes the damage. */
export const damagedMark = 'damaged';

/** Suffix added to the names of damaged files. They are deleted during a start, unless a repair is in progress. */
const damagedSuffix = '.damaged';
const damagedName = /^(\d{8,}\.log|\d+-\d+\.snapshot)\.damaged$/;

/**
 * How many batch numbers a rewritten log skips. The batch number is the node's count of writes, and must not decrease:
 * peers would conclude that the node runs on an old copy of its data. The new log takes the number from the file
 * `log-end`, which can be out of date after a power loss, so this margin is added.
 */
const skippedBatches = 1 << 16;

/**
 * Renames damaged snapshots, newest first, until it finds an intact one. This need not lose data, because the log may
 * still have their entries; the caller checks that afterwards. All chunks are verified now, because damage that is
 * found later would make restoring the state machine fail.
 */
export async function dropDamagedSnapshots(fileSystem: FileSystem, emit: WalLimits['emit']): Promise<void> {
  const { newest } = await listSnapshots(fileSystem);
  const file = newest && snapshotPath(newest);
  const damage = file === undefined ? undefined : await verifySnapshot(fileSystem, file);
  if (file === undefined || damage === undefined) return;
  emit({ type: 'damageFound', reason: damage.finding });
  await fileSystem.rename(file, file + damagedSuffix);
  await fileSystem.syncDirectory(snapshotFilesDirectory);
  await dropDamagedSnapshots(fileSystem, emit);
}

/** Replaces the damaged log with a single segment that holds the entries that are still usable. */
export async function salvageLog(
  fileSystem: FileSystem,
  end: Pick<LogEnd, 'incarnation' | 'nextBatch'>,
  reason: string,
): Promise<void> {
  const { incarnation } = end;
  await writeMark(fileSystem, damagedMark, reason);
  const old = await listSegments(fileSystem);
  // `+ 2` leaves a gap in the sequence numbers, so recovery ignores the old segments as soon as the new one exists.
  const header = { incarnation, sequence: (old.at(-1) ?? 0) + 2, firstBatch: end.nextBatch + skippedBatches };
  const batch = new ByteWriter();
  beginBatch(batch);
  const covered = (await listSnapshots(fileSystem)).newest?.index ?? 0;
  const prefix = await recoverPrefix(fileSystem, incarnation, covered);
  if (prefix !== undefined) encodeWrite(batch, { discardThrough: prefix.discarded, ...prefix });
  encodeLogBegins(batch, header.sequence);
  sealBatch(batch, header.firstBatch, segmentSalt(incarnation, header.sequence));
  await prepareSegment(fileSystem, header, [batch.view()]);
  await publishSegment(fileSystem, header.sequence);
  for (const file of old.map(segmentPath)) await fileSystem.rename(file, file + damagedSuffix);
}

/**
 * Returns the damage that the marks record, if any.
 *
 * @throws {@link StorageCorruptError} when `log-end`, the file that stores the highest term, is unreadable too.
 */
export function recordedDamage(
  marks: ReadonlyMap<string, string>,
  end: LogEnd | undefined,
): StorageDamage | undefined {
  const reason = marks.get(damagedMark);
  if (reason === undefined) return undefined;
  if (end !== undefined) return { reason, term: end.term, starts: end.starts };
  const expected = 'the highest term, because the log is being repaired';
  throw new StorageCorruptError(logEndPath, 0, expected, 'no readable file');
}

/** Deletes the `.damaged` files, unless the repair is still in progress. */
export async function removeRepaired(
  fileSystem: FileSystem,
  marks: ReadonlyMap<string, string>,
): Promise<void> {
  if (marks.has(damagedMark)) return;
  for (const directory of [walDirectory, snapshotFilesDirectory])
    for (const name of await listIfExists(fileSystem, directory))
      if (damagedName.test(name)) await fileSystem.remove(`${directory}/${name}`);
}
