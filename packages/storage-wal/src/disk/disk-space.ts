/** Converts the block counts of `statfs` to bytes. */
import { parseObject } from '@synod/core/toolkit';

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

/**
 * Returns the free and the total space of a file system, in bytes. Blocks are counted in units of `frsize`. That
 * usually equals `bsize`, but on Docker Desktop's bind mounts it is 256 times smaller.
 */
export function diskSpaceOf(counts: BlockCounts): {
  readonly freeBytes: number;
  readonly totalBytes: number;
} {
  const { blocks, bavail, bsize, frsize } = parseObject(counts, 'counts');
  const blockBytes = frsize || bsize;
  return { freeBytes: bavail * blockBytes, totalBytes: blocks * blockBytes };
}
