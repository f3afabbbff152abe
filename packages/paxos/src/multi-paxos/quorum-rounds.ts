/** Quorum reads of one node: waiting reads, and rounds of requests in progress. */
import type { LogIndex, NodeId, ReadContext } from '@synod/core';
import { positionOfRequest } from '@synod/engine-parts';

/** Reads that share one round of requests to the voters. */
export interface QuorumRound {
  readonly request: number;
  readonly contexts: readonly ReadContext[];
  /** For each voter that answered: the last slot in which it has voted. */
  readonly answers: Map<NodeId, LogIndex>;
  /** Slot of the membership entry whose voters were asked. */
  readonly membershipIndex: LogIndex;
  /**
   * Slot up to which everything must be decided before the reads are answered; `undefined` until a phase-1 quorum has
   * answered.
   */
  through: LogIndex | undefined;
  ticks: number;
}

/** All quorum reads of one node. Adding or answering one does not visit the others. */
export class QuorumReads {
  /** Reads for which no request was sent yet. */
  waiting: ReadContext[] = [];
  /** In the order of their requests. All have asked the same membership. Only the methods below may change it. */
  rounds: QuorumRound[] = [];
  requests = 0;
  /** Number of reads in `rounds`. */
  #roundReads = 0;
  /** The rounds that have a `through`, in its order. */
  #answered: QuorumRound[] = [];

  /** Derives the private fields after a checkpoint was read. They are not part of a checkpoint. */
  visitFields(): void {
    this.#keep(this.rounds);
  }

  /** Number of pending reads. */
  get pending(): number {
    return this.waiting.length + this.#roundReads;
  }

  /** Moves the waiting reads into a new round. */
  startRound(membershipIndex: LogIndex): QuorumRound {
    const round: QuorumRound = {
      request: ++this.requests,
      contexts: this.waiting,
      answers: new Map(),
      membershipIndex,
      through: undefined,
      ticks: 0,
    };
    this.waiting = [];
    this.rounds.push(round);
    this.#roundReads += round.contexts.length;
    return round;
  }

  /** Returns the round of a request, if it is pending. */
  roundOf(request: number): QuorumRound | undefined {
    return this.rounds[positionOfRequest(this.rounds, request)];
  }

  /** Records that a quorum has answered a round, which now waits until all slots up to `through` are decided. */
  answered(round: QuorumRound, through: LogIndex): void {
    round.through = through;
    this.#answered.splice(this.#answered.findLastIndex((other) => throughOf(other) <= through) + 1, 0, round);
  }

  /** Removes and returns the rounds whose slots are all decided, in the order of their requests. */
  takeDecided(commitIndex: LogIndex): readonly QuorumRound[] {
    const count = this.#answered.findIndex((round) => throughOf(round) > commitIndex);
    const decided = this.#answered.splice(0, count < 0 ? this.#answered.length : count);
    for (const { request, contexts } of decided) {
      this.rounds.splice(positionOfRequest(this.rounds, request), 1);
      this.#roundReads -= contexts.length;
    }
    return decided.sort((one, other) => one.request - other.request);
  }

  /** Moves the reads of all rounds back to the waiting list. */
  restart(): void {
    this.waiting = this.waiting.concat(this.rounds.flatMap(({ contexts }) => contexts));
    this.#keep([]);
  }

  /** Counts one tick, and removes and returns the reads that have waited longer than `ticks`. */
  expire(ticks: number): readonly ReadContext[] {
    const expired = this.rounds.flatMap((round) => (++round.ticks > ticks ? round.contexts : []));
    if (expired.length > 0) this.#keep(this.rounds.filter((round) => round.ticks <= ticks));
    return expired;
  }

  #keep(rounds: QuorumRound[]): void {
    this.rounds = rounds;
    this.#roundReads = rounds.reduce((sum, { contexts }) => sum + contexts.length, 0);
    this.#answered = rounds
      .filter(({ through }) => through !== undefined)
      .sort((one, other) => throughOf(one) - throughOf(other));
  }
}

/** Returns the slot that a round waits for. No slot is enough for a round that lacks a quorum. */
export function throughOf({ through }: QuorumRound): LogIndex {
  return through ?? Number.POSITIVE_INFINITY;
}
