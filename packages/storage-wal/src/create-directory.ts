import { mkdir, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { hasCode } from './errors.js';

/**
 * Creates a directory and its parents if they are missing. `fs.mkdir` with `recursive` does the same, but hangs
 * if the parent does not allow subdirectories to be created, as with `/proc/data` (seen in Node.js 20).
 *
 * @param directory - Path of the directory.
 * @throws The platform's error when the path is not a directory or cannot be created.
 */
export async function createDirectory(directory: string): Promise<void> {
  try {
    await mkdir(directory);
  } catch (error) {
    if (await isDirectory(directory)) return;
    const parent = dirname(directory);
    if (!hasCode(error, 'ENOENT') || parent === directory) throw error;
    await createDirectory(parent);
    // Another process may be creating the same directories.
    await mkdir(directory).catch(async (cause: unknown) => {
      if (!(await isDirectory(directory))) throw cause;
    });
  }
}

async function isDirectory(path: string): Promise<boolean> {
  return await stat(path).then(
    (stats) => stats.isDirectory(),
    () => false,
  );
}
