/** The place where a store keeps the bytes of its versions. */

/**
 * Keeps immutable blocks of about 64 KiB. It need not be durable: after a restart, the store is rebuilt from the
 * replica's snapshot and log.
 */
export interface BlockStore {
  /**
   * Stores a block.
   *
   * @param bytes - Never modified afterwards, so the block store may keep them.
   */
  write(bytes: Uint8Array): Block;
}

/** A stored block. Its space must be freed when it is released or garbage-collected. */
export interface Block {
  /** Returns the bytes from `start` (included) to `end` (excluded). They must stay valid after the block is freed. */
  read(start: number, end: number): Uint8Array;
  /** Frees the block. Not called for a block that a snapshot may still read, or that a restore has replaced. */
  release?(): void;
}

/** Keeps blocks in memory, outside the JavaScript heap. */
export const memoryBlocks: BlockStore = {
  write: (bytes) => ({ read: (start, end) => bytes.subarray(start, end) }),
};
