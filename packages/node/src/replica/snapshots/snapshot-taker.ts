/**
 * Takes snapshots of the local state machine, so that the log can be shortened. Only one snapshot is taken at a time,
 * and it is written in slices.
 */
import {
  ByteWriter,
  type Clock,
  isSynodError,
  type LogPosition,
  type SnapshotMeta,
  type SnapshotWriter,
} from '@synod/core';
import type { CheckedStateMachine } from '@synod/core/toolkit';
import type { RuntimeEvent } from '../events.js';
import type { ApplyLoop } from '../group/apply-loop.js';
import type { SnapshotInterval } from '../limits.js';
import type { SnapshotStore } from './snapshot-store.js';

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
/** Small pieces tend to be encoded record by record, which would take 100 ms for a slice of the maximum size. */
const smallPieceBytesPerTurn = 256 * 1024;

/** Snapshots up to this size are cheap, so they are taken as often as configured. Larger ones are taken less often. */
const cheapSnapshotBytes = 8 * 1024 * 1024;

/** Estimated memory of a log entry without its command, in bytes. */
const entryOverheadBytes = 256;

/** Factor on the estimated size of the next snapshot, for commands that were accepted but are not applied yet. */
const snapshotMargin = 9 / 8;

/** Components that a snapshot taker needs. */
interface TakerParts extends Required<SnapshotInterval> {
  readonly stateMachine: CheckedStateMachine<unknown>;
  readonly applyLoop: Pick<ApplyLoop<unknown>, 'state' | 'isReadable' | 'total'>;
  readonly snapshots: SnapshotStore;
  readonly clock: Clock;
  readonly emit: (event: RuntimeEvent) => void;
  /** Called when a snapshot is durable. */
  readonly saved: (meta: SnapshotMeta) => void;
  /** Called when the storage has failed. */
  readonly failed: (cause: unknown) => void;
}

/** Takes the snapshots of one replica, and restores its state machine from snapshots. */
export class SnapshotTaker {
  readonly #parts: TakerParts;
  #inProgress: Promise<void> | undefined;
  /** The totals of the apply loop that the stored snapshot covers, and those that the one in progress will cover. */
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

  constructor(parts: TakerParts) {
    this.#parts = parts;
  }

  /**
   * Returns whether enough entries or bytes were applied since the last snapshot for the next one to be due.
   *
   * @param times - Multiplies both limits of the interval. After a large snapshot, the log must also reach a minimum
   * size. That minimum is multiplied by `times` or by 2, whichever is smaller, to bound the memory that the log uses.
   */
  isDue(times = 1): boolean {
    const { applyLoop, snapshotEveryEntries, snapshotEveryBytes } = this.#parts;
    const entries = applyLoop.total.entries - this.#begunAt.entries;
    const bytes = applyLoop.total.bytes - this.#begunAt.bytes;
    // If snapshots of a growing state were taken at a fixed interval, their total cost would grow quadratically. So the
    // log must also have reached half the size of the last snapshot (Raft dissertation §5.1.2).
    const logBytes = bytes + entries * entryOverheadBytes;
    if (2 * logBytes < Math.min(times, 2) * (this.#lastBytes - cheapSnapshotBytes)) return false;
    return entries >= times * snapshotEveryEntries || bytes >= times * snapshotEveryBytes;
  }

  /**
   * Estimates the disk space that the next snapshot still needs, in bytes. Assumes that the state has grown by the size
   * of all commands since the last snapshot.
   */
  bytesNeeded(isFull: boolean): number {
    const bytes = this.#lastBytes + this.#parts.applyLoop.total.bytes - this.#storedAt.bytes;
    // A full disk must stay full until the snapshot is complete, so that new commands do not take its space.
    return snapshotMargin * bytes - (isFull ? 0 : this.#writtenBytes);
  }

  /**
   * Starts a snapshot of the current state, unless one is in progress or has just failed, there are no new entries, or
   * the state is being replaced.
   */
  take(): void {
    const { applyLoop, snapshots, clock, emit } = this.#parts;
    const { state, isReadable, total } = applyLoop;
    if (!isReadable || this.#inProgress !== undefined) return;
    if (state.index <= snapshots.newestIndex || clock.now() < this.#retryAtMs) return;
    this.#abandoned = undefined;
    this.#begunAt = { ...total };
    emit({ type: 'snapshotStarted', at: { index: state.index, term: state.term } });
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
    if (!isSynodError(cause) || !retryableCodes.includes(cause.code)) return this.#parts.failed(cause);
    this.#retryAtMs = this.#parts.clock.now() + this.#retryDelayMs;
    this.#retryDelayMs = Math.min(2 * this.#retryDelayMs, retryDelayMsMax);
    this.failure = cause.message;
    this.#parts.emit({ type: 'snapshotFailed', at: { index, term }, reason: cause.message, cause });
  }

  /** Calls `ended` when the snapshot in progress has ended. Does nothing if none is in progress. */
  afterCurrent(ended: () => void): void {
    void this.#inProgress?.then(ended);
  }

  /** Resolves when the snapshot in progress, if any, has ended. */
  async idle(): Promise<void> {
    await this.#inProgress;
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
   * @param isWanted - Returns whether to continue; called after each chunk.
   * @returns Metadata of the stored snapshot.
   */
  async restore(meta: SnapshotMeta, isWanted: () => boolean): Promise<SnapshotMeta> {
    await this.abandon('a snapshot from a peer replaces the state');
    const restored = await this.#parts.snapshots.restore(this.#parts.stateMachine, meta, isWanted);
    const at = { index: restored.meta.index, term: restored.meta.term };
    this.#parts.emit({ type: 'snapshotRestored', at, bytes: restored.bytes });
    this.#lastBytes = restored.bytes;
    this.#storedAt = { ...this.#parts.applyLoop.total };
    this.#begunAt = this.#storedAt;
    return restored.meta;
  }

  /** The state must be read before the first `await`, because it may change afterwards. */
  async #write(meta: SnapshotMeta): Promise<void> {
    const at = { index: meta.index, term: meta.term };
    const pieces = this.#parts.stateMachine.snapshot(at);
    // The state machine has closed the replica during the call.
    if (this.#abandoned !== undefined) return this.#reportAbandoned(at, this.#abandoned);
    const writer = await this.#parts.snapshots.begin(meta);
    const bytes = await this.#writePieces(writer, pieces);
    if (this.#abandoned !== undefined) {
      await writer.abort();
      return this.#reportAbandoned(at, this.#abandoned);
    }
    if (!(await this.#parts.snapshots.commit(writer, meta))) {
      this.#parts.emit({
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
    this.#parts.emit({ type: 'snapshotSaved', at, bytes });
    this.#parts.saved(meta);
  }

  #reportAbandoned(at: LogPosition, reason: string): void {
    this.#begunAt = this.#storedAt;
    this.#parts.emit({ type: 'snapshotAbandoned', at, reason });
  }

  async #writePieces(writer: SnapshotWriter, pieces: Iterable<Uint8Array>): Promise<number> {
    const slice = new ByteWriter();
    let [bytes, smallBytes] = [0, 0];
    const pause = () => {
      smallBytes = 0;
      return this.#parts.snapshots.yieldToEventLoop();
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
          if (slice.length >= Math.min(Math.max(sliceBytes, bytes / 8), sliceBytesMax)) await flush();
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
}
