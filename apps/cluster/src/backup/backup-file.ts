/**
 * Reads and writes backup files. A backup is written under a temporary name and renamed once it is complete and
 * durable, so an interrupted backup is never mistaken for a complete one.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { InvalidArgumentError, isSynodError } from '@synod/core';
import { KvStateMachine, widestKvLimits } from '@synod/kv';
import { formatAmount } from '@synod/telemetry/internal';
import { BackupDamagedError, BackupReader, type BackupSummary } from './backup-format.js';

type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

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
 * @throws {@link BackupDamagedError} when the bytes are not a complete, valid backup. In that case the file is deleted.
 */
export async function writeBackupFile(file: string, bytes: Chunks): Promise<BackupSummary> {
  const reader = new BackupReader();
  async function* validated(): AsyncGenerator<Uint8Array> {
    for await (const chunk of bytes) {
      reader.write(chunk);
      yield chunk;
    }
    reader.finish();
  }
  await writeNewFile(file, validated());
  return reader.finish();
}

/**
 * Creates a file and writes the bytes to it. Only the owner can read the file, because the store's data includes
 * password hashes. If writing fails, the file is removed.
 *
 * @param file - Path of the file.
 * @param bytes - The content.
 * @throws InvalidArgumentError when the file exists.
 */
export async function writeNewFile(file: string, bytes: Chunks): Promise<void> {
  await checkAbsent(file);
  const partial = file + partialSuffix;
  try {
    await fs.writeFile(partial, bytes, { mode: 0o600, flush: true });
    await fs.rename(partial, file);
    await syncDirectory(path.dirname(file));
  } catch (error) {
    await fs.rm(partial, { force: true });
    throw error;
  }
}

/**
 * Returns the bytes of a backup file.
 *
 * @param file - Path of the file.
 * @throws InvalidArgumentError when it does not exist.
 */
export async function* readBackupFile(file: string): AsyncGenerator<Uint8Array> {
  yield* (await openExisting(file)).createReadStream({ highWaterMark: readBytes });
}

/** Contents of a backup that was verified. */
export interface VerifiedBackup extends BackupSummary {
  /** Number of open sessions. */
  readonly sessions: number;
  /** Digest of the whole state. A node with the same state reports the same digest in its status. */
  readonly hash: string;
}

/**
 * Verifies a backup by restoring the store in memory, in the same way as a node that starts from the backup.
 *
 * @throws {@link BackupDamagedError} when it is damaged.
 * @throws LimitsDifferError when the backup comes from a store with different limits.
 */
export async function verifyBackupFile(file: string): Promise<VerifiedBackup> {
  const { machine, ...summary } = await loadBackup(readBackupFile(file));
  return { ...summary, sessions: machine.stats().sessions, hash: machine.hash() };
}

/**
 * Validates every byte of a backup and restores a store from it. Throws like {@link verifyBackupFile}.
 *
 * @param bytes - The backup.
 */
export async function loadBackup(
  bytes: Chunks,
): Promise<BackupSummary & { readonly machine: KvStateMachine }> {
  const machine = new KvStateMachine(widestKvLimits);
  const restore = machine.restore();
  let firstChunkAt = 0;
  try {
    const reader = new BackupReader({ chunk: (state) => restore.write(state) });
    for await (const chunk of bytes) reader.write(chunk);
    const summary = reader.finish();
    firstChunkAt = summary.fileBytes;
    restore.finish();
    const { revision, keys } = machine.stats();
    const { header } = summary;
    if (revision !== header.revision || keys !== header.keys)
      throw new BackupDamagedError(
        0,
        `its header has revision ${header.revision} and ${formatAmount(header.keys, 'key')}, but the state has ${revision} and ${keys}`,
      );
    return { ...summary, machine };
  } catch (error) {
    if (!isSynodError(error) || error.code !== 'DECODE_FAILED') throw error;
    throw new BackupDamagedError(
      firstChunkAt,
      `its frames are valid, but the state that they contain is not: ${error.message}`,
    );
  }
}

/** Syncs a directory, so that renamed and created files in it are durable. */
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
