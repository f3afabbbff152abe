/** The messages of single-decree Paxos (Paxos Made Simple §2.2, §2.3). */
import type { EngineMessage, Term } from '@synod/core';

/** An acceptor's vote for the value of a ballot. */
export interface SingleDecreeVote {
  /** Ballot of the vote. */
  readonly ballot: Term;
  /** The value voted for. */
  readonly value: Uint8Array;
}

/** Phase 1a: asks an acceptor to promise not to vote in any lower ballot, and to report its last vote. */
export interface SingleDecreePrepare extends EngineMessage {
  readonly type: 'prepare';
  /** The proposer's ballot. */
  readonly ballot: Term;
}

/** Phase 1b: the promise, with the acceptor's last vote. */
export interface SingleDecreePromise extends EngineMessage {
  readonly type: 'promise';
  /** The promised ballot. */
  readonly ballot: Term;
  /** The acceptor's last vote, in a lower ballot. */
  readonly vote: SingleDecreeVote | undefined;
}

/** Phase 2a: asks an acceptor to vote for a value. */
export interface SingleDecreeAccept extends EngineMessage {
  readonly type: 'accept';
  /** The proposer's ballot. */
  readonly ballot: Term;
  /** The value of the ballot. A ballot has only one. */
  readonly value: Uint8Array;
}

/** Phase 2b: the vote. */
export interface SingleDecreeAccepted extends EngineMessage {
  readonly type: 'accepted';
  /** Ballot of the vote. It also identifies the value, because a ballot has only one. */
  readonly ballot: Term;
}

/** Refuses a request of either phase, because a higher ballot was promised. */
export interface SingleDecreeRefused extends EngineMessage {
  readonly type: 'refused';
  /** The refused ballot. */
  readonly ballot: Term;
  /** The higher ballot that the acceptor has promised. The proposer needs a ballot above it. */
  readonly promised: Term;
}

/** Announces the chosen value. The value never changes, so any node may send this message. */
export interface SingleDecreeDecided extends EngineMessage {
  readonly type: 'decided';
  /** The chosen value. */
  readonly value: Uint8Array;
}

/** Every message of single-decree Paxos. */
export type SingleDecreeMessage =
  | SingleDecreePrepare
  | SingleDecreePromise
  | SingleDecreeAccept
  | SingleDecreeAccepted
  | SingleDecreeRefused
  | SingleDecreeDecided;
