/** The disk of one node in a scenario. It contains exactly the writes that became durable, in their order. */
import type { SnapshotMeta } from '@synod/core';
import { DiskModel } from '../conformance/disk-model.js';

/** A stored snapshot: the log position that it covers, and the state. */
export interface StoredSnapshot {
  readonly meta: SnapshotMeta;
  readonly commands: readonly string[];
}

/** A disk that also keeps the content of its snapshot. */
export class ScenarioDisk extends DiskModel {
  stored: StoredSnapshot | undefined;

  /** Makes a snapshot durable. */
  store(snapshot: StoredSnapshot): void {
    this.stored = snapshot;
    this.snapshot = snapshot.meta;
  }

  /** Returns a copy, like one that an operator makes of a data directory. */
  copy(): ScenarioDisk {
    return Object.assign(new ScenarioDisk(), this, { entries: new Map(this.entries) });
  }
}
