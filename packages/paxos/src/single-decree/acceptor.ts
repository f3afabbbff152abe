/**
 * The acceptor (Paxos Made Simple §2.2): promises a ballot, or votes in it, unless it has promised a higher one. Its
 * two variables are the only state that Paxos must keep durable (§2.5).
 */
import type { Term } from '@synod/core';
import type { SingleDecreeVote } from './messages.js';

/** The acceptor of a single-decree Paxos node. Its state must be durable before an answer is sent. */
export class Acceptor {
  /** Highest ballot promised; 0 for none. It never decreases. */
  promised: Term;
  /** The last vote. */
  vote: SingleDecreeVote | undefined;

  /** Creates an acceptor, either new or with recovered state. */
  constructor(promised: Term = 0, vote?: SingleDecreeVote) {
    this.promised = promised;
    this.vote = vote;
  }

  clone(): Acceptor {
    return new Acceptor(this.promised, this.vote);
  }

  /** Handles phase 1. Returns whether the ballot is promised. A repeated request is granted again. */
  prepare(ballot: Term): boolean {
    if (ballot < this.promised) return false;
    this.promised = ballot;
    return true;
  }

  /**
   * Handles phase 2. Returns whether the vote is granted. A ballot has only one value, so a repeated request changes
   * nothing.
   */
  accept(ballot: Term, value: Uint8Array): boolean {
    if (ballot < this.promised) return false;
    this.promised = ballot;
    if (this.vote?.ballot !== ballot) this.vote = { ballot, value };
    return true;
  }
}
