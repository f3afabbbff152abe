/**
 * Handles a full disk. A save that the engine has already requested is written to the reserved disk space. If that is
 * not possible, the save waits. Proposals are refused before they reach the engine, a leader transfers its leadership to
 * a node that has space, and snapshots are taken so that the log can be shortened. Reads still work. When there is
 * space again, normal operation resumes.
 */
import type { StorageSpace } from '@synod/core';
import type { PeerCalls } from '../calls/peer-calls.js';
import type { SnapshotTaker } from '../snapshots/snapshot-taker.js';
import { sleep } from '../tasks/sleep.js';
import type { LoopCore } from './loop-core.js';

interface Loop extends LoopCore {
  readonly taker: SnapshotTaker;
  readonly peers: PeerCalls;
}

/** Interval at which to check whether there is space again, in milliseconds. */
const retryMs = 1000;
/** Interval at which to check whether the disk is full while the node is being closed, in milliseconds. */
const closeRetryMs = 50;
/**
 * Initial and maximum number of disk space checks between two attempts to transfer the leadership. The number doubles
 * after each attempt, because when all disks are full, each transfer only interrupts the clients.
 */
const transferPauseFirst = 10;
const transferPauseMax = 640;
/** The call that asks a peer whether its disk has space. The answer is one byte: 1 or 0. */
const hasSpaceMethod = 'hasSpace';

/** Monitors the disk space of a node's storage. */
export class DiskSpaceWatch {
  /**
   * Whether this node refuses writes for lack of space, while the leader would accept them. Its reads can still succeed, but
   * its clients must move, or a holder of a lock would keep it without being able to write.
   */
  refusesWritesAlone = false;
  readonly #loop: Loop;
  readonly #retryTicks: number;
  #ticksFull = 0;
  /** The earliest check at which the leadership may be transferred, and the pause after that attempt. */
  #transfer = { check: 0, pause: transferPauseFirst };

  constructor(loop: Loop) {
    this.#loop = loop;
    this.#retryTicks = Math.max(1, Math.round(retryMs / loop.tickMs));
    loop.storage.space?.keepFree?.(() => loop.taker.bytesNeeded());
    loop.peers.handle(hasSpaceMethod, () => Uint8Array.of(loop.storage.space?.isFull ? 0 : 1));
  }

  /** Advances the time by one tick. */
  tick(): void {
    const loop = this.#loop;
    const { space } = loop.storage;
    if (space?.isFull !== true) return this.#hasSpace();
    if (this.#ticksFull === 0) loop.events.emit({ type: 'storageFull' });
    const check = this.#ticksFull++ / this.#retryTicks;
    if (!Number.isInteger(check)) return;
    this.#retry(space).catch((cause: unknown) => loop.failWith(cause));
    void this.#compareWithLeader(space);
    if (loop.leader !== loop.id || check < this.#transfer.check) return;
    const { pause } = this.#transfer;
    this.#transfer = { check: check + pause + 1, pause: Math.min(2 * pause, transferPauseMax) };
    // If no other node can take over, this node stays leader and still answers reads.
    if (loop.divergence.error === undefined) loop.step({ type: 'transferLeadership' });
  }

  /** Waits until `work` has finished or the disk is full. On a full disk, the work might never finish. */
  async doneOrFull(work: Promise<unknown>): Promise<void> {
    const { storage, clock } = this.#loop;
    const done = new AbortController();
    const end = () => done.abort();
    work.then(end, end);
    while (!done.signal.aborted && storage.space?.isFull !== true)
      await sleep(clock, closeRetryMs, done.signal);
  }

  /** A node with a full disk avoids saves, so this may be the only call that reveals a failure of the storage. */
  async #retry(space: StorageSpace): Promise<void> {
    await space.retry();
    // The storage has compacted its log first, because the snapshot may need the space that this has freed.
    if (space.isFull) this.#loop.taker.shortenLog();
  }

  async #compareWithLeader(space: StorageSpace): Promise<void> {
    const { leader, peers } = this.#loop;
    if (leader === undefined || hasReserveFor(space, 'commandsThatFreeSpace')) {
      this.refusesWritesAlone = false;
      return;
    }
    const answer = await peers.call(leader, hasSpaceMethod, new Uint8Array(), retryMs).catch(() => undefined);
    if (answer !== undefined) this.refusesWritesAlone = answer[0] === 1 && space.isFull;
  }

  #hasSpace(): void {
    this.refusesWritesAlone = false;
    if (this.#ticksFull === 0) return;
    this.#ticksFull = 0;
    this.#transfer = { check: 0, pause: transferPauseFirst };
    this.#loop.taker.spaceAvailable();
    this.#loop.events.emit({ type: 'storageHasSpace' });
  }
}

/** For each kind of data, the fraction of the reserve that must still be unused for the data to be accepted. */
const shares = { commandsThatFreeSpace: 1 / 4, entries: 1 / 8 } as const;

/**
 * Returns whether a full disk may still accept some commands or entries.
 *
 * All nodes store the same data, so their disks tend to fill up at the same time, and then no other node can take over.
 * A new leader cannot answer linearizable reads until an entry of its own term is committed (Raft §8), and commands
 * that free space take effect only when they are committed. Both kinds of entries may therefore use the reserve, which
 * is disk space that the storage has set aside, as long as enough of it is left to store votes.
 *
 * @param use - Kind of data: commands from callers, or entries from a leader.
 */
export function hasReserveFor(space: StorageSpace, use: keyof typeof shares): boolean {
  return (space.reserveLeft ?? 0) > shares[use];
}
