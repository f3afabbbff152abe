/** Recognizes the data directory of a node. */
import * as fs from 'node:fs/promises';

/** Returns whether a directory contains the log of a node. */
export async function isNodeDirectory(directory: string): Promise<boolean> {
  const names = await fs.readdir(directory).catch((): string[] => []);
  return names.includes('wal');
}
