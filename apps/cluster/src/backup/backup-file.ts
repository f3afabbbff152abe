/**
 * Reads and writes backup files. A backup is written under a temporary name and renamed once it is complete and
 * durable, so an interrupted backup is never mistaken for a complete one.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { InvalidArgumentError, isSynodError } from '@synod/core';
import { KvStateMachine, widestKvLimits } from '@synod/kv';
import { BackupDamagedError } from './backup-format.js';
import { type BackupListener, BackupReader, type BackupSummary } from './backup-reader.js';

/** Suffix of the file name while a backup is being written. */
export const partialSuffix = '.partial';

/** Number of bytes per read. */
const readBytes = 1 << 18;

/**
 * Writes a backup to a file and validates it while writing.
 *
 * @param file - Path of the file; it must not exist.
 * @param bytes - The backup.
 * @returns The backup's header, trailer and length.
 * @throws InvalidArgumentError when the file exists.
 * @throws {@link BackupDamagedError} when the bytes are not a complete, valid backup. The file is deleted then.
 */
export async function writeBackupFile(
  file: string,
  bytes: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<BackupSummary> {
  await checkAbsent(file);
  const partial = file + partialSuffix;
  try {
    const reader = new BackupReader();
    const handle = await fs.open(partial, 'w');
    try {
      for await (const chunk of bytes) {
        reader.write(chunk);
        await handle.writeFile(chunk);
      }
      const summary = reader.finish();
      await handle.sync();
      await handle.close();
      await fs.rename(partial, file);
      await syncDirectory(path.dirname(file));
      return summary;
    } finally {
      await handle.close().catch(() => undefined);
    }
  } catch (error) {
    await fs.rm(partial, { force: true });
    throw error;
  }
}

/**
 * Reads a backup file and validates every byte of it.
 *
 * @param file - Path of the file.
 * @param listener - Receives the contents.
 * @throws {@link BackupDamagedError} when the file is damaged. The listener may already have received the beginning.
 */
export async function readBackupFile(file: string, listener: BackupListener = {}): Promise<BackupSummary> {
  const handle = await openExisting(file);
  try {
    const reader = new BackupReader(listener);
    const buffer = new Uint8Array(readBytes);
    for (;;) {
      const { bytesRead } = await handle.read(buffer, 0, readBytes);
      if (bytesRead === 0) return reader.finish();
      reader.write(buffer.subarray(0, bytesRead));
      await listener.pause?.();
    }
  } finally {
    await handle.close();
  }
}

/** Contents of a backup that was verified. */
export interface VerifiedBackup extends BackupSummary {
  /** Number of open sessions. */
  readonly sessions: number;
  /** Digest of the whole state, as in the status of a node with the same state. */
  readonly hash: string;
}

/**
 * Verifies a backup by restoring the store from it in memory, as a node does that starts from it.
 *
 * @param file - The file.
 * @throws {@link BackupDamagedError} when it is damaged.
 * @throws LimitsDifferError when it was created by a store with other limits.
 */
export async function verifyBackupFile(file: string): Promise<VerifiedBackup> {
  const machine = new KvStateMachine(widestKvLimits);
  const restore = machine.restore();
  let firstChunkAt = 0;
  try {
    const summary = await readBackupFile(file, { chunk: (bytes) => restore.write(bytes) });
    firstChunkAt = summary.fileBytes;
    restore.finish();
    const { revision, keys, sessions } = machine.stats();
    const { header } = summary;
    if (revision !== header.revision || keys !== header.keys)
      throw new BackupDamagedError(
        0,
        `its header has revision ${header.revision} and ${header.keys} keys, but the state has ${revision} and ${keys}`,
      );
    return { ...summary, sessions, hash: machine.hash() };
  } catch (error) {
    if (!isSynodError(error) || error.code !== 'DECODE_FAILED') throw error;
    throw new BackupDamagedError(
      firstChunkAt,
      `its frames are valid, but the state that they contain is not: ${error.message}`,
    );
  }
}

/**
 * Syncs a directory, so that renamed and created files in it are durable.
 *
 * @param directory - The directory.
 */
export async function syncDirectory(directory: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await fs.open(directory, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/**
 * Checks that a path does not exist.
 *
 * @param file - The path.
 * @throws InvalidArgumentError when it exists.
 */
export async function checkAbsent(file: string): Promise<void> {
  const exists = await fs.lstat(file).then(
    () => true,
    () => false,
  );
  if (exists)
    throw new InvalidArgumentError(`${file} already exists: choose another name, or remove it first`);
}

async function openExisting(file: string): Promise<fs.FileHandle> {
  try {
    return await fs.open(file, 'r');
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ENOENT')) throw error;
    throw new InvalidArgumentError(
      `${file} does not exist: specify a backup that was created with synod backup`,
    );
  }
}
