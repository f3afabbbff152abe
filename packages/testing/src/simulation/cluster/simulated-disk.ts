/**
 * State that is known to be durable on a node's disk, according to the storage contract: each write is complete or
 * absent. The store simulates delays, lost writes and errors.
 */
import {
  type Bytes,
  compareBytes,
  type DurableWrite,
  type Entry,
  type GroupIdentity,
  type LogIndex,
  type LogPosition,
  logStart,
  type Membership,
  type RecoveredState,
  type SnapshotMeta,
} from '@synod/core';
import { membershipIn } from '../checks/membership-ledger.js';

/** A stored snapshot. */
export interface StoredSnapshot {
  readonly meta: SnapshotMeta;
  readonly bytes: Uint8Array;
}

/** Durable state of one group on one node. */
export class SimulatedDisk {
  #hardState: Bytes | undefined;
  #identity: GroupIdentity | undefined;
  #discarded: LogPosition = logStart;
  readonly #entries = new Map<LogIndex, Entry>();
  #lastIndex: LogIndex = 0;
  #snapshot: StoredSnapshot | undefined;
  /**
   * The membership at the start of the log, followed by the memberships in the log's entries. `undefined` stands for
   * the initial members.
   */
  #memberships: { readonly index: LogIndex; readonly membership: Membership | undefined }[] = [
    { index: 0, membership: undefined },
  ];

  get hardState(): Uint8Array | undefined {
    return this.#hardState;
  }

  get snapshot(): StoredSnapshot | undefined {
    return this.#snapshot;
  }

  /** Makes a write durable. */
  apply(write: DurableWrite): void {
    const { discardThrough, truncateFrom } = write;
    if (discardThrough !== undefined && discardThrough.index >= this.#discarded.index) {
      this.#discardMemberships(discardThrough.index, truncateFrom === discardThrough.index + 1);
      for (let index = this.#discarded.index + 1; index <= discardThrough.index; index++)
        this.#entries.delete(index);
      this.#discarded = discardThrough;
      this.#lastIndex = Math.max(this.#lastIndex, discardThrough.index);
    }
    if (truncateFrom !== undefined) {
      this.#memberships = this.#memberships.filter(({ index }) => index < truncateFrom);
      for (let index = truncateFrom; index <= this.#lastIndex; index++) this.#entries.delete(index);
      this.#lastIndex = Math.min(this.#lastIndex, truncateFrom - 1);
    }
    for (const { index, term, kind, data } of write.entries) {
      const entry = { index, term, kind, data };
      this.#entries.set(index, entry);
      this.#addMembership(entry);
      if (index > this.#lastIndex) this.#lastIndex = index;
    }
    if (write.hardState !== undefined) this.#hardState = write.hardState;
    if (write.identity !== undefined) this.#identity = write.identity;
  }

  /** Makes a snapshot durable, unless a newer one is stored. */
  store(snapshot: StoredSnapshot): void {
    if (this.#snapshot === undefined || this.#snapshot.meta.index < snapshot.meta.index)
      this.#snapshot = snapshot;
  }

  /** End of the log, or the snapshot if it is later. Elections compare this position. */
  get end(): LogPosition {
    const last = this.#entries.get(this.#lastIndex) ?? this.#discarded;
    const meta = this.#snapshot?.meta;
    return meta !== undefined &&
      (meta.term > last.term || (meta.term === last.term && meta.index > last.index))
      ? meta
      : last;
  }

  /** The membership that a node uses when it starts from this disk; `undefined` for the initial members. */
  get membership(): Membership | undefined {
    if (this.#snapshot !== undefined && this.end === this.#snapshot.meta)
      return this.#snapshot.meta.membership;
    return this.#memberships[this.#memberships.length - 1]?.membership;
  }

  /** Whether everything through an index is stored, as entries or in a snapshot. */
  holdsThrough(index: LogIndex): boolean {
    if (index <= this.#discarded.index || index <= (this.#snapshot?.meta.index ?? 0)) return true;
    return index <= this.#lastIndex && this.#entries.has(index);
  }

  /** Returns the entry at an index, if it is stored. */
  entry(index: LogIndex): Entry | undefined {
    return this.#entries.get(index);
  }

  /** Whether an entry is stored at an index or covered by a snapshot, regardless of earlier entries. */
  holdsSlot(index: LogIndex): boolean {
    return (
      index <= this.#discarded.index || index <= (this.#snapshot?.meta.index ?? 0) || this.#entries.has(index)
    );
  }

  /** Whether an entry is stored or covered by a snapshot. */
  holds(index: LogIndex, term: number): boolean {
    if (index <= this.#discarded.index || index <= (this.#snapshot?.meta.index ?? 0)) return true;
    return this.#entries.get(index)?.term === term;
  }

  /** Returns what a storage would recover. */
  recover(): RecoveredState {
    return {
      ...(this.#hardState === undefined ? {} : { hardState: this.#hardState }),
      ...(this.#identity === undefined ? {} : { identity: this.#identity }),
      discarded: this.#discarded,
      entries: [...this.#entries.values()].sort((left, right) => left.index - right.index),
      ...(this.#snapshot === undefined ? {} : { snapshot: this.#snapshot.meta }),
    };
  }

  #addMembership(entry: Entry): void {
    const membership = membershipIn(entry);
    if (membership === undefined) return;
    this.#memberships = this.#memberships.filter(({ index }) => index < entry.index);
    this.#memberships.push({ index: entry.index, membership });
  }

  /**
   * Discards memberships up to an index. The membership at the new start of the log comes from the log or from the
   * snapshot that replaces the log.
   */
  #discardMemberships(through: LogIndex, bySnapshot: boolean): void {
    const meta = this.#snapshot?.meta;
    const before = this.#memberships.filter(({ index }) => index <= through).pop();
    const membership = bySnapshot && meta?.index === through ? meta.membership : before?.membership;
    this.#memberships = [
      { index: through, membership },
      ...this.#memberships.filter(({ index }) => index > through),
    ];
  }
}

/** Returns whether two entries have the same position, kind and data. */
export function isSameEntry(left: Entry, right: Entry | undefined): boolean {
  if (left === right) return true;
  return (
    right !== undefined &&
    left.index === right.index &&
    left.term === right.term &&
    left.kind === right.kind &&
    compareBytes(left.data, right.data) === 0
  );
}
