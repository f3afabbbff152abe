/**
 * The file `retired`. It marks a storage from which acknowledged data was deleted on purpose. A node started on such a
 * storage could contradict votes and promises that it no longer remembers, so the storage cannot be opened while this
 * file exists. Read-only tools still work. Format: one sealed header with "synod-retired", u8 version 1, then the
 * reason as a string.
 */
import type { FileSystem } from '@synod/core';
import { StorageRetiredError } from '../errors.js';
import { readWhole, replaceFile } from './file-operations.js';
import { type FileFormat, openHeaderFile, sealHeader } from './sealed-header.js';

/** Path of the file. */
export const retiredPath = 'retired';

const format: FileFormat = { kind: 'synod-retired', version: 1 };

/**
 * Durably marks a storage as retired.
 *
 * @param reason - Human-readable description of the deleted data.
 */
export async function retire(fileSystem: FileSystem, reason: string): Promise<void> {
  await replaceFile(
    fileSystem,
    retiredPath,
    sealHeader(format, (writer) => writer.string(reason)),
  );
}

/**
 * Reads the mark.
 *
 * @param fileSystem - File system of the storage.
 * @param names - Names in the root directory of the storage.
 * @returns The reason, or `undefined` if the storage is not retired. The storage counts as retired even if the file is
 * damaged.
 */
export async function readRetired(
  fileSystem: FileSystem,
  names: readonly string[],
): Promise<string | undefined> {
  if (!names.includes(retiredPath)) return undefined;
  try {
    return openHeaderFile(await readWhole(fileSystem, retiredPath), format, retiredPath, (reader) =>
      reader.string(),
    );
  } catch {
    return 'the mark is damaged, so the reason is unknown';
  }
}

/**
 * Checks that a storage is not retired.
 *
 * @param names - Names in the root directory of the storage.
 * @throws {@link StorageRetiredError} when it is retired.
 */
export async function checkNotRetired(fileSystem: FileSystem, names: readonly string[]): Promise<void> {
  const reason = await readRetired(fileSystem, names);
  if (reason !== undefined) throw new StorageRetiredError(reason);
}
