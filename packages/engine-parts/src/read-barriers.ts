/**
 * Reads that wait for a read barrier, the index that must be applied before they are answered (the read index of Raft
 * §8; Raft dissertation §6.4). A leader gives every batch of reads a round number, which its heartbeats carry. An
 * answer to a round confirms this round and all earlier ones, but no later one. Round numbers only grow, so a repeated
 * or late answer cannot confirm a later read. A follower forwards its reads to the leader as one numbered request that
 * also carries the follower's restart counter (`startNumber`).
 */

import type { LogIndex, NodeId, ReadContext } from '@synod/core';
import { type FieldVisitor, invariant } from '@synod/core/toolkit';

/** A follower that requested a barrier for the reads of its callers. */
export interface FollowerReader {
  readonly type: 'follower';
  readonly id: NodeId;
  readonly startNumber: number;
  readonly request: number;
}

/** The origin of a read: a local caller or a follower. */
export type Reader = { readonly type: 'local'; readonly context: ReadContext } | FollowerReader;

/** Reads that are confirmed by the same round of heartbeats. */
export interface ReadBatch {
  readonly round: number;
  /** Commit index when the round started. */
  readonly index: LogIndex;
  readonly readers: readonly Reader[];
}

/** Reads that were forwarded to the leader in one request. */
interface ForwardedReads {
  readonly request: number;
  readonly contexts: readonly ReadContext[];
  silentTicks: number;
}

/** All pending reads of one node. */
export class ReadBarriers {
  /** The latest round, carried by heartbeats. */
  round = 0;
  /** Reads that are not assigned to a round yet. */
  waiting: Reader[] = [];
  /** Batches whose round is not confirmed yet, oldest first. Only the methods below may change it. */
  batches: ReadBatch[] = [];
  /** Reads of this node's callers that were not forwarded yet. */
  unforwarded: ReadContext[] = [];
  #forwarded: ForwardedReads[] = [];
  #requests = 0;
  /** Numbers of the reads in `batches` and in `#forwarded`. */
  #batchedCount = 0;
  #forwardedCount = 0;

  /** Exposes the private fields for writing or reading a checkpoint. */
  visitFields(visit: FieldVisitor): void {
    this.#forwarded = visit(this.#forwarded);
    this.#requests = visit(this.#requests);
    // The counts are derived, and not part of a checkpoint.
    this.#batchedCount = this.batches.reduce((sum, { readers }) => sum + readers.length, 0);
    this.#forwardedCount = this.#forwarded.reduce((sum, { contexts }) => sum + contexts.length, 0);
  }

  /** Number of pending reads. */
  get pending(): number {
    return this.waiting.length + this.unforwarded.length + this.#batchedCount + this.#forwardedCount;
  }

  /**
   * Assigns the waiting reads to a round of heartbeats that was not sent yet.
   *
   * @param index - Commit index now.
   */
  startRound(round: number, index: LogIndex): void {
    invariant(this.waiting.length > 0, 'a read round must contain at least one read');
    this.batches.push({ round, index, readers: this.waiting });
    this.#batchedCount += this.waiting.length;
    this.waiting = [];
  }

  /**
   * Moves all unconfirmed reads back to the waiting list after a membership change, because the reads must be confirmed
   * by a quorum of the new members.
   */
  restart(): void {
    this.waiting = [...this.batches.flatMap(({ readers }) => readers), ...this.waiting];
    this.batches = [];
    this.#batchedCount = 0;
  }

  /** Removes and returns the batches that a confirmed round covers. */
  confirm(round: number): readonly ReadBatch[] {
    let count = 0;
    while ((this.batches[count]?.round ?? Number.POSITIVE_INFINITY) <= round) count++;
    const confirmed = this.batches.splice(0, count);
    for (const { readers } of confirmed) this.#batchedCount -= readers.length;
    return confirmed;
  }

  /** Moves the reads that are not forwarded yet into a new request and returns its number. */
  forward(): number {
    this.#requests++;
    this.#forwarded.push({ request: this.#requests, contexts: this.unforwarded, silentTicks: 0 });
    this.#forwardedCount += this.unforwarded.length;
    this.unforwarded = [];
    return this.#requests;
  }

  /** Removes and returns the reads of a forwarded request that was answered. */
  answered(request: number): readonly ReadContext[] {
    const position = positionOfRequest(this.#forwarded, request);
    const contexts = position < 0 ? [] : (this.#forwarded.splice(position, 1)[0]?.contexts ?? []);
    this.#forwardedCount -= contexts.length;
    return contexts;
  }

  /** Counts one tick, and removes and returns the forwarded reads that have waited longer than `ticks`. */
  expireForwarded(ticks: number): readonly ReadContext[] {
    const expired: ReadContext[] = [];
    for (const reads of this.#forwarded) {
      if (++reads.silentTicks > ticks) for (const context of reads.contexts) expired.push(context);
    }
    if (expired.length > 0) this.#forwarded = this.#forwarded.filter((reads) => reads.silentTicks <= ticks);
    this.#forwardedCount -= expired.length;
    return expired;
  }

  /** Removes and returns both the forwarded reads and those that are waiting to be forwarded. */
  takeForwarded(): readonly ReadContext[] {
    const contexts = [...this.#forwarded.flatMap((reads) => reads.contexts), ...this.unforwarded];
    this.#forwarded = [];
    this.#forwardedCount = 0;
    this.unforwarded = [];
    return contexts;
  }

  /** Removes and returns all reads that are waiting for this node to confirm its leadership. */
  takeLeaderReads(): readonly Reader[] {
    this.restart();
    const readers = this.waiting;
    this.waiting = [];
    return readers;
  }
}

/** Returns the position of a request in a list that is in ascending order of requests, or -1 if it is not there. */
export function positionOfRequest(list: readonly { readonly request: number }[], request: number): number {
  let start = 0;
  let end = list.length;
  while (start < end) {
    const middle = (start + end) >>> 1;
    if ((list[middle]?.request ?? request) < request) start = middle + 1;
    else end = middle;
  }
  return list[start]?.request === request ? start : -1;
}
