/** Converts the block counts of `statfs` to bytes. */
import { execFile } from 'node:child_process';

/** The fields of `statfs` that describe the space. Only newer versions of Node.js report `frsize`. */
export interface BlockCounts {
  /** Number of all blocks. */
  readonly blocks: number;
  /** Number of free blocks that the process may use. */
  readonly bavail: number;
  /** Preferred size of a transfer, in bytes. */
  readonly bsize: number;
  /** Size of a block, in bytes. */
  readonly frsize?: number | undefined;
}

/** Local file systems have a `bsize` of at most this many bytes, which is also the size of their blocks. */
const usualBlockBytesMax = 128 * 1024;
const askedSizes = new Map<string, Promise<number>>();

/**
 * Returns the free and the total space of a file system, in bytes. Blocks are counted in units of `frsize`, which on
 * Docker Desktop's bind mounts is 256 times smaller than `bsize`. If Node.js does not report it and `bsize` is unusually
 * large, Linux's program `stat` is asked once.
 *
 * @param directory - The directory for which `statfs` has returned `counts`.
 */
export async function diskSpaceOf(
  directory: string,
  { blocks, bavail, bsize, frsize }: BlockCounts,
): Promise<{ readonly freeBytes: number; readonly totalBytes: number }> {
  const isUsual = bsize <= usualBlockBytesMax || process.platform !== 'linux';
  const blockBytes = frsize || (isUsual ? bsize : await askBlockBytes(directory, bsize));
  return { freeBytes: bavail * blockBytes, totalBytes: blocks * blockBytes };
}

function askBlockBytes(directory: string, bsize: number): Promise<number> {
  const key = `${bsize} ${directory}`;
  const asked =
    askedSizes.get(key) ??
    new Promise<string>((resolve) => {
      execFile('stat', ['-f', '-c', '%s %S', '--', directory], { timeout: 5_000 }, (_, text) =>
        resolve(text),
      );
    }).then(
      (text) => {
        const [transferBytes, blockBytes] = text.split(' ').map(Number);
        return (transferBytes === bsize && blockBytes) || bsize;
      },
      // The permission model of Node.js can forbid child processes.
      () => bsize,
    );
  askedSizes.set(key, asked);
  return asked;
}
