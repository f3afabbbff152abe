/**
 * State that is known to be durable on a node's disk, according to the storage contract: each write is complete or
 * absent. Delays, lost writes and errors are simulated by `ModelledStore`.
 */
import type {
  DurableWrite,
  LogIdentity,
  LogIndex,
  LogPosition,
  Membership,
  RecoveredState,
  SnapshotMeta,
} from '@synod/core';
import { membershipOf } from '../../format.js';
import { DiskModel } from '../../stepped/disk-model.js';

/** A stored snapshot. */
export interface StoredSnapshot {
  readonly meta: SnapshotMeta;
  readonly bytes: Uint8Array;
}

/** Durable state of one node. Extends `DiskModel` with the snapshot's bytes and with queries for the safety checks. */
export class SimulatedDisk extends DiskModel {
  /** The newest snapshot with its bytes. */
  stored: StoredSnapshot | undefined;
  #identity: LogIdentity | undefined;
  #lastIndex: LogIndex = 0;
  /**
   * The membership at the start of the log, followed by the memberships in the log's entries. `undefined` stands for
   * the initial members.
   */
  #memberships: { readonly index: LogIndex; readonly membership: Membership | undefined }[] = [
    { index: 0, membership: undefined },
  ];

  override apply(write: DurableWrite): void {
    const { discardThrough, truncateFrom } = write;
    if (discardThrough !== undefined && discardThrough.index >= this.discarded.index)
      this.#discardMemberships(discardThrough.index, truncateFrom === discardThrough.index + 1);
    if (truncateFrom !== undefined) {
      this.#memberships = this.#memberships.filter(({ index }) => index < truncateFrom);
      this.#lastIndex = Math.min(this.#lastIndex, truncateFrom - 1);
    }
    for (const entry of write.entries) {
      this.#lastIndex = Math.max(this.#lastIndex, entry.index);
      if (entry.kind !== 'membership') continue;
      this.#memberships = this.#memberships.filter(({ index }) => index < entry.index);
      this.#memberships.push({ index: entry.index, membership: membershipOf(entry) });
    }
    this.#identity = write.identity ?? this.#identity;
    super.apply(write);
  }

  /** Makes a snapshot durable, unless a newer one is stored. Returns whether it did. */
  store(snapshot: StoredSnapshot): boolean {
    if (snapshot.meta.index <= (this.snapshot?.index ?? 0)) return false;
    this.stored = snapshot;
    this.snapshot = snapshot.meta;
    return true;
  }

  /** End of the log, or the snapshot if it is later. Elections compare this position. */
  get end(): LogPosition {
    const last = this.entries.get(this.#lastIndex) ?? this.discarded;
    return this.snapshot === undefined || isAtLeast(last, this.snapshot) ? last : this.snapshot;
  }

  /** The membership that a node uses when it starts from this disk; `undefined` for the initial members. */
  get membership(): Membership | undefined {
    return (this.end === this.snapshot ? this.snapshot : this.#memberships.at(-1))?.membership;
  }

  /** Whether any entry is stored at an index or covered by a snapshot. */
  holdsIndex(index: LogIndex): boolean {
    return index <= this.discarded.index || index <= (this.snapshot?.index ?? 0) || this.entries.has(index);
  }

  override recover(): RecoveredState {
    return { ...super.recover(), ...(this.#identity && { identity: this.#identity }) };
  }

  /**
   * Discards the memberships up to the index `through`, and records the membership at the new start of the log. That is
   * the snapshot's membership if a snapshot at `through` replaces the log, and otherwise the last discarded one.
   */
  #discardMemberships(through: LogIndex, bySnapshot: boolean): void {
    const meta = this.snapshot;
    const before = this.#memberships.filter(({ index }) => index <= through).pop();
    const membership = bySnapshot && meta?.index === through ? meta.membership : before?.membership;
    this.#memberships = [
      { index: through, membership },
      ...this.#memberships.filter(({ index }) => index > through),
    ];
  }
}

/** Returns whether a log that ends at `left` is at least as up-to-date as one that ends at `right` (Raft §5.4.1). */
export function isAtLeast(left: LogPosition, right: LogPosition): boolean {
  return left.term > right.term || (left.term === right.term && left.index >= right.index);
}
