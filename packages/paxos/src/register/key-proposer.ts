/**
 * The proposer of one register (CASPaxos §2.2). Phase 1 reads the register's value, the change function computes the
 * next value, and phase 2 gets it accepted. Each vote also promises the proposer's next ballot, so that the next change
 * of this register by the same node can skip phase 1 (§2.2.1).
 *
 * A change must take effect at most once, even if its proposer is preempted during phase 2 and has to retry. The
 * proposer determines the outcome from the highest vote reported in its next phase 1. If that vote belongs to one of
 * the proposer's own attempts, the change took effect. If there is none, or it is older than the first attempt, the
 * change did not take effect. If it is newer and belongs to another proposer, the outcome is unknown.
 */
import type { NodeId, Random, Term } from '@synod/core';
import { ProposerClock, type ProposerTiming } from '../proposer-clock.js';
import type { QuorumSystem } from '../quorum-system.js';
import type { RegisterChange } from './changes.js';
import type { ChangeId, RegisterAnswer } from './effects.js';
import type { RegisterVote } from './messages.js';

/** A change that is queued or in progress. */
export interface PendingChange {
  readonly id: ChangeId;
  readonly change: RegisterChange;
}

/** A ballot whose phase 1 is complete. */
export interface PreparedBallot {
  readonly ballot: Term;
  /** The highest vote that was reported: the current value of the register. */
  readonly vote: RegisterVote | undefined;
}

/** Limits of one round of changes. */
export interface ChangeLimits {
  readonly batchMax: number;
  readonly valueBytesMax: number;
}

/** What to do after a tick. */
export type KeyTickResult = 'nothing' | 'resend' | 'retry';

/** The proposer of one register. */
export class KeyProposer {
  phase: 'idle' | 'prepare' | 'accept' | 'waiting' = 'idle';
  /** The current ballot, or the last one. */
  ballot: Term = 0;
  /** The next ballot, which acceptors promise together with their votes in the current one. */
  next: Term = 0;
  /** The value proposed in the current ballot. */
  value: Uint8Array | undefined;
  readonly key: string;
  #queue: PendingChange[] = [];
  /** Changes in progress. */
  #batch: readonly PendingChange[] = [];
  /** Maps each ballot that reached phase 2 to the answers that the callers get if that ballot's value is chosen. */
  readonly #attempts = new Map<Term, readonly RegisterAnswer[]>();
  readonly #promises = new Map<NodeId, RegisterVote | undefined>();
  readonly #votes = new Set<NodeId>();
  readonly #refusals = new Set<NodeId>();
  #held: PreparedBallot | undefined;
  readonly #clock: ProposerClock;

  constructor(key: string, timing: ProposerTiming) {
    this.key = key;
    this.#clock = new ProposerClock(timing);
  }

  /** Number of changes that are queued or in progress. */
  get pending(): number {
    return this.#queue.length + this.#batch.length;
  }

  /** Whether the next round can skip phase 1. */
  get hasPromise(): boolean {
    return this.#held !== undefined;
  }

  add(change: PendingChange): void {
    this.#queue.push(change);
  }

  /** Removes and returns the ballot that was promised together with the last votes. */
  takeHeld(): PreparedBallot | undefined {
    const held = this.#held;
    this.#held = undefined;
    return held;
  }

