/** The acceptor of one register and the encoding of its state. */
import { ByteReader, ByteWriter, DecodeError, type Term } from '@synod/core';
import { readRegisterVote, writeRegisterVote } from './codec.js';
import type { RegisterVote } from './messages.js';

const formatVersion = 1;

/** The acceptor of one register. Its state must be durable before an answer is sent. */
export class RegisterAcceptor {
  /** Highest ballot promised; 0 for none. It never decreases. */
  promised: Term = 0;
  /** The last vote. */
  vote: RegisterVote | undefined;

  /** Handles phase 1. Returns whether the ballot is promised. */
  prepare(ballot: Term): boolean {
    if (ballot < this.promised) return false;
    this.promised = ballot;
    return true;
  }

  /**
   * Handles phase 2, together with phase 1 of the next ballot. Returns whether the vote is granted. If the request that
   * led to the last vote is repeated, it is granted again, even though the acceptor has since promised the next ballot.
   */
  accept(ballot: Term, value: Uint8Array | undefined, next: Term): boolean {
    if (this.vote?.ballot === ballot) return true;
    if (ballot < this.promised) return false;
    this.vote = { ballot, value };
    this.promised = Math.max(ballot, next);
    return true;
  }

  encode(): Uint8Array {
    const writer = new ByteWriter(64);
    writer.u8(formatVersion);
    writer.varint(this.promised);
    writeRegisterVote(writer, this.vote);
    return writer.copy();
  }

  /** @throws DecodeError when the bytes are not a register state of a known version. */
  static decode(state: Uint8Array): RegisterAcceptor {
    const reader = new ByteReader(state);
    const version = reader.u8();
    if (version !== formatVersion) {
      throw new DecodeError(
        `register state has format version ${version}: this release reads version ${formatVersion}`,
      );
    }
    const acceptor = new RegisterAcceptor();
    acceptor.promised = reader.varint();
    acceptor.vote = readRegisterVote(reader);
    reader.end();
    return acceptor;
  }
}
