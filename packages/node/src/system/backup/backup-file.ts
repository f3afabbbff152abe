/**
 * Reads and writes backup files. A backup is written under a temporary name and renamed once it is complete and
 * durable, so an interrupted backup is never mistaken for a complete one.
 */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import { InvalidArgumentError, isSynodError, type StateMachineRestore } from '@synod/core';
import { ownerOnly } from '@synod/core/toolkit';
import { nodeFileSystem } from '@synod/storage-wal';
import { describeKind, storeKind } from '../machine-kind.js';
import { BackupDamagedError, type BackupHeader, BackupReader, type BackupSummary } from './backup-format.js';

/** Bytes in pieces of any size. */
export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/** Suffix of the file name while a backup is being written. */
export const partialSuffix = '.partial';

/** Number of bytes per read. */
const readBytes = 1 << 18;

/**
 * Writes a backup to a file and validates it while writing.
 *
 * @param file - Path of the file; it must not exist.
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
 * Creates a file and writes the bytes to it. Only the owner can read the file, because the data can include
 * secrets. If writing fails, the file is removed.
 *
 * @throws InvalidArgumentError when the file exists.
 */
export async function writeNewFile(file: string, bytes: Chunks): Promise<void> {
  await checkAbsent(file);
  const partial = file + partialSuffix;
  try {
    await fs.writeFile(partial, bytes, { mode: ownerOnly.file, flush: true });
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
 * @throws InvalidArgumentError when it does not exist.
 */
export async function* readBackupFile(file: string): AsyncGenerator<Uint8Array> {
  const handle = await fs.open(file, 'r').catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ENOENT') throw error;
    throw new InvalidArgumentError(
      `${file} does not exist: specify a backup that was created with synod backup`,
    );
  });
  yield* handle.createReadStream({ highWaterMark: readBytes });
}

/**
 * Validates every byte of a backup, and passes its state to a state machine.
 *
 * @throws {@link BackupDamagedError} when the backup is damaged.
 * @throws InvalidArgumentError when it comes from another kind of state machine.
 */
export async function readBackup(
  bytes: Chunks,
  kind: string,
  restore: StateMachineRestore,
): Promise<BackupSummary> {
  let offset = 0;
  const reader = new BackupReader({
    header: ({ machineKind = storeKind }) => {
      if (machineKind === kind) return;
      throw new InvalidArgumentError(
        `the backup contains ${describeKind(machineKind)}, but this operation needs ${describeKind(kind)}`,
      );
    },
    chunk: (state) => restore.write(state),
  });
  try {
    for await (const chunk of bytes) reader.write(chunk);
    const summary = reader.finish();
    offset = summary.fileBytes;
    restore.finish();
    return summary;
  } catch (error) {
    if (!isSynodError(error) || error.code !== 'DECODE_FAILED') throw error;
    throw new BackupDamagedError(
      offset,
      `its frames are valid, but the state that they contain is not: ${error.message}`,
    );
  }
}

/** Returns the header of a backup file, without reading the whole file. */
export async function readBackupHeader(file: string): Promise<BackupHeader> {
  const headers: BackupHeader[] = [];
  const reader = new BackupReader({ header: (header) => headers.push(header) });
  for await (const chunk of readBackupFile(file)) {
    reader.write(chunk);
    if (headers.length > 0) break;
  }
  return headers[0] ?? reader.finish().header;
}

/** Syncs a directory, so that renamed and created files in it are durable. */
export async function syncDirectory(directory: string): Promise<void> {
  await nodeFileSystem(directory).syncDirectory('.');
}

/**
 * Checks that a path does not exist.
 *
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
