/**
 * The proposer (Paxos Made Simple §2.2). Once a phase-1 quorum has promised its ballot, the proposer may propose one
 * value in that ballot: the value of the highest vote that was reported, or its own value if there was no vote.
 */
import type { FingerprintBuilder, NodeId, Random, Term } from '@synod/core';
import type { QuorumSystem } from '../quorum-system.js';
import type { SingleDecreeVote } from './messages.js';

/**
 * Phase of a proposer.
 *
 * - `idle`: there is nothing to do.
 * - `prepare`: phase 1, collects promises.
 * - `accept`: phase 2, collects votes.
 * - `waiting`: backs off before a retry, after being preempted by a higher ballot.
 */
export type ProposerPhase = 'idle' | 'prepare' | 'accept' | 'waiting';

/**
 * Result of handling a promise: `open` until a quorum has promised. After that it is the vote to request in phase 2, or
 * `nothing` if no vote was reported and the proposer has no value.
 */
export type PhaseOneResult = 'open' | 'nothing' | SingleDecreeVote;

/** What to do after a tick. */
export type TickResult = 'nothing' | 'resend' | 'retry';

/** The proposer of a single-decree Paxos node. */
export class Proposer {
  phase: ProposerPhase = 'idle';
  /** The current ballot, or the last one. */
  ballot: Term = 0;
  /** This node's own value; `undefined` if it only wants to learn. */
  value: Uint8Array | undefined;
  /** The value proposed in the current ballot. */
  proposed: Uint8Array | undefined;
  /**
   * Whether the application asked for the chosen value (the input `learn`) while phase 1 was running. The promises may
   * be older than that request, and so may miss a value that was chosen in between. The node therefore repeats phase 1
   * before it reports that nothing is chosen.
   */
  learnsAgain = false;
  #promises = new Map<NodeId, SingleDecreeVote | undefined>();
  #refusals = new Set<NodeId>();
  #preemptions = 0;
  /** Ticks until unanswered requests are repeated, or until the backoff ends. */
  #ticksLeft = 0;
  readonly #timing: ProposerTiming;
  readonly #random: Random;

  constructor(timing: ProposerTiming, random: Random) {
    this.#timing = timing;
    this.#random = random;
  }

  clone(): Proposer {
    const copy = new Proposer(this.#timing, this.#random.clone());
    copy.phase = this.phase;
    copy.ballot = this.ballot;
    copy.value = this.value;
    copy.proposed = this.proposed;
    copy.learnsAgain = this.learnsAgain;
    copy.#promises = new Map(this.#promises);
    copy.#refusals = new Set(this.#refusals);
    copy.#preemptions = this.#preemptions;
    copy.#ticksLeft = this.#ticksLeft;
    return copy;
  }

  addTo(digest: FingerprintBuilder, isTimed: boolean): void {
    digest
      .text(this.phase)
      .number(this.ballot)
      .plain(this.value)
      .plain(this.proposed)
      .boolean(this.learnsAgain);
    const promises = [...this.#promises].sort(([left], [right]) => (left < right ? -1 : 1));
    digest.plain(promises).plain([...this.#refusals].sort());
    if (!isTimed) return;
    digest.number(this.#preemptions).number(this.#ticksLeft).plain(this.#random.state());
  }

  /** Starts phase 1 of a ballot that this proposer has never used before. */
  begin(ballot: Term): void {
    this.phase = 'prepare';
    this.ballot = ballot;
    this.proposed = undefined;
    this.learnsAgain = false;
    this.#promises.clear();
    this.#refusals.clear();
    this.#ticksLeft = this.#timing.resendTicks;
  }

  /** Returns to the idle phase. */
  end(): void {
    this.phase = 'idle';
  }

  /** Whether a node has promised the current ballot. */
  hasPromise(id: NodeId): boolean {
    return this.#promises.has(id);
  }

  /** Handles a promise. Promises of other ballots are ignored. */
  promised(
    from: NodeId,
    ballot: Term,
    vote: SingleDecreeVote | undefined,
    quorums: QuorumSystem,
  ): PhaseOneResult {
    if (this.phase !== 'prepare' || ballot !== this.ballot) return 'open';
    this.#promises.set(from, vote);
    if (!quorums.isPhase1Quorum(this.#promises)) return 'open';
    const value = this.#highestVote()?.value ?? this.value;
    if (value === undefined) return 'nothing';
    this.phase = 'accept';
    this.proposed = value;
    this.#refusals.clear();
    this.#ticksLeft = this.#timing.resendTicks;
    return { ballot, value };
  }

  #highestVote(): SingleDecreeVote | undefined {
    let highest: SingleDecreeVote | undefined;
    for (const vote of this.#promises.values()) {
      if (vote !== undefined && vote.ballot > (highest?.ballot ?? 0)) highest = vote;
    }
    return highest;
  }

  /** Handles a refusal. Backs off once no quorum can accept the ballot any more. */
  refused(from: NodeId, ballot: Term, quorums: QuorumSystem, votes: ReadonlySet<NodeId>): void {
    if (ballot !== this.ballot || (this.phase !== 'prepare' && this.phase !== 'accept')) return;
    this.#refusals.add(from);
    const answerOf = (granted: { has(id: NodeId): boolean }) => (id: NodeId) => {
      if (granted.has(id)) return true;
      return this.#refusals.has(id) ? false : undefined;
    };
    const result =
      this.phase === 'prepare' ? quorums.phase1(answerOf(this.#promises)) : quorums.phase2(answerOf(votes));
    if (result === 'lost') this.#backOff();
  }

  /**
   * Handles one tick: requests a retransmission, or backs off if the ballot was refused. Once the backoff has expired,
   * the node must retry with a higher ballot.
   */
  tick(): TickResult {
    if (this.phase === 'idle') return 'nothing';
    if (--this.#ticksLeft > 0) return 'nothing';
    if (this.phase === 'waiting') return 'retry';
    if (this.#refusals.size > 0) {
      this.#backOff();
      return 'nothing';
    }
    this.#ticksLeft = this.#timing.resendTicks;
    return 'resend';
  }

  /** Two proposers could preempt each other forever. A random backoff whose limit doubles each time prevents this. */
  #backOff(): void {
    const { backOffTicks, backOffTicksMax } = this.#timing;
    const longest = Math.min(backOffTicks * 2 ** Math.min(this.#preemptions, 30), backOffTicksMax);
    this.phase = 'waiting';
    this.#preemptions++;
    this.#ticksLeft = this.#random.integer(1, longest + 1);
  }
}

/** Retransmission interval and backoff limits, in ticks. */
interface ProposerTiming {
  readonly resendTicks: number;
  readonly backOffTicks: number;
  readonly backOffTicksMax: number;
}
