/**
 * Operations on whole files and directories. Small files are replaced atomically: write a temporary file, sync it,
 * rename it, and sync the directory.
 */
import type { FileHandle, FileSystem } from '@synod/core';

/** Root directory of a {@link FileSystem}. */
export const rootDirectory = '.';

/** Suffix of temporary files. */
export const temporarySuffix = '.tmp';

/**
 * Replaces the content of a file durably and atomically: after a crash it has either the old or the new content.
 *
 * @param contents - The complete new content.
 */
export async function replaceFile(fileSystem: FileSystem, path: string, contents: Uint8Array): Promise<void> {
  const temporaryPath = path + temporarySuffix;
  await fileSystem.remove(temporaryPath);
  await withFile(fileSystem, temporaryPath, 'create', async (file) => {
    await file.write([contents], 0);
    await file.dataSync();
  });
  await fileSystem.rename(temporaryPath, path);
  await fileSystem.syncDirectory(directoryOf(path));
}

/** Reads a whole file. */
export async function readWhole(fileSystem: FileSystem, path: string): Promise<Uint8Array> {
  return await withFile(fileSystem, path, 'existing', async (file) => file.read(0, await file.size()));
}

/** Opens a file, passes it to a function, and closes it whether or not the function fails. */
export async function withFile<Value>(
  fileSystem: FileSystem,
  path: string,
  mode: 'create' | 'existing',
  use: (file: FileHandle) => Promise<Value>,
): Promise<Value> {
  const file = await fileSystem.open(path, mode);
  try {
    return await use(file);
  } finally {
    await file.close();
  }
}

/**
 * Returns the directory of a path.
 *
 * @param path - A path with `/` as separator.
 */
export function directoryOf(path: string): string {
  const end = path.lastIndexOf('/');
  return end === -1 ? rootDirectory : path.slice(0, end);
}

/**
 * Lists a directory that may be missing, without creating it.
 *
 * @returns The names, sorted; empty when the directory does not exist.
 */
export async function listIfExists(fileSystem: FileSystem, directory: string): Promise<readonly string[]> {
  try {
    return [...(await fileSystem.list(directory))].sort();
  } catch (error) {
    // Avoid `instanceof Error`, which is false for the errors of Node.js under Jest.
    if (Object(error).code === 'ENOENT') return [];
    throw error;
  }
}
