/**
 * Handles a full disk. The storage keeps some disk space in reserve. A save (a write to the log) that the engine has
 * already requested goes into this reserve. If that is not possible, the save waits. Proposals are refused before they
 * reach the engine, a leader transfers its leadership to a node that has space, and snapshots are taken so that the log
 * can be shortened. Reads still work. When there is space again, normal operation resumes.
 */

import type { Clock, NodeId, NodeStorage, StorageSpace } from '@synod/core';
import type { PeerCalls } from '../calls/peer-calls.js';
import type { EventStream } from '../contracts/events.js';
import type { AppliedState } from '../shared-parts/applied-state.js';
import type { EngineDriver } from '../shared-parts/engine-driver.js';
import type { Lifecycle } from '../shared-parts/lifecycle.js';
import type { SnapshotTaker } from '../snapshots/snapshot-taker.js';
import { hasReserveFor } from '../storage-faults/reserve.js';
import { sleep } from '../tasks/sleep.js';

interface Dependencies {
  readonly id: NodeId;
  readonly tickMs: number;
  readonly clock: Clock;
  readonly storage: NodeStorage;
  readonly events: EventStream;
  readonly peers: PeerCalls;
  readonly lifecycle: Lifecycle;
  readonly driver: EngineDriver;
  readonly applied: AppliedState;
  readonly taker: SnapshotTaker;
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
   * Whether this node refuses writes for lack of space, while the leader would accept them. Reads can still succeed,
   * but clients must switch to another node. A client that stayed could keep holding a lock while unable to write.
   */
  refusesWritesAlone = false;
  readonly #deps: Dependencies;
  readonly #retryTicks: number;
  #ticksFull = 0;
  /** When to try the next leadership transfer (`check`) and how long to wait after it (`pause`), counted in checks. */
  #transfer = { check: 0, pause: transferPauseFirst };

  constructor(deps: Dependencies) {
    this.#deps = deps;
    this.#retryTicks = Math.max(1, Math.round(retryMs / deps.tickMs));
    deps.storage.space?.keepFree?.(() => deps.taker.bytesNeeded());
    deps.peers.handleOwn(hasSpaceMethod, () => Uint8Array.of(deps.storage.space?.isFull ? 0 : 1));
  }

  /** Advances the time by one tick. */
  tick(): void {
    const { storage, events, lifecycle, driver, id, applied } = this.#deps;
    const { space } = storage;
    if (space?.isFull !== true) return this.#hasSpace();
    if (this.#ticksFull === 0) events.emit({ type: 'storageFull' });
    const check = this.#ticksFull++ / this.#retryTicks;
    if (!Number.isInteger(check)) return;
    this.#retry(space).catch((cause: unknown) => lifecycle.failWith(cause));
    void this.#compareWithLeader(space);
    if (driver.leader !== id || check < this.#transfer.check) return;
    const { pause } = this.#transfer;
    this.#transfer = { check: check + pause + 1, pause: Math.min(2 * pause, transferPauseMax) };
    // If no other node can take over, this node stays leader and still answers reads.
    if (applied.divergence === undefined) driver.step({ type: 'transferLeadership' });
  }

  /** Waits until `work` has finished or the disk is full. On a full disk, the work might never finish. */
  async doneOrFull(work: Promise<unknown>): Promise<void> {
    const { storage, clock } = this.#deps;
    const done = new AbortController();
    const end = () => done.abort();
    work.then(end, end);
    while (!done.signal.aborted && storage.space?.isFull !== true)
      await sleep(clock, closeRetryMs, done.signal);
  }

  /**
   * Checks whether there is space again. Its errors must not be ignored: a node with a full disk avoids saves, so this
   * may be the only call that reveals a failure of the storage.
   */
  async #retry(space: StorageSpace): Promise<void> {
    await space.retry();
    // `shortenLog` runs second, because its snapshot may need the space that `retry` frees by compacting the log.
    if (space.isFull) this.#deps.taker.shortenLog();
  }

  async #compareWithLeader(space: StorageSpace): Promise<void> {
    const { peers } = this.#deps;
    const { leader } = this.#deps.driver;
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
    this.#deps.taker.spaceAvailable();
    this.#deps.events.emit({ type: 'storageHasSpace' });
  }
}
