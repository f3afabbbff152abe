/**
 * Takes snapshots of the local state machine, so that the log can be shortened. Only one snapshot is taken at a time,
 * and it is written in slices.
 */
import {
  ByteWriter,
  type Clock,
  isSynodError,
  type LogIndex,
  type LogPosition,
  type SnapshotMeta,
  type SnapshotWriter,
} from '@synod/core';
import type { CheckedStateMachine } from '@synod/core/internal';
import type { RuntimeEvent } from '../events.js';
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

/** Callbacks from the snapshot taker into the replica. */
export interface TakerHooks {
  readonly emit: (event: RuntimeEvent) => void;
  /** Called when a snapshot of the current state was started. */
  readonly begun: () => void;
  /** Called when this snapshot was not stored. */
  readonly notStored: () => void;
  /** Called when a snapshot is durable. */
  readonly saved: (meta: SnapshotMeta) => void;
  /** Called when the storage has failed. */
  readonly failed: (cause: unknown) => void;
}

/** Takes the snapshots of one replica, and restores its state machine from snapshots. */
export class SnapshotTaker {
  readonly #machine: CheckedStateMachine<unknown>;
  readonly #store: SnapshotStore;
  readonly #hooks: TakerHooks;
  #inProgress: Promise<void> | undefined;
  readonly #clock: Clock;
  /** Time until which no snapshot is started, because the last one failed. */
  #retryAtMs = 0;
  #retryDelayMs = retryDelayMsMin;
  /** Reason to abandon the snapshot in progress. */
  #abandoned: string | undefined;
  /** Number of snapshots that became durable. */
  saved = 0;
  /** Size of the last snapshot that was saved or restored. */
  lastBytes = 0;
  /** Number of bytes of the snapshot in progress that are on disk; `undefined` while none is being written. */
  writtenBytes: number | undefined;
  /** Reason why the latest snapshot failed; `undefined` if it did not. */
  failure: string | undefined;

  constructor(machine: CheckedStateMachine<unknown>, store: SnapshotStore, clock: Clock, hooks: TakerHooks) {
    this.#machine = machine;
    this.#store = store;
    this.#clock = clock;
    this.#hooks = hooks;
  }

  /** Returns whether a snapshot through this index can be started now and would be newer than the stored one. */
  #isFreeFor(index: LogIndex): boolean {
    if (this.#inProgress !== undefined) return false;
    return index > this.#store.newestIndex && this.#clock.now() >= this.#retryAtMs;
  }

  /**
   * Starts a snapshot of the current state.
   *
   * @param meta - Describes the current state.
   */
  take(meta: SnapshotMeta): void {
    this.#abandoned = undefined;
    this.writtenBytes = 0;
    this.#hooks.begun();
    this.#hooks.emit({ type: 'snapshotStarted', at: { index: meta.index, term: meta.term } });
    this.#inProgress = this.#write(meta)
      .catch((cause: unknown) => this.#notStored(meta, cause))
      .finally(() => {
        this.#inProgress = undefined;
        this.writtenBytes = undefined;
      });
  }

  /** Handles a failed snapshot. If nothing durable has changed, the next snapshot is taken later. */
  #notStored({ index, term }: SnapshotMeta, cause: unknown): void {
    this.#hooks.notStored();
    if (!isSynodError(cause) || !retryableCodes.includes(cause.code)) return this.#hooks.failed(cause);
    this.#retryAtMs = this.#clock.now() + this.#retryDelayMs;
    this.#retryDelayMs = Math.min(2 * this.#retryDelayMs, retryDelayMsMax);
    this.failure = cause.message;
    this.#hooks.emit({ type: 'snapshotFailed', at: { index, term }, reason: cause.message, cause });
  }

  /**
   * Takes a snapshot because a peer needs a newer one than is stored. Does nothing if no snapshot can be started now;
   * the request will be repeated.
   *
   * @param index - Index that the snapshot must cover.
   * @param applied - Current state, and whether it can be read.
   */
  takeThrough(
    index: LogIndex,
    applied: { readonly state: SnapshotMeta; readonly isReadable: boolean },
  ): void {
    if (applied.state.index >= index) this.takeNewest(applied);
  }

  /**
   * Takes a snapshot of the current state, unless one is in progress, there are no new entries, or the state is being
   * replaced.
   *
   * @param applied - Current state, and whether it can be read.
   */
  takeNewest({ state, isReadable }: { readonly state: SnapshotMeta; readonly isReadable: boolean }): void {
    if (isReadable && this.#isFreeFor(state.index)) this.take(state);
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
    const restored = await this.#store.restore(this.#machine, meta, isWanted);
    const at = { index: restored.meta.index, term: restored.meta.term };
    this.#hooks.emit({ type: 'snapshotRestored', at, bytes: restored.bytes });
    this.lastBytes = restored.bytes;
    return restored.meta;
  }

  /** The state must be read before the first `await`, because it may change afterwards. */
  async #write(meta: SnapshotMeta): Promise<void> {
    const at = { index: meta.index, term: meta.term };
    const pieces = this.#machine.snapshot(at);
    // The state machine has closed the replica during the call.
    if (this.#abandoned !== undefined) return this.#reportAbandoned(at, this.#abandoned);
    const writer = await this.#store.begin(meta);
    const bytes = await this.#writePieces(writer, pieces);
    if (this.#abandoned !== undefined) {
      await writer.abort();
      return this.#reportAbandoned(at, this.#abandoned);
    }
    if (!(await this.#store.commit(writer, meta))) {
      this.#hooks.emit({
        type: 'snapshotAbandoned',
        at,
        reason: 'a newer snapshot was received from a peer',
      });
      return;
    }
    this.saved++;
    this.lastBytes = bytes;
    this.failure = undefined;
    this.#retryDelayMs = retryDelayMsMin;
    this.#hooks.emit({ type: 'snapshotSaved', at, bytes });
    this.#hooks.saved(meta);
  }

  #reportAbandoned(at: LogPosition, reason: string): void {
    this.#hooks.notStored();
    this.#hooks.emit({ type: 'snapshotAbandoned', at, reason });
  }

  async #writePieces(writer: SnapshotWriter, pieces: Iterable<Uint8Array>): Promise<number> {
    const slice = new ByteWriter();
    let bytes = 0;
    const flush = async () => {
      if (slice.length === 0) return;
      bytes += slice.length;
      await writer.write(slice.view());
      this.writtenBytes = bytes;
      slice.clear();
      await this.#store.yieldToEventLoop();
    };
    try {
      for (const piece of pieces) {
        for (let start = 0; start < piece.length && this.#abandoned === undefined; start += sliceBytes) {
          slice.raw(piece.subarray(start, start + sliceBytes));
          if (slice.length >= Math.min(Math.max(sliceBytes, bytes / 8), sliceBytesMax)) await flush();
        }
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
