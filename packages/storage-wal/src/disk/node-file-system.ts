/** Implements {@link FileSystem} for a directory of the real disk, with `node:fs`. */
import {
  mkdir,
  type FileHandle as NodeFile,
  open,
  readdir,
  rename,
  rm,
  stat,
  statfs,
} from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type FileHandle, type FileSystem, InvalidArgumentError } from '@synod/core';
import { parseString } from '@synod/core/toolkit';
import { hasCode, lacksDescriptors } from '../errors.js';
import { ownerOnly } from './owner-only.js';

/** Maximum time to wait for a free file descriptor, and interval between two attempts, in milliseconds. */
const descriptorWaitMs = 30_000;
const descriptorRetryMs = 50;

/**
 * Creates a file system whose root is a directory of the real disk.
 *
 * @remarks File names are made durable by syncing their directory. Windows neither needs nor supports this, so the step
 * is skipped there.
 * @param root - The directory. All paths are relative to it, and `.` is the directory itself.
 *
 * @example
 * ```ts
 * const fileSystem = nodeFileSystem('/var/lib/synod/n1');
 * ```
 */
export function nodeFileSystem(root: string): FileSystem {
  if (root === '') throw new InvalidArgumentError('root is empty: pass a directory');
  const locate = (path: string): string => {
    if (!path.startsWith('/') && !path.split('/').includes('..')) return join(root, path);
    throw new InvalidArgumentError(
      `path ${JSON.stringify(path)} leads out of the root directory: paths must stay within it`,
    );
  };
  return {
    open: async (path, mode) => handleOf(await openWithRetry(locate(path), mode === 'create' ? 'wx+' : 'r+')),
    list: async (path) => readdir(locate(path)),
    makeDirectory: async (path) => createDirectory(locate(path)),
    rename: async (from, to) => rename(locate(from), locate(to)),
    remove: async (path) => rm(locate(path), { force: true }),
    async syncDirectory(path) {
      if (process.platform === 'win32') return;
      const folder = await openWithRetry(locate(path), 'r');
      await folder.sync().finally(() => folder.close());
    },
    async freeBytes() {
      const stats = await statfs(root).catch(() => undefined);
      // Some network file systems report no size.
      return stats?.blocks ? stats.bavail * stats.bsize : Number.POSITIVE_INFINITY;
    },
  };
}

/**
 * Opens a file. If there is no free file descriptor, retries for a while: nothing has been written yet, and descriptors
 * become free as connections close. Failing immediately would stop the node.
 */
async function openWithRetry(path: string, flags: string): Promise<NodeFile> {
  for (let waitedMs = 0; ; waitedMs += descriptorRetryMs) {
    try {
      return await open(path, flags, ownerOnly.file);
    } catch (error) {
      if (!lacksDescriptors(error) || waitedMs >= descriptorWaitMs) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, descriptorRetryMs));
  }
}

function handleOf(file: NodeFile): FileHandle {
  const size = async () => (await file.stat()).size;
  return {
    size,
    truncate: (length) => file.truncate(length),
    dataSync: () => file.datasync(),
    close: () => file.close(),
    async write(bytes, position) {
      let offset = position;
      for (const part of bytes) {
        // When the disk is nearly full, a write may store only some of the bytes.
        for (let written = 0; written < part.length; ) {
          const { bytesWritten } = await file.write(part, written, part.length - written, offset);
          written += bytesWritten;
          offset += bytesWritten;
        }
      }
    },
    async read(position, length) {
      const bytes = new Uint8Array(Math.max(0, Math.min(length, (await size()) - position)));
      let filled = 0;
      while (filled < bytes.length) {
        const { bytesRead } = await file.read(bytes, filled, bytes.length - filled, position + filled);
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      return bytes.subarray(0, filled);
    },
  };
}

/**
 * Creates a directory and its parents if they are missing, for their owner only. `fs.mkdir` with `recursive` does the
 * same, but hangs if the parent does not allow subdirectories, as with `/proc/data` (seen in Node.js 20).
 *
 * @throws The platform's error when the path is not a directory or cannot be created.
 */
export async function createDirectory(directory: string): Promise<void> {
  parseString(directory, 'directory');
  try {
    await mkdir(directory, ownerOnly.directory);
  } catch (error) {
    if (await isDirectory(directory)) return;
    const parent = dirname(directory);
    if (!hasCode(error, 'ENOENT') || parent === directory) throw error;
    await createDirectory(parent);
    // Another process may be creating the same directories.
    await mkdir(directory, ownerOnly.directory).catch(async (cause: unknown) => {
      if (!(await isDirectory(directory))) throw cause;
    });
  }
}

/** Returns whether a path is an existing directory. */
export async function isDirectory(path: string): Promise<boolean> {
  return await stat(path).then(
    (stats) => stats.isDirectory(),
    () => false,
  );
}
