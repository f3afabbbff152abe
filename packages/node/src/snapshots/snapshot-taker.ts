/**
 * Takes snapshots of the local state machine, so that the log can be shortened. Only one snapshot is taken at a time,
 * and it is written in slices.
 */

import {
  ByteWriter,
  type Clock,
  isSynodError,
  type LogPosition,
  type NodeStorage,
  type SnapshotMeta,
  type SnapshotWriter,
} from '@synod/core';
import type { CheckedMachine } from '../contracts/checked-machine.js';
import { OverloadedError } from '../contracts/errors.js';
import type { EventStream } from '../contracts/events.js';
import type { AppliedState } from '../shared-parts/applied-state.js';
import type { EngineDriver } from '../shared-parts/engine-driver.js';
import type { Lifecycle } from '../shared-parts/lifecycle.js';
import type { Scheduler } from '../tasks/scheduler.js';
import type { SnapshotStore } from './snapshot-store.js';

interface Dependencies {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly storage: NodeStorage;
  readonly events: EventStream;
  readonly lifecycle: Lifecycle;
  readonly driver: EngineDriver;
  readonly applied: AppliedState;
  readonly snapshots: SnapshotStore;
}

/**
 * Initial and maximum delay before a failed snapshot is retried, in milliseconds. The delay doubles with each failure.
 * It starts short, because peers may wait for the snapshot and the disk may have space again soon.
 */
const retryDelayMsMin = 100;
const retryDelayMsMax = 10_000;

/** Error codes after which the next snapshot may succeed, because the log and the stored snapshot are unchanged. */
const retryableCodes: readonly string[] = ['SNAPSHOT_FAILED', 'STATE_MACHINE_FAILED'];

/**
 * Minimum and maximum number of bytes in a slice, the part of a snapshot that is buffered and then written at once.
 * Writing a slice takes several turns of the event loop, so larger snapshots use larger slices. Otherwise the log of a
 * busy node would grow faster than the snapshot is written.
 */
const sliceBytes = 64 * 1024;
const sliceBytesMax = 1024 * 1024;
/**
 * The log and the old state stay in memory until a snapshot is complete, so the snapshot should be written `factor`
 * times as fast as the log grows. If it is slower, its slices grow beyond `sliceBytesMax`, up to `bytesMax`. Larger
 * slices speed it up, because it has to wait for fewer writes.
 */
const catchingUp = { factor: 4, bytesMax: 8 * 1024 * 1024 };
/**
 * The state machine yields its snapshot in pieces. After this many bytes of small pieces, the writer pauses until the
 * next turn. Small pieces are usually encoded record by record, so filling the largest slice without a pause would
 * block the event loop for 100 ms.
 */
const smallPieceBytesPerTurn = 256 * 1024;

/** Snapshots up to this size are cheap, so they are taken as often as configured. Larger ones are taken less often. */
const cheapSnapshotBytes = 8 * 1024 * 1024;

/** Estimated memory of a log entry without its command, in bytes. */
export const entryOverheadBytes = 256;

/** Safety factor for the estimated size of the next snapshot. It allows for accepted commands not yet applied. */
const snapshotMargin = 9 / 8;

/**
 * Bounds the log while snapshots keep failing: proposals are refused once the entries or bytes since the last snapshot
 * reach this multiple of the snapshot interval.
 */
const overdueFactorMax = 10;

/** Number of applied entries, and bytes of their commands, after which the next snapshot is due. */
export interface SnapshotInterval {
  readonly entries: number;
  readonly bytes: number;
}

/** Takes the snapshots of one node, and restores its state machine from snapshots. */
export class SnapshotTaker {
  readonly #deps: Dependencies;
  readonly #machine: CheckedMachine<unknown>;
  readonly #interval: SnapshotInterval;
  #inProgress: Promise<void> | undefined;
  /** `applied.total` as of the stored snapshot (`#storedAt`), and as of the snapshot in progress (`#begunAt`). */
  #storedAt = { entries: 0, bytes: 0 };
  #begunAt = this.#storedAt;
  /** Time until which no snapshot is started, because the last one failed. */
  #retryAtMs = 0;
  #retryDelayMs = retryDelayMsMin;
  /** Reason to abandon the snapshot in progress. */
  #abandoned: string | undefined;
  /** Number of snapshots that became durable. */
  saved = 0;
  /** Size of the last snapshot that was saved or restored. */
  #lastBytes = 0;
  /** Number of bytes of the snapshot in progress that are on disk. */
  #writtenBytes = 0;
  /** Reason why the latest snapshot failed; `undefined` if it did not. */
  failure: string | undefined;

  constructor(deps: Dependencies, machine: CheckedMachine<unknown>, interval: SnapshotInterval) {
    this.#deps = deps;
    this.#machine = machine;
    this.#interval = interval;
  }

