/**
 * Decides what is still accepted on a full disk. All nodes store the same data, so their disks tend to fill up at the
 * same time, and then no other node can take over. A new leader cannot answer linearizable reads until an entry of its
 * own term is committed (Raft §8), and commands that free space take effect only when they are committed. Both kinds of
 * entries may therefore use the reserve, which is disk space that the storage has set aside, as long as enough of it is
 * left to store votes.
 */
import type { StorageSpace } from '@synod/core';

/**
 * For each kind of data, the fraction of the reserve that must still be unused for the data to be accepted. 1 means
 * that the data must not use the reserve.
 */
const shares = { commands: 1, commandsThatFreeSpace: 1 / 4, entries: 1 / 8 } as const;

/**
 * Returns whether there is enough disk space to accept new commands or entries.
 *
 * @param space - State of the disk space; `undefined` if the storage does not report it.
 * @param use - Kind of data: commands from callers, or entries from a leader.
 */
export function hasSpaceFor(space: StorageSpace | undefined, use: keyof typeof shares): boolean {
  return space?.isFull !== true || (space.reserveLeft ?? 0) > shares[use];
}
