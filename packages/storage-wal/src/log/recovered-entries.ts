/** The durable state during recovery. Once the last batch has been read, this is the state that the engine recovers. */
import { DurableState } from '@synod/core';
import { BytePool } from '@synod/core/toolkit';
import type { LogChange } from './batch.js';

/** Rebuilds the durable state by applying its changes in order. */
export class RecoveredEntries extends DurableState {
  readonly #pool = new BytePool();
  #discardedIndex = 0;

  constructor() {
    super(undefined, { sharesBytes: true });
  }

  /**
   * Applies a change, but skips entries that are already discarded. The data of the remaining entries is copied out of
   * the read buffer, so that this large buffer can be garbage-collected.
   */
  override apply(change: LogChange): void {
    this.#discardedIndex = Math.max(this.#discardedIndex, change.discardThrough?.index ?? 0);
    const kept = change.entries.filter(({ index }) => index > this.#discardedIndex);
    super.apply({
      ...change,
      entries: kept.map((entry) => ({ ...entry, data: this.#pool.copy(entry.data) })),
    });
  }
}
