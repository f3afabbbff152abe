/**
 * Makes a damaged storage usable again, for a node whose peers can replace what is lost (see `RepairRecord`), or that
 * begins a new epoch. The storage goes back to an earlier state of itself: the log before its first damage,
 * or an empty log. The mark `damaged` says so until the runtime removes it.
 * A crash at any step is harmless, because the next start finds the damage again.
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

/** Damaged files are kept under this suffix, until a start finds the storage repaired. */
const damagedSuffix = '.damaged';

/**
 * Batch numbers that a rewritten log skips. After a power loss, `log-end` may lack the latest batches, and peers would
 * take a node whose count of writes went back for an older copy.
 */
const skippedBatches = 1 << 16;

/**
 * Sets damaged snapshots aside. Whether data is lost shows afterwards, because the log may still have their entries.
 * All chunks are read, since the state machine could not be restored from a snapshot whose damage is found later.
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

/** Replaces the log by one segment with what can be used of it. */
export async function salvageLog(
  fileSystem: FileSystem,
  end: Pick<LogEnd, 'incarnation' | 'nextBatch'>,
  reason: string,
): Promise<void> {
  const { incarnation } = end;
  await writeMark(fileSystem, damagedMark, reason);
  const old = await listSegments(fileSystem);
  // Because of the gap, recovery ignores the old segments as soon as the new one exists.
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
 * @throws {@link StorageCorruptError} when the highest term is lost too.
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

/** Deletes the files that earlier starts have set aside, unless their repair is still in progress. */
export async function removeRepaired(
  fileSystem: FileSystem,
  marks: ReadonlyMap<string, string>,
): Promise<void> {
  if (marks.has(damagedMark)) return;
  for (const directory of [walDirectory, snapshotFilesDirectory])
    for (const name of await listIfExists(fileSystem, directory))
      if (name.endsWith(damagedSuffix)) await fileSystem.remove(`${directory}/${name}`);
}
