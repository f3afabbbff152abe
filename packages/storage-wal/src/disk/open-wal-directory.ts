/** Storage in a directory of the real disk, locked against other processes, with a random incarnation. */

import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { type FileSystem, InvalidArgumentError } from '@synod/core';
import { parseKnown, parseString } from '@synod/core/internal';
import { isOutOfSpace } from '../errors.js';
import { reservePath } from '../files/reserve.js';
import { openWal } from '../open-wal.js';
import type { WalSettings } from '../wal-options.js';
import { walSettingNames } from '../wal-options.js';
import type { WalStorage } from '../wal-storage.js';
import { lockDirectory } from './directory-lock.js';
import { createDirectory, isDirectory, nodeFileSystem } from './node-file-system.js';

/**
 * Opens the storage in a directory, creating both if they do not exist.
 *
 * @param directory - The directory. A file `lock` in it ensures that only one process has it open.
 * @param settings - Limits and event listener.
 * @returns The storage. Closing it releases the lock.
 * @throws {@link StorageLockedError} when another process has it open.
 * @throws {@link StorageCorruptError} and {@link StorageVersionError}, like {@link openWal}.
 *
 * @example
 * ```ts
 * const storage = await openWalDirectory('data/n1');
 * console.log(storage.incarnations.own, storage.recovery.tornTail);
 * await storage.close();
 * ```
 */
export async function openWalDirectory(directory: string, settings: WalSettings = {}): Promise<WalStorage> {
  parseKnown(settings, 'settings', walSettingNames);
  parseString(directory, 'directory');
  await createDirectory(directory);
  const unlock = await lockDirectory(directory).catch(async (error: unknown) => {
    if (!isOutOfSpace(error)) throw error;
    await rm(join(directory, reservePath), { force: true });
    return lockDirectory(directory);
  });
  try {
    const incarnation = randomBytes(16).toString('hex');
    const storage = await openWal({ ...settings, fileSystem: nodeFileSystem(directory), incarnation });
    return new LockedStorage(storage, unlock);
  } catch (error) {
    await unlock();
    throw error;
  }
}

/** A storage that releases the lock of its directory when it is closed. */
class LockedStorage implements WalStorage {
  readonly #storage: WalStorage;
  readonly #unlock: () => Promise<void>;

  constructor(storage: WalStorage, unlock: () => Promise<void>) {
    this.#storage = storage;
    this.#unlock = unlock;
  }

  get recovery(): WalStorage['recovery'] {
    return this.#storage.recovery;
  }

  get incarnations(): WalStorage['incarnations'] {
    return this.#storage.incarnations;
  }

  get space(): WalStorage['space'] {
    return this.#storage.space;
  }

  get writeBytesMax(): number {
    return this.#storage.writeBytesMax;
  }

  group(group: number): ReturnType<WalStorage['group']> {
    return this.#storage.group(group);
  }

  stats(): ReturnType<WalStorage['stats']> {
    return this.#storage.stats();
  }

  async close(): Promise<void> {
    try {
      await this.#storage.close();
    } finally {
      await this.#unlock();
    }
  }
}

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
  if (!(await isDirectory(directory)))
    throw new InvalidArgumentError(`${directory} is not a directory: pass the directory of a node`);
  const unlock = await lockDirectory(directory);
  try {
    return await use(nodeFileSystem(directory));
  } finally {
    await unlock();
  }
}
