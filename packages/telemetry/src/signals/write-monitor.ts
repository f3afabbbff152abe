/** Measures separately how long writes on one node wait for the thread pool, the disk, the quorum, and applying. */
import { randomFill } from 'node:crypto';
import { statfs } from 'node:fs/promises';
import type { LogIndex } from '@synod/core';
import type { NodeEvent } from '@synod/node';
import { diskSpaceOf, type InternalNode } from '@synod/node/internal';
import type { DiskSignals, SignalsDocument } from '../documents/explain-documents.js';
import { systemOf } from '../documents/node-status.js';
import type { Moment, ProcessMonitor } from './process-monitor.js';
import { WaitMeter } from './wait-meter.js';

/** A log entry that is being timed until it is committed, or applied. Only one entry at a time is timed for each. */
interface Timed {
  readonly index: LogIndex;
  readonly atMs: number;
}

const probeEveryMs = 250;
/** Number of thread pool tasks needed to write one batch, if the log has no thread of its own. */
const poolTripsPerBatch = 4;
/** A wait that is still in progress is recorded once it has lasted longer than this, in milliseconds. */
const pendingMsMin = 1_000;

/** The write path of one node. It has no timer, and measures only while there are writes. */
export class WriteMonitor {
  space: Omit<DiskSignals, 'syncMs' | 'hasThread'> = {};
  readonly #node: InternalNode<unknown>;
  readonly #process: ProcessMonitor;
  readonly #directory: string | undefined;
  readonly #threadPool = new WaitMeter('threadPool');
  readonly #disk = new WaitMeter('disk');
  readonly #quorum = new WaitMeter('quorum');
  readonly #apply = new WaitMeter('apply');
  #saving: Moment | undefined;
  /** The storage's count of batches at the latest completed save. */
  #writeCount: number | undefined;
  #batchEnd: Moment | undefined;
  #committing: Timed | undefined;
  #applying: Timed | undefined;
  #probing: Moment | undefined;
  #probed = { atMs: Number.NEGATIVE_INFINITY, ms: 0 };
  #isReadingSpace = false;