  /** Starts a snapshot if one is due, or if the stored one is damaged. */
  takeIfDue(): void {
    if (this.#deps.snapshots.isDamaged || this.#isDue()) this.take();
  }

  /**
   * Lets the engine discard applied entries. If entries were applied since the last snapshot, tries to take a new one.
   * Otherwise reports the stored snapshot to the engine again, so that it can discard entries that it has retained.
   */
  shortenLog(): void {
    const { applied, driver } = this.#deps;
    const { isRunning } = this.#deps.lifecycle;
    // `take` checks for a divergence too. This check keeps the retained entries, as a diverged node sends no snapshot.
    if (!isRunning || applied.divergence !== undefined) return;
    const { snapshot, firstIndex } = driver.status();
    if (snapshot.index !== applied.index) this.take();
    else if (firstIndex <= applied.index) this.#reportStored(applied.state);
  }

  /** Takes a snapshot that covers the commands that were applied or begun before this call. */
  async takeLatest(): Promise<void> {
    await this.#inProgress;
    await this.#deps.applied.longCommand;
    this.shortenLog();
    await this.#inProgress;
  }

  /** Returns the error for a proposal if the log must not grow any more. */
  refusal(freesSpace: boolean): OverloadedError | undefined {
    if (this.failure === undefined || !this.#isDue(overdueFactorMax)) return undefined;
    // On a full disk, snapshots may keep failing until the state shrinks. Commands that free space are therefore still
    // accepted. The storage's reserved disk space limits how many of them can be written.
    if (freesSpace && this.#isDiskFull) return undefined;
    return new OverloadedError(
      `the log has reached its maximum size without a snapshot, and snapshots fail: ${this.failure}`,
    );
  }

  /**
   * Must be called when the disk has space again. On a full disk, the node tries to free space by taking snapshots
   * before they are due (`shortenLog`). These attempts stop now, so this method clears `failure` unless a snapshot is
   * due. Otherwise the status would show the failure until the next regular snapshot.
   */
  spaceAvailable(): void {
    if (!this.#isDue()) this.failure = undefined;
    // Check again after the snapshot in progress: it may have started on the full disk, and can still fail.
    void this.#inProgress?.then(() => this.spaceAvailable());
  }

  get #isDiskFull(): boolean {
    return this.#deps.storage.space?.isFull === true;
  }

  /**
   * Returns whether enough entries or bytes were applied since the last snapshot for the next one to be due.
   *
   * @param times - Multiplies both limits of the interval, to test whether a snapshot is long overdue.
   */
  #isDue(times = 1): boolean {
    const { total } = this.#deps.applied;
    const entries = total.entries - this.#begunAt.entries;
    const bytes = total.bytes - this.#begunAt.bytes;
    // If snapshots of a growing state were taken at a fixed interval, their total cost would grow quadratically. So the
    // log must also reach a minimum size (Raft dissertation §5.1.2): half of `#lastBytes - cheapSnapshotBytes`. `times`
    // can at most double this minimum, which bounds the memory that the log uses.
    const logBytes = bytes + entries * entryOverheadBytes;
    if (2 * logBytes < Math.min(times, 2) * (this.#lastBytes - cheapSnapshotBytes)) return false;
    return entries >= times * this.#interval.entries || bytes >= times * this.#interval.bytes;
  }

  /**
   * Estimates the disk space that the next snapshot still needs, in bytes. Assumes that the state has grown by the size
   * of all commands since the last snapshot.
   */
  bytesNeeded(): number {
    const bytes = this.#lastBytes + this.#deps.applied.total.bytes - this.#storedAt.bytes;
    // While the disk is full, do not subtract the bytes already written. The storage must keep reporting a full disk
    // until the snapshot is complete, or new commands could take the space that the snapshot needs.
    return snapshotMargin * bytes - (this.#isDiskFull ? 0 : this.#writtenBytes);
  }

  /**
   * Starts a snapshot of the current state, unless one is in progress or has just failed, there are no new entries, or
   * the state is being replaced or has diverged.
   */
  take(): void {
    const { applied, snapshots, clock, events } = this.#deps;
    const { isRunning } = this.#deps.lifecycle;
    const { state, isReadable, total } = applied;
    if (!isRunning || !isReadable || applied.divergence !== undefined || this.#inProgress !== undefined)
      return;
    if (!snapshots.wants(state.index) || clock.now() < this.#retryAtMs) return;
    this.#abandoned = undefined;
    this.#begunAt = { ...total };
    events.emit({ type: 'snapshotStarted', at: { index: state.index, term: state.term } });
    this.#inProgress = this.#write(state)
      .catch((cause: unknown) => this.#notStored(state, cause))
      .finally(() => {
        this.#inProgress = undefined;
        this.#writtenBytes = 0;
        this.#storedAt = this.#begunAt;
      });
  }

  /** Handles a failed snapshot. If nothing durable has changed, the next snapshot is taken later. */
  #notStored({ index, term }: SnapshotMeta, cause: unknown): void {
    this.#begunAt = this.#storedAt;
    if (!isSynodError(cause) || !retryableCodes.includes(cause.code)) return this.#deps.lifecycle.fail(cause);
    this.#retryAtMs = this.#deps.clock.now() + this.#retryDelayMs;
    this.#retryDelayMs = Math.min(2 * this.#retryDelayMs, retryDelayMsMax);
    this.failure = cause.message;
    this.#deps.events.emit({ type: 'snapshotFailed', at: { index, term }, reason: cause.message, cause });
  }

  /** Abandons the snapshot in progress. Resolves when all of its storage operations are done. */
  async abandon(reason: string): Promise<void> {
    this.#abandoned ??= reason;
    await this.#inProgress;
  }

  /**
   * Restores the state machine from the stored snapshot. A snapshot that is in progress is abandoned.
   *
   * @param meta - The requested snapshot. The stored snapshot must be this one or a newer one.
   * @returns Metadata of the stored snapshot.
   */
  async restore(meta: SnapshotMeta): Promise<SnapshotMeta> {
    await this.abandon('a snapshot from a peer replaces the state');
    const restored = await this.#deps.snapshots.restore(
      this.#machine,
      meta,
      () => this.#deps.lifecycle.isRunning,
    );
    const at = { index: restored.meta.index, term: restored.meta.term };
    this.#deps.events.emit({ type: 'snapshotRestored', at, bytes: restored.bytes });
    this.#lastBytes = restored.bytes;
    this.#storedAt = { ...this.#deps.applied.total };
    this.#begunAt = this.#storedAt;
    return restored.meta;
  }

  /**
   * Writes and commits a snapshot. It must capture the state before the first `await`, as the state may then change.
   */
  async #write(meta: SnapshotMeta): Promise<void> {
    const at = { index: meta.index, term: meta.term };
    const pieces = this.#machine.snapshot(at);
    // The state machine may have closed the node from inside `snapshot()`.
    if (this.#abandoned !== undefined) return this.#reportAbandoned(at, this.#abandoned);
    const writer = await this.#deps.storage.beginSnapshot(meta);
    const bytes = await this.#writePieces(writer, pieces);
    if (this.#abandoned !== undefined) {
      await writer.abort();
      return this.#reportAbandoned(at, this.#abandoned);
    }
    if (!(await this.#deps.snapshots.commit(writer, meta))) {
      this.#deps.events.emit({
        type: 'snapshotAbandoned',
        at,
        reason: 'a newer snapshot was received from a peer',
      });
      return;
    }
    this.saved++;
    this.#lastBytes = bytes;
    this.failure = undefined;
    this.#retryDelayMs = retryDelayMsMin;
    this.#deps.events.emit({ type: 'snapshotSaved', at, bytes });
    this.#reportStored(meta);
  }

  /** Lets the engine shorten its log. On a full disk, it also discards the entries normally kept for lagging peers. */
  #reportStored(meta: SnapshotMeta): void {
    this.#deps.driver.step({
      type: 'snapshotSaved',
      meta,
      ...(this.#isDiskFull ? { retainsNothing: true } : {}),
    });
  }

  #reportAbandoned(at: LogPosition, reason: string): void {
    this.#begunAt = this.#storedAt;
    this.#deps.events.emit({ type: 'snapshotAbandoned', at, reason });
  }

  async #writePieces(writer: SnapshotWriter, pieces: Iterable<Uint8Array>): Promise<number> {
    const slice = new ByteWriter();
    let bytes = 0;
    let smallBytes = 0;
    const pause = () => {
      smallBytes = 0;
      return this.#deps.scheduler.nextTurn();
    };
    const flush = async () => {
      if (slice.length === 0) return;
      bytes += slice.length;
      await writer.write(slice.view());
      this.#writtenBytes = bytes;
      slice.clear();
      await pause();
    };
    try {
      for (const piece of pieces) {
        for (let start = 0; start < piece.length && this.#abandoned === undefined; start += sliceBytes) {
          slice.raw(piece.subarray(start, start + sliceBytes));
          if (slice.length >= this.#nextSliceBytes()) await flush();
        }
        if (piece.length < sliceBytes / 2) smallBytes += piece.length;
        if (smallBytes >= smallPieceBytesPerTurn) await pause();
        if (this.#abandoned !== undefined) break;
      }
      await flush();
    } catch (cause) {
      await writer.abort();
      throw cause;
    }
    return bytes;
  }

  #nextSliceBytes(): number {
    const usualBytes = Math.min(Math.max(sliceBytes, this.#writtenBytes / 8), sliceBytesMax);
    const loggedBytes = this.#deps.applied.total.bytes - this.#begunAt.bytes;
    const behindBytes = catchingUp.factor * loggedBytes - this.#writtenBytes;
    return Math.max(usualBytes, Math.min(behindBytes, catchingUp.bytesMax));
  }
}
