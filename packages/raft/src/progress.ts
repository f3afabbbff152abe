/**
 * The leader's replication state of one follower (Raft §5.3: nextIndex and matchIndex). In state `probe` the leader
 * sends one append and waits for its answer, to find where the logs match. In `replicate` it sends appends without
 * waiting for answers. In `snapshot` it waits until a snapshot has been delivered.
 */

import type { LogIndex, NodeId } from '@synod/core';
import type { FieldVisitor } from '@synod/core/toolkit';
import { invariant } from '@synod/core/toolkit';
import { NumberPairs } from './number-pairs.js';

/** State of replication to one follower. */
export type ProgressState = 'probe' | 'replicate' | 'snapshot';

/** The leader's replication state of one follower. */
export class Progress {
  /** Node id of the follower. */
  readonly id: NodeId;
  state: ProgressState = 'probe';
  matchIndex: LogIndex = 0;
  nextIndex: LogIndex;
  /** Whether a probe was sent and not answered yet. */
  probeSent = false;
  /** Bytes of the entries in the unanswered probe. */
  probeBytes = 0;
  /** Commit index in the latest append that was sent. */
  sentCommit: LogIndex = 0;
  /** Highest `Heartbeat.round` that the follower has answered. Used to confirm reads and leases. */
  answeredRound = 0;
  /** Whether the follower has responded since the last quorum check. */
  heard = true;
  /** Ticks since the last message from the follower. */
  silentTicks = 0;
  /**
   * Whether the peer has answered this leader, and so belongs to its group. Until then it gets no snapshot, because its
   * host would store the snapshot before its engine could ignore the offer.
   */
  hasAnswered = false;
  /** Index of the snapshot from which the peer is catching up. The leader keeps the entries after it. */
  catchUpIndex: LogIndex | undefined = undefined;
  /**
   * Match index at the last heartbeat answer. If the match index is the same at the next answer, appends may have been
   * lost.
   */
  matchAtHeartbeat: LogIndex = 0;
  /** Whether a snapshot that the follower asked for is being sent, while replication continues. */
  sendingRequestedSnapshot = false;
  /** Lets the leader ignore answers from before the follower was removed and re-added (see `AppendEntries.session`). */
  readonly session: number | undefined;
  /** Last index and bytes of each unanswered append, oldest first. */
  #inFlight = new NumberPairs();
  #inFlightBytes = 0;

  constructor(id: NodeId, nextIndex: LogIndex, session?: number) {
    this.id = id;
    this.nextIndex = nextIndex;
    this.session = session;
  }

  /** Exposes the private fields for writing or reading a checkpoint. */
  visitFields(visit: FieldVisitor): void {
    this.#inFlight = visit(this.#inFlight);
    this.#inFlightBytes = visit(this.#inFlightBytes);
  }

  get inFlight(): number {
    return this.#inFlight.length;
  }

  get inFlightBytes(): number {
    return this.#inFlightBytes;
  }

  /** Whether another append may be sent now. If none is in flight, one may always be sent, however large. */
  ready(appendsInFlightMax: number, bytesInFlightMax: number): boolean {
    switch (this.state) {
      case 'probe':
        return !this.probeSent;
      case 'replicate':
        return this.#inFlight.length < appendsInFlightMax && this.#inFlightBytes < bytesInFlightMax;
      case 'snapshot':
        return false;
    }
  }

  /** Records that an append with entries up to `last` was sent. */
  sent(last: LogIndex, bytes: number): void {
    if (this.state === 'probe') {
      this.probeSent = true;
      this.probeBytes = bytes;
      return;
    }
    invariant(
      last >= this.nextIndex,
      'an append in state replicate must contain only entries that were not sent before',
    );
    this.nextIndex = last + 1;
    this.#inFlight.push(last, bytes);
    this.#inFlightBytes += bytes;
  }

  /** Records that the follower's log matches up to `index`. Returns whether the match index advanced. */
  accepted(index: LogIndex): boolean {
    while (this.#inFlight.length > 0 && this.#inFlight.first(0) <= index) {
      this.#inFlightBytes -= this.#inFlight.second(0);
      this.#inFlight.shift();
    }
    if (this.nextIndex <= index) this.nextIndex = index + 1;
    if (index <= this.matchIndex) return false;
    this.matchIndex = index;
    return true;
  }

  probeFrom(nextIndex: LogIndex): void {
    this.state = 'probe';
    this.nextIndex = Math.max(nextIndex, this.matchIndex + 1);
    this.probeSent = false;
    this.#forgetInFlight();
  }

  replicate(): void {
    this.state = 'replicate';
    this.nextIndex = this.matchIndex + 1;
    this.probeSent = false;
    this.#forgetInFlight();
  }

  awaitSnapshot(index: LogIndex): void {
    this.state = 'snapshot';
    this.catchUpIndex = index;
    this.nextIndex = index + 1;
    this.probeSent = false;
    this.#forgetInFlight();
  }

  #forgetInFlight(): void {
    this.probeBytes = 0;
    this.#inFlight.clear();
    this.#inFlightBytes = 0;
  }
}

/** The followers of a leader, in the order in which they were added. */
export class Followers {
  readonly #byId = new Map<NodeId, Progress>();
  /** The same followers as an array, because iterating over a map allocates an array for each entry. */
  #all: Progress[] = [];

  /** Exposes the private fields for writing or reading a checkpoint. */
  visitFields(visit: FieldVisitor): void {
    this.#all = visit(this.#all);
    for (const progress of this.#all) this.#byId.set(progress.id, progress);
  }

  get size(): number {
    return this.#all.length;
  }

  get all(): readonly Progress[] {
    return this.#all;
  }

  entries(): readonly (readonly [NodeId, Progress])[] {
    return this.#all.map((progress) => [progress.id, progress]);
  }

  get(id: NodeId): Progress | undefined {
    return this.#byId.get(id);
  }

  has(id: NodeId): boolean {
    return this.#byId.has(id);
  }

  /** Adds a follower. */
  add(progress: Progress): void {
    invariant(!this.#byId.has(progress.id), 'a follower must be added only once');
    this.#byId.set(progress.id, progress);
    this.#all.push(progress);
  }

  /** Removes all followers for which `stays` returns false. */
  keep(stays: (id: NodeId) => boolean): void {
    this.#all = this.#all.filter(({ id }) => stays(id));
    for (const id of [...this.#byId.keys()]) if (!stays(id)) this.#byId.delete(id);
  }

  /** Removes all followers. */
  clear(): void {
    this.#byId.clear();
    this.#all = [];
  }
}
