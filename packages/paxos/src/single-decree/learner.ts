/**
 * The learner (Paxos Made Simple §2.3): a value is chosen when a phase-2 quorum has voted for it in the same ballot.
 * Votes of different ballots are never added up, even if they are for the same value.
 */
import type { FingerprintBuilder, NodeId, Term } from '@synod/core';
import type { QuorumSystem } from '../quorum-system.js';
import type { SingleDecreeVote } from './messages.js';

/**
 * Counts the votes in a ballot that this node's own proposer started. Acceptors send these votes only to this node,
 * which then announces the chosen value (the paper's "distinguished learner").
 */
export class Learner {
  #counted: SingleDecreeVote | undefined;
  #votes = new Set<NodeId>();

  clone(): Learner {
    const copy = new Learner();
    copy.#counted = this.#counted;
    copy.#votes = new Set(this.#votes);
    return copy;
  }

  addTo(digest: FingerprintBuilder): void {
    digest.plain(this.#counted).plain([...this.#votes].sort());
  }

  /** Starts to count votes for a ballot and its value. */
  count(counted: SingleDecreeVote): void {
    this.#counted = counted;
    this.#votes.clear();
  }

  /** The nodes that have voted in the counted ballot. */
  get votes(): ReadonlySet<NodeId> {
    return this.#votes;
  }

  /** Counts a vote. Returns the value if this vote makes it chosen. */
  voted(from: NodeId, ballot: Term, quorums: QuorumSystem): Uint8Array | undefined {
    if (ballot !== this.#counted?.ballot) return undefined;
    this.#votes.add(from);
    return quorums.isPhase2Quorum(this.#votes) ? this.#counted.value : undefined;
  }
}
