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
  /** The memberships in the log's entries, oldest first, including discarded entries. */
  #memberships: { readonly index: LogIndex; readonly membership: Membership }[] = [];

  override apply(write: DurableWrite): void {
    const { truncateFrom } = write;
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
    const { snapshot } = this;
    const latest = this.#memberships.at(-1);
    const isAfterSnapshot = latest !== undefined && latest.index > (snapshot?.index ?? 0);
    // The snapshot replaces a log that is less up to date.
    return isAfterSnapshot && this.end !== snapshot ? latest.membership : snapshot?.membership;
  }

  /** Whether any entry is stored at an index or covered by a snapshot. */
  holdsIndex(index: LogIndex): boolean {
    return index <= this.discarded.index || index <= (this.snapshot?.index ?? 0) || this.entries.has(index);
  }

  override recover(): RecoveredState {
    return { ...super.recover(), ...(this.#identity && { identity: this.#identity }) };
  }
}

/** Returns whether a log that ends at `left` is at least as up-to-date as one that ends at `right` (Raft §5.4.1). */
export function isAtLeast(left: LogPosition, right: LogPosition): boolean {
  return left.term > right.term || (left.term === right.term && left.index >= right.index);
}
