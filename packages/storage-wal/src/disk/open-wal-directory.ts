/** Storage in a directory of the real disk, locked against other processes, with a random incarnation. */

import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { type FileSystem, InvalidArgumentError } from '@synod/core';
import { parseKnown, parseString } from '@synod/core/internal';
import { isOutOfSpace } from '../errors.js';
import { reservePath } from '../files/reserve.js';
import { openWal } from '../open-wal.js';
import type { WalSettings } from '../wal-options.js';
import { walSettingNames } from '../wal-options.js';
import type { WalStorage } from '../wal-storage.js';
import { type DirectoryLock, lockDirectory } from './directory-lock.js';
import { createDirectory, isDirectory, nodeFileSystem } from './node-file-system.js';
import { WatchedDirectory } from './watched-directory.js';

/**
 * Opens the storage in a directory, creating both if they do not exist.
 *
 * @param directory - The directory. A file `lock` in it ensures that only one process has it open.
 * @param settings - Limits and event listener.
 * @returns The storage. Closing it releases the lock. If its files are deleted, moved or replaced while it is open,
 * saves and `failed` reject with a {@link StorageLostError}.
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
  const root = resolve(directory);
  const lock = await lockDirectory(root).catch(async (error: unknown) => {
    if (!isOutOfSpace(error)) throw error;
    await rm(join(root, reservePath), { force: true });
    return lockDirectory(root);
  });
  const fileSystem = new WatchedDirectory(root, lock);
  try {
    const incarnation = randomBytes(16).toString('hex');
    return new LockedStorage(await openWal({ ...settings, fileSystem, incarnation }), fileSystem, lock);
  } catch (error) {
    fileSystem.stop();
    await lock.release();
    throw error;
  }
}

/** A storage that reports the loss of its files, and releases the lock of its directory when it is closed. */
class LockedStorage implements WalStorage {
  readonly #storage: WalStorage;
  readonly #directory: WatchedDirectory;
  readonly #lock: DirectoryLock;

  constructor(storage: WalStorage, directory: WatchedDirectory, lock: DirectoryLock) {
    this.#storage = storage;
    this.#directory = directory;
    this.#lock = lock;
  }

  get failed(): Promise<never> {
    return this.#directory.lost;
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
    this.#directory.stop();
    const isReported = this.#directory.isLost;
    try {
      await this.#storage.close();
    } catch (error) {
      if (!isReported) throw error;
    } finally {
      await this.#lock.release();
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
  const lock = await lockDirectory(resolve(directory));
  try {
    return await use(nodeFileSystem(directory));
  } finally {
    await lock.release();
  }
}
