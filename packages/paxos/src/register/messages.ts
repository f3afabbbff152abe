/**
 * The messages of registers (Rystsov, CASPaxos, 2018, §2.2). They are the single-decree Synod messages with an added
 * key.
 */
import type { EngineMessage, Term } from '@synod/core';

/** An acceptor's vote: the state of a register in one ballot. */
export interface RegisterVote {
  /** Ballot of the vote. */
  readonly ballot: Term;
  /** The register's value; `undefined` if it is empty. Not copied, so it must not be modified. */
  readonly value: Uint8Array | undefined;
}

/** Phase 1a: requests a promise. */
export interface RegisterPrepare extends EngineMessage {
  readonly type: 'prepare';
  /** Key of the register. */
  readonly key: string;
  /** The proposer's ballot. */
  readonly ballot: Term;
}

/** Phase 1b: the promise, with the acceptor's last vote. */
export interface RegisterPromise extends EngineMessage {
  readonly type: 'promise';
  /** Key of the register. */
  readonly key: string;
  /** The promised ballot. */
  readonly ballot: Term;
  /** The acceptor's last vote, in a lower ballot. */
  readonly vote: RegisterVote | undefined;
}

/** Phase 2a, combined with phase 1a of the same proposer's next ballot (CASPaxos §2.2.1). */
export interface RegisterAccept extends EngineMessage {
  readonly type: 'accept';
  /** Key of the register. */
  readonly key: string;
  /** The proposer's ballot. */
  readonly ballot: Term;
  /** The register's new value; `undefined` clears it. */
  readonly value: Uint8Array | undefined;
  /** The ballot to promise together with the vote. */
  readonly next: Term;
}

/** Phase 2b: the vote, which is also a promise of the next ballot. */
export interface RegisterAccepted extends EngineMessage {
  readonly type: 'accepted';
  /** Key of the register. */
  readonly key: string;
  /** Ballot of the vote. */
  readonly ballot: Term;
}

/** Refuses a request of either phase, because a higher ballot was promised. */
export interface RegisterRefused extends EngineMessage {
  readonly type: 'refused';
  /** Key of the register. */
  readonly key: string;
  /** The refused ballot. */
  readonly ballot: Term;
  /** The higher ballot that the acceptor has promised. */
  readonly promised: Term;
}

/** Every message of registers. */
export type RegisterMessage =
  | RegisterPrepare
  | RegisterPromise
  | RegisterAccept
  | RegisterAccepted
  | RegisterRefused;
