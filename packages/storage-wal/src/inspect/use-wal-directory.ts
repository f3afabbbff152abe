/** Access to a node's directory while no node is running on it, for inspection, backup and repair. */
import { stat } from 'node:fs/promises';
import { type FileSystem, InvalidArgumentError } from '@synod/core';
import { lockDirectory } from '../directory-lock.js';
import { nodeFileSystem } from '../node-file-system.js';

/**
 * Locks an existing directory so that no node can open it, calls a function, and releases the lock.
 *
 * @param directory - Directory of a node. It is not created if it does not exist.
 * @param use - The function, such as {@link inspectWal}, {@link readWal}, {@link planWalRepair} or {@link repairWal}.
 * @returns The result of `use`.
 * @throws InvalidArgumentError when the directory does not exist.
 * @throws {@link StorageLockedError} when a node is running on it.
 *
 * @example
 * ```ts
 * const { verdict } = await useWalDirectory('data/n1', (fileSystem) => inspectWal(fileSystem));
 * ```
 */
export async function useWalDirectory<Value>(
  directory: string,
  use: (fileSystem: FileSystem) => Promise<Value>,
): Promise<Value> {
  const isFolder = await stat(directory).then(
    (found) => found.isDirectory(),
    () => false,
  );
  if (!isFolder)
    throw new InvalidArgumentError(`${directory} is not a directory: pass the directory of a node`);
  const unlock = await lockDirectory(directory);
  try {
    return await use(nodeFileSystem(directory));
  } finally {
    await unlock();
  }
}
