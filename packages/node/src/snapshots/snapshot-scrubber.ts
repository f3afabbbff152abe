/**
 * Checks the stored snapshot for damage by reading it continually, 1 MiB per second. Without this check, damage would
 * be noticed only at a restart or when a lagging peer needs the snapshot. By then, a majority of the nodes could have
 * damaged snapshots. If the snapshot cannot be read, the node takes a new one.
 */

import type { LogIndex, NodeStorage } from '@synod/core';
import { describeThrown } from '@synod/core/toolkit';
import type { EventStream } from '../contracts/events.js';
import type { Lifecycle } from '../shared-parts/lifecycle.js';
import type { SnapshotStore } from './snapshot-store.js';

interface Dependencies {
  readonly tickMs: number;
  readonly storage: NodeStorage;
  readonly events: EventStream;
  readonly lifecycle: Lifecycle;
  readonly snapshots: SnapshotStore;
}

const readEveryMs = 1000;
const readBytes = 1024 * 1024;

/** Looks for damage in the stored snapshot of one node. */
export class SnapshotScrubber {
  readonly #deps: Dependencies;
  #offset = 0;
  #idleMs = 0;
  /** Settles when the current read has ended. */
  reading: Promise<void> | undefined;

  constructor(deps: Dependencies) {
    this.#deps = deps;
  }

  /** Advances the time by one tick. */
  tick(): void {
    const { newestIndex, isDamaged } = this.#deps.snapshots;
    if (newestIndex === 0 || isDamaged || this.reading !== undefined) return;
    this.#idleMs += this.#deps.tickMs;
    if (this.#idleMs < readEveryMs) return;
    this.#idleMs = 0;
    this.reading = this.#readPart()
      .catch((cause: unknown) => this.unreadable(newestIndex, cause))
      .finally(() => {
        this.reading = undefined;
      });
  }

  /** Marks the snapshot at `index` as damaged after a failed read, unless it was replaced in the meantime. */
  unreadable(index: LogIndex, cause: unknown): void {
    const { snapshots, events } = this.#deps;
    const { isRunning } = this.#deps.lifecycle;
    if (!isRunning || index !== snapshots.newestIndex || snapshots.isDamaged) return;
    snapshots.isDamaged = true;
    const reason = String(Object(cause).finding ?? describeThrown(cause));
    events.emit({ type: 'damageFound', reason });
  }

  async #readPart(): Promise<void> {
    const reader = await this.#deps.storage.openSnapshot();
    if (reader === undefined) return;
    try {
      if (this.#offset >= reader.bytesTotal) this.#offset = 0;
      await reader.read(this.#offset, readBytes);
      this.#offset += readBytes;
    } finally {
      await reader.close();
    }
  }
}
