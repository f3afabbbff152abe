/** What may still be written to a full disk. */
import type { StorageSpace } from '@synod/core';

/**
 * The reserve is disk space that the storage sets aside for when the disk is full. A full disk accepts each kind of
 * data only while more than this fraction of the reserve is unused.
 */
const shares = { commandsThatFreeSpace: 1 / 4, entries: 1 / 8 } as const;

/**
 * Returns whether a full disk may still accept some commands or entries.
 *
 * All nodes store the same data, so their disks tend to fill up at the same time, and then no other node can take over.
 * A new leader cannot answer linearizable reads until an entry of its own term is committed (Raft §8), and commands
 * that free space take effect only when they are committed. Both kinds of entries may therefore use the reserve, as
 * long as enough of it is left to store votes.
 *
 * @param use - Kind of data: commands from callers, or entries from a leader.
 */
export function hasReserveFor(space: StorageSpace, use: keyof typeof shares): boolean {
  return (space.reserveLeft ?? 0) > shares[use];
}