  /** Discards the prepared ballot if this node has promised a higher one to another proposer. */
  preemptedBy(ballot: Term): void {
    if (this.#held !== undefined && this.#held.ballot < ballot) this.#held = undefined;
  }

  /** Starts phase 1 of a ballot that was never used before. */
  begin(ballot: Term): void {
    this.phase = 'prepare';
    this.ballot = ballot;
    this.#held = undefined;
    this.#promises.clear();
    this.#refusals.clear();
    this.#clock.waitForAnswers();
  }

  /** Whether a node has already answered the current request. */
  hasAnswer(id: NodeId): boolean {
    return this.phase === 'prepare' ? this.#promises.has(id) : this.#votes.has(id);
  }

  /** Handles a promise. Returns the ballot when a quorum has promised it. */
  promised(
    from: NodeId,
    ballot: Term,
    vote: RegisterVote | undefined,
    quorums: QuorumSystem,
  ): PreparedBallot | undefined {
    if (this.phase !== 'prepare' || ballot !== this.ballot) return undefined;
    this.#promises.set(from, vote);
    if (!quorums.isPhase1Quorum(this.#promises)) return undefined;
    let highest: RegisterVote | undefined;
    for (const reported of this.#promises.values()) {
      if (reported !== undefined && reported.ballot > (highest?.ballot ?? 0)) highest = reported;
    }
    return { ballot, vote: highest };
  }

  /**
   * Starts phase 2: computes the next value from the value found in phase 1.
   *
   * @returns Whether there is a value to vote for. This is `false` if all changes failed.
   */
  propose(prepared: PreparedBallot, next: Term, limits: ChangeLimits, answers: RegisterAnswer[]): boolean {
    const found = prepared.vote;
    const survived = found === undefined ? undefined : this.#attempts.get(found.ballot);
    if (survived !== undefined) this.#enter(prepared.ballot, next, found?.value, survived);
    else {
      this.#dropUnknown(found?.ballot ?? 0, answers);
      if (this.#batch.length === 0) this.#batch = this.#queue.splice(0, limits.batchMax);
      this.#apply(prepared, next, limits, answers);
    }
    return this.phase === 'accept';
  }

  /**
   * Reports an unknown outcome for the changes in progress if another proposer's value was accepted after their first
   * attempt. That value may or may not include the changes.
   */
  #dropUnknown(found: Term, answers: RegisterAnswer[]): void {
    const [first] = this.#attempts.keys();
    if (first === undefined || found < first) return;
    const reason =
      'another proposer has changed the register in the meantime: read the register to find out whether this change took effect';
    for (const { id } of this.#batch) {
      answers.push({ type: 'refused', id, code: 'OUTCOME_UNKNOWN', effect: 'unknown', reason });
    }
    this.#batch = [];
    this.#attempts.clear();
  }

  #apply(
    { ballot, vote }: PreparedBallot,
    next: Term,
    limits: ChangeLimits,
    answers: RegisterAnswer[],
  ): void {
    let value = vote?.value;
    const done: RegisterAnswer[] = [];
    const kept: PendingChange[] = [];
    for (const pending of this.#batch) {
      const answer = changed(pending, value, limits.valueBytesMax);
      if (answer.type === 'changed') {
        value = answer.after;
        done.push(answer);
        kept.push(pending);
      } else {
        // An acceptor may still have a vote of an earlier attempt, which another proposer could find and complete.
        const effect = this.#attempts.size > 0 ? 'unknown' : 'none';
        answers.push({ ...answer, effect });
      }
    }
    this.#batch = kept;
    if (kept.length > 0) return this.#enter(ballot, next, value, done);
    this.phase = 'idle';
    this.#attempts.clear();
  }

  #enter(ballot: Term, next: Term, value: Uint8Array | undefined, answers: readonly RegisterAnswer[]): void {
    this.phase = 'accept';
    this.ballot = ballot;
    this.next = next;
    this.value = value;
    // Keep only the answers of changes that are still in progress. A change that failed in a later attempt was already
    // answered, and must not be answered again if an earlier attempt turns out to be chosen.
    this.#attempts.set(
      ballot,
      answers.filter((answer) => this.#batch.some(({ id }) => id === answer.id)),
    );
    this.#votes.clear();
    this.#refusals.clear();
    this.#clock.waitForAnswers();
  }

  /**
   * Handles a vote. Returns the answers to the changes when this vote makes the value chosen. Later votes may still
   * complete the promise of the next ballot.
   */
  voted(from: NodeId, ballot: Term, quorums: QuorumSystem): readonly RegisterAnswer[] | undefined {
    if (ballot !== this.ballot || this.phase === 'prepare' || this.phase === 'waiting') return undefined;
    this.#votes.add(from);
    let answers: readonly RegisterAnswer[] | undefined;
    if (this.phase === 'accept') {
      if (!quorums.isPhase2Quorum(this.#votes)) return undefined;
      answers = this.#attempts.get(ballot);
      this.phase = 'idle';
      this.#batch = [];
      this.#attempts.clear();
      this.#clock.succeeded();
    }
    if (this.next > ballot && quorums.isPhase1Quorum(this.#votes)) {
      this.#held = { ballot: this.next, vote: { ballot, value: this.value } };
      this.next = 0;
    }
    return answers;
  }

  /** Handles a refusal. Backs off once no quorum can accept the ballot any more. */
  refused(from: NodeId, ballot: Term, quorums: QuorumSystem, random: Random): void {
    if (ballot !== this.ballot || (this.phase !== 'prepare' && this.phase !== 'accept')) return;
    this.#refusals.add(from);
    const answerOf = (id: NodeId) => (this.hasAnswer(id) ? true : this.#refusals.has(id) ? false : undefined);
    const result = this.phase === 'prepare' ? quorums.phase1(answerOf) : quorums.phase2(answerOf);
    if (result === 'lost') this.#backOff(random);
  }

  /**
   * Handles one tick: repeats unanswered requests, or backs off if the ballot was refused. Once the backoff has
   * expired, the node must retry with a higher ballot.
   */
  tick(random: Random): KeyTickResult {
    if (this.phase === 'idle' || !this.#clock.tick()) return 'nothing';
    if (this.phase === 'waiting') return 'retry';
    if (this.#refusals.size > 0) {
      this.#backOff(random);
      return 'nothing';
    }
    this.#clock.waitForAnswers();
    return 'resend';
  }

  #backOff(random: Random): void {
    this.phase = 'waiting';
    this.#clock.backOff(random);
  }
}

function changed(
  { id, change }: PendingChange,
  before: Uint8Array | undefined,
  valueBytesMax: number,
): RegisterAnswer {
  let after: Uint8Array | undefined;
  try {
    after = change(before);
  } catch (error) {
    const what = error instanceof Error ? error.message : String(error);
    return {
      type: 'refused',
      id,
      code: 'CHANGE_FAILED',
      effect: 'none',
      reason: `the change threw: ${what}`,
    };
  }
  if (after === undefined || after.length <= valueBytesMax) return { type: 'changed', id, before, after };
  const reason = `the value would have ${after.length} bytes: at most ${valueBytesMax} are allowed (valueBytesMax)`;
  return { type: 'refused', id, code: 'TOO_LARGE', effect: 'none', reason };
}
