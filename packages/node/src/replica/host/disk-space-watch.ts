/**
 * Handles a full disk. A save that an engine has already requested is written to the reserved disk space. If that is
 * not possible, the save waits. Proposals are refused before they reach an engine, a leader transfers its leadership to
 * a node that has space, and snapshots are taken so that the log can be shortened. Reads still work. When there is
 * space again, normal operation resumes.
 */
import type { Clock, NodeId, NodeStorage, StorageSpace } from '@synod/core';
import type { RuntimeEvent } from '../events.js';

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

/** Replica methods that are called to handle a full disk. */
export interface DiskSpaceUser {
  readonly group: number;
  readonly isLeader: boolean;
  /** Estimated disk space that the next snapshot still needs, in bytes. */
  readonly snapshotBytesNeeded: number;
  /** Transfers the leadership to another voter. */
  transferLeadership(): Promise<NodeId>;
  /** Takes a snapshot, if there are new entries to cover, and discards all entries that it covers. */
  shortenLog(): void;
  /** Called when the disk is no longer full. */
  spaceAvailable(): void;
}

/** Monitors the disk space of a node's storage. */
export class DiskSpaceWatch {
  readonly #storage: NodeStorage;
  readonly #users: ReadonlyMap<number, DiskSpaceUser>;
  readonly #emit: (event: RuntimeEvent) => void;
  readonly #failed: (cause: unknown) => void;
  readonly #retryTicks: number;
  #ticksFull = 0;
  #checks = 0;
  /** For each group that has attempted a transfer: the earliest check for the next attempt, and the pause after it. */
  readonly #backoffs = new Map<number, { readonly next: number; readonly pause: number }>();

  /**
   * @param users - The replicas that use it.
   * @param emit - Receives an event when the disk is full, and when there is space again.
   * @param failed - Called when the storage fails while the disk is full.
   */
  constructor(
    storage: NodeStorage,
    users: ReadonlyMap<number, DiskSpaceUser>,
    tickMs: number,
    emit: (event: RuntimeEvent) => void,
    failed: (cause: unknown) => void,
  ) {
    this.#storage = storage;
    this.#users = users;
    this.#emit = emit;
    this.#failed = failed;
    this.#retryTicks = Math.max(1, Math.round(retryMs / tickMs));
    storage.space?.keepFree?.(() =>
      [...users.values()].reduce((sum, user) => sum + user.snapshotBytesNeeded, 0),
    );
  }

  /** Advances the time by one tick. */
  tick(): void {
    const { space } = this.#storage;
    if (space?.isFull !== true) return this.#hasSpace();
    if (this.#ticksFull === 0) this.#emit({ type: 'storageFull' });
    const ticks = this.#ticksFull++;
    if (ticks % this.#retryTicks !== 0) return;
    this.#checks++;
    // A node with a full disk avoids saves, so this may be the only call that reveals a failure of the storage.
    space.retry().then(() => this.#shortenLogs(), this.#failed);
    for (const user of this.#users.values()) if (user.isLeader) this.#transferIfDue(user);
  }

  /** Runs after the storage has compacted its log, because a snapshot may need the space that this has freed. */
  #shortenLogs(): void {
    if (this.#storage.space?.isFull === true) for (const user of this.#users.values()) user.shortenLog();
  }

  #transferIfDue(user: DiskSpaceUser): void {
    const { next, pause } = this.#backoffs.get(user.group) ?? { next: 0, pause: transferPauseFirst };
    if (this.#checks < next) return;
    this.#backoffs.set(user.group, {
      next: this.#checks + pause + 1,
      pause: Math.min(2 * pause, transferPauseMax),
    });
    // If no other node can take over, this node stays leader and still answers reads.
    user.transferLeadership().catch(() => undefined);
  }

  /** Waits until `work` has finished or the disk is full. On a full disk, the work might never finish. */
  async doneOrFull(work: Promise<unknown>, clock: Clock): Promise<void> {
    let cancel: () => void = () => undefined;
    const full = new Promise<void>((resolve) => {
      const check = () => {
        if (this.#storage.space?.isFull === true) resolve();
        else cancel = clock.after(closeRetryMs, check);
      };
      if (this.#storage.space !== undefined) check();
    });
    try {
      await Promise.race([work, full]);
    } finally {
      cancel();
    }
  }

  #hasSpace(): void {
    if (this.#ticksFull === 0) return;
    this.#ticksFull = 0;
    this.#checks = 0;
    this.#backoffs.clear();
    for (const user of this.#users.values()) user.spaceAvailable();
    this.#emit({ type: 'storageHasSpace' });
  }
}

/**
 * For each kind of data, the fraction of the reserve that must still be unused for the data to be accepted. 1 means
 * that the data must not use the reserve.
 */
const shares = { commands: 1, commandsThatFreeSpace: 1 / 4, entries: 1 / 8 } as const;

/**
 * Returns whether there is enough disk space to accept new commands or entries.
 *
 * All nodes store the same data, so their disks tend to fill up at the same time, and then no other node can take over.
 * A new leader cannot answer linearizable reads until an entry of its own term is committed (Raft §8), and commands
 * that free space take effect only when they are committed. Both kinds of entries may therefore use the reserve, which
 * is disk space that the storage has set aside, as long as enough of it is left to store votes.
 *
 * @param space - State of the disk space; `undefined` if the storage does not report it.
 * @param use - Kind of data: commands from callers, or entries from a leader.
 */
export function hasSpaceFor(space: StorageSpace | undefined, use: keyof typeof shares): boolean {
  return space?.isFull !== true || (space.reserveLeft ?? 0) > shares[use];
}
