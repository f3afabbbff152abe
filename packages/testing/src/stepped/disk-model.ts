/** Model of one node's disk, reduced to what an engine can observe. */
import {
  type Bytes,
  compareBytes,
  type DurableWrite,
  type Entry,
  type LogIndex,
  type LogPosition,
  logStart,
  type RecoveredState,
  type SnapshotMeta,
  type StorageDamage,
} from '@synod/core';

/** A disk on which every write is atomic and in order. */
export class DiskModel {
  /** The last saved hard state. */
  hardState: Bytes | undefined;
  /** Position up to which the log was discarded. */
  discarded = logStart;
  /** The durable entries, by index. */
  entries = new Map<LogIndex, Entry>();
  /** The stored snapshot. Set by the caller. */
  snapshot: SnapshotMeta | undefined;
  /** Damage that `recover` reports to a new engine, which then repairs its log. Set and cleared by the caller. */
  damage: StorageDamage | undefined;

  /** Makes one write durable. */
  apply(write: DurableWrite): void {
    if (write.discardThrough !== undefined && write.discardThrough.index >= this.discarded.index) {
      this.discarded = write.discardThrough;
      for (const index of this.entries.keys()) if (index <= this.discarded.index) this.entries.delete(index);
    }
    const { truncateFrom } = write;
    if (truncateFrom !== undefined)
      for (const index of this.entries.keys()) if (index >= truncateFrom) this.entries.delete(index);
    for (const { index, term, kind, data } of write.entries)
      this.entries.set(index, { index, term, kind, data });
    if (write.hardState !== undefined) this.hardState = write.hardState;
  }

  /** Returns whether an entry is durable, either stored in the log or covered by a snapshot. */
  holds({ index, term }: LogPosition): boolean {
    return (this.snapshot?.index ?? 0) >= index || this.entries.get(index)?.term === term;
  }

  /** Returns an independent copy of the disk, like a backup of a data directory. */
  copy(): DiskModel {
    return Object.assign(new DiskModel(), this, { entries: new Map(this.entries) });
  }

  /** Returns the state that a new engine on this disk recovers. */
  recover(): RecoveredState {
    return {
      ...(this.hardState === undefined ? {} : { hardState: this.hardState }),
      discarded: this.discarded,
      entries: [...this.entries.values()].sort((left, right) => left.index - right.index),
      ...(this.snapshot === undefined ? {} : { snapshot: this.snapshot }),
      ...(this.damage === undefined ? {} : { damage: this.damage }),
    };
  }
}

/** Returns whether two entries exist and have the same position, kind and data. */
export function isSameEntry(left: Entry | undefined, right: Entry | undefined): boolean {
  if (left === undefined || right === undefined) return false;
  const isSamePosition = left.index === right.index && left.term === right.term;
  return isSamePosition && left.kind === right.kind && compareBytes(left.data, right.data) === 0;
}