  constructor(node: InternalNode<unknown>, process: ProcessMonitor) {
    this.#node = node;
    this.#process = process;
    this.#directory = systemOf(node.platform)?.directory;
    node.onProgress(({ event }) => this.#follow(event));
  }

  /** Whether an operation is still in progress. If so, {@link WriteMonitor.sample} must be called each second. */
  get isWaiting(): boolean {
    return this.#isReadingSpace || (this.#saving ?? this.#committing ?? this.#applying) !== undefined;
  }

  /** Whether the write-ahead log has a thread of its own, so that its writes do not wait for Node's thread pool. */
  get hasThread(): boolean {
    return this.#node.platform.storage.lastSyncMs !== undefined;
  }

  /** For how long this node has been waiting, as leader, for the commit of an entry. */
  get commitMs(): number {
    return this.#msSince(this.#committing);
  }

  /** Records the waits that have not ended, and reads the free space. */
  sample(): void {
    const isSaving = this.#node.status().savesInFlight > 0 && !this.#node.platform.storage.space?.isFull;
    this.#saving = isSaving ? (this.#saving ?? this.#process.now()) : undefined;
    if (!this.#node.isLeader) this.#committing = undefined;
    if (this.#node.appliedIndex >= (this.#applying?.index ?? 0)) this.#applying = undefined;
    const poolMs = this.#probing ? this.#process.idleMsSince(this.#probing) : 0;
    const pending = [
      [this.#threadPool, poolMs],
      [this.#disk, this.#saving ? this.#withoutPool(this.#process.idleMsSince(this.#saving)) : 0],
      [this.#quorum, this.#msSince(this.#committing)],
      [this.#apply, this.#msSince(this.#applying)],
    ] as const;
    for (const [meter, ms] of pending) if (ms > pendingMsMin) meter.add(ms);
    if (isSaving || this.#isReadingSpace) this.#probePool();
    void this.#readSpace();
  }

  /** Returns the measurements. */
  document(): SignalsDocument['waits'] {
    return {
      threadPool: this.#threadPool.document(),
      disk: this.#disk.document(),
      quorum: this.#quorum.document(),
      apply: this.#apply.document(),
    };
  }

  #follow(event: NodeEvent['event']): void {
    if (event.type === 'entriesAppended') {
      this.#saving ??= this.#process.now();
      if (this.#node.isLeader) this.#committing ??= { index: event.to, atMs: performance.now() };
      this.#probePool();
    } else if (event.type === 'saved') this.#saved(event.durationMs);
    else if (event.type === 'commitAdvanced') {
      this.#committing = this.#advance(this.#quorum, this.#committing, event.to);
      // Applying is not timed while the node replays its log, because no caller waits for those entries.
      if (this.#node.hasCaughtUp) this.#applying ??= { index: event.to, atMs: performance.now() };
    } else if (event.type === 'applied')
      this.#applying = this.#advance(this.#apply, this.#applying, event.to);
  }

  /** Records the disk time once per batch of saves. The saves of one batch all see the same `writeCount`. */
  #saved(durationMs: number): void {
    const { storage } = this.#node.platform;
    if (storage.writeCount !== undefined && storage.writeCount === this.#writeCount) return;
    this.#writeCount = storage.writeCount;
    const batchMs = storage.lastSyncMs?.() ?? this.#estimateBatchMs(durationMs);
    if (batchMs !== undefined) this.#disk.add(batchMs);
    this.#saving = undefined;
  }

  /**
   * Estimates the disk time of a batch, for a log that writes through the thread pool. The batch is assumed to begin
   * with its first save, or at the end of the previous batch if that is later.
   */
  #estimateBatchMs(durationMs: number): number | undefined {
    const previous = this.#batchEnd;
    this.#batchEnd = this.#process.now();
    const hasWaited = previous !== undefined && this.#batchEnd.atMs - previous.atMs < durationMs;
    const start = hasWaited ? previous : this.#saving;
    return start && this.#withoutPool(Math.min(durationMs, this.#process.idleMsSince(start)));
  }

  /** If `index` has reached the timed entry, records its wait and returns `undefined`. Otherwise returns `timed`. */
  #advance(meter: WaitMeter, timed: Timed | undefined, index: LogIndex): Timed | undefined {
    if (timed === undefined || index < timed.index) return timed;
    meter.add(this.#msSince(timed));
    return undefined;
  }

  #msSince(timed: Timed | undefined): number {
    return timed === undefined ? 0 : performance.now() - timed.atMs;
  }

  #withoutPool(ms: number): number {
    if (this.hasThread) return ms;
    const pendingMs = this.#probing ? performance.now() - this.#probing.atMs : 0;
    return Math.max(0, ms - Math.max(pendingMs, poolTripsPerBatch * this.#probed.ms));
  }

  /** Measures the wait for the thread pool by timing `randomFill`, which needs a pool thread but no disk. */
  #probePool(): void {
    if (this.#directory === undefined || this.#probing !== undefined) return;
    if (performance.now() - this.#probed.atMs < probeEveryMs) return;
    const start = this.#process.now();
    randomFill(new Uint8Array(1), () => {
      this.#probing = undefined;
      this.#probed = { atMs: start.atMs, ms: this.#process.idleMsSince(start) };
      this.#threadPool.add(this.#probed.ms);
    });
    this.#probing = start;
  }

  async #readSpace(): Promise<void> {
    // Allow only one call at a time. On a blocked disk, further calls would occupy all threads of the pool.
    if (this.#isReadingSpace || this.#directory === undefined) return;
    this.#isReadingSpace = true;
    this.space = await statfs(this.#directory).then(diskSpaceOf, () => ({}));
    this.#isReadingSpace = false;
  }
}
