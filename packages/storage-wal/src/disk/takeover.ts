/**
 * Prepares a directory that another process or program has written. `openWal` reads it afterwards.
 *
 * An owner on another machine may only be paused, and then still has the last segment and `log-end` open for writing.
 * Replacing both with copies fences it: its writes go to files without a name, and it acknowledges none of them,
 * because it checks the segment's inode after each sync.
 */
import { open, readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type FileHandle, type FileSystem, isSynodError } from '@synod/core';
import { hasCode, isOutOfSpace, missingFileCodes } from '../errors.js';
import { directoryOf, rootDirectory, temporarySuffix, withFile } from '../files/file-operations.js';
import { reservePath } from '../files/reserve.js';
import { logEndPath, readLogEnd } from '../log/log-end.js';
import { listSegments } from '../log/recovery.js';
import { segmentPath } from '../log/segment.js';
import { readIdentity } from '../open-wal.js';
import type { DirectoryLock } from './directory-lock.js';
import { threadPool } from './disk.js';

const chunkBytes = 1 << 20;

/**
 * Fences the previous owner of the log, unless it is known to have ended. A disk that has no room for the copies even
 * without the reserve is left as it is, because the node must start in order to free space.
 */
export async function fencePreviousOwner(
  fileSystem: FileSystem,
  previousOwner: DirectoryLock['previousOwner'],
): Promise<void> {
  if (previousOwner === 'ended') return;
  const last = (await listSegments(fileSystem)).at(-1);
  const names = await fileSystem.list(rootDirectory);
  if (last === undefined || (previousOwner === 'none' && !(await wasLeftOpen(fileSystem, names)))) return;
  // `log-end` comes first, so that it never counts a batch that the copy of the segment lacks.
  for (const path of [...names.filter((name) => name === logEndPath), segmentPath(last)])
    await withReserve(fileSystem, () => replaceWithCopy(fileSystem, path)).catch((error: unknown) => {
      if (!isOutOfSpace(error)) throw error;
    });
}

/**
 * Syncs the files that a node keeps beside its log, and the name of the directory. After a copy or a move, they may be
 * only in the page cache. `openWal` syncs the files of the log.
 */
export async function syncOtherFiles(directory: string): Promise<void> {
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    if (!entry.isFile() || ['lock', reservePath].includes(entry.name)) continue;
    // Windows syncs only files that are open for writing. A file that this process may not write is not the node's.
    const file = await open(join(directory, entry.name), 'r+').catch((error: unknown) => {
      if (!hasCode(error, 'EACCES', 'EPERM', 'EROFS', 'EBUSY', 'ETXTBSY', ...missingFileCodes)) throw error;
    });
    try {
      await file?.datasync();
    } finally {
      await file?.close();
    }
  }
  // Errors are ignored, because this process may not be allowed to read the parent.
  if (process.platform !== 'win32') await threadPool.syncDirectory(dirname(directory)).catch(() => undefined);
}

/** A command such as `synod wal` deletes the lock that it has taken over, so only the log shows its last owner. */
async function wasLeftOpen(fileSystem: FileSystem, names: readonly string[]): Promise<boolean> {
  try {
    const identity = await readIdentity(fileSystem, names);
    return identity !== undefined && (await readLogEnd(fileSystem, identity.own))?.isClosed === false;
  } catch (error) {
    // `openWal` reports damage and unknown formats.
    if (isSynodError(error)) return false;
    throw error;
  }
}

/** If the disk is full, releases the reserve and calls `write` once more. */
async function withReserve(fileSystem: FileSystem, write: () => Promise<void>): Promise<void> {
  try {
    await write();
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    await fileSystem.remove(reservePath);
    await write();
  }
}

async function replaceWithCopy(fileSystem: FileSystem, path: string): Promise<void> {
  // The copy lies beside the original, because the folder of the log may be on another disk.
  const copyPath = `${directoryOf(path)}/copy${temporarySuffix}`;
  const copyFrom = (original: FileHandle) =>
    withFile(fileSystem, copyPath, 'create', (copy) => makeEqual(copy, original));
  try {
    await fileSystem.remove(copyPath);
    if (process.platform === 'win32') {
      // Windows replaces no file that is open, so the rename fails for as long as the owner could write.
      await withFile(fileSystem, path, 'existing', copyFrom);
      await fileSystem.rename(copyPath, path);
    } else
      await withFile(fileSystem, path, 'existing', async (original) => {
        await copyFrom(original);
        await fileSystem.rename(copyPath, path);
        // The owner may have continued, and acknowledged batches until the rename. They are lost once `original` is closed.
        const catchUp = () => withFile(fileSystem, path, 'existing', (copy) => makeEqual(copy, original));
        if (path !== logEndPath) await withReserve(fileSystem, catchUp);
      });
    await fileSystem.syncDirectory(directoryOf(path));
  } catch (error) {
    await fileSystem.remove(copyPath).catch(() => undefined);
    throw error;
  }
}

/** Durably writes the chunks in which `copy` differs from `original`. */
async function makeEqual(copy: FileHandle, original: FileHandle): Promise<void> {
  const length = await original.size();
  if ((await copy.size()) > length) await copy.truncate(length);
  for (let position = 0; position < length; position += chunkBytes) {
    const count = Math.min(chunkBytes, length - position);
    const bytes = await original.read(position, count);
    if (Buffer.compare(bytes, await copy.read(position, count)) !== 0) await copy.write([bytes], position);
  }
  await copy.dataSync();
}
