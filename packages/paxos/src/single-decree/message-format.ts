/** The types of single-decree Paxos messages, and the encoding of their fields. */
import { type ByteReader, type ByteWriter, DecodeError, type Term } from '@synod/core';
import { parseObject } from '@synod/core/toolkit';
import { createMessageFormat, type FieldFormat, field, wire } from '@synod/engine-parts';
import { isBallot } from '../ballot.js';
import type { SingleDecreeMessage, SingleDecreeVote } from './messages.js';

/** Wire numbers of the message types. Never reused. */
export const typeNumbers = {
  prepare: 1,
  promise: 2,
  accept: 3,
  accepted: 4,
  refused: 5,
  decided: 6,
} as const satisfies Record<SingleDecreeMessage['type'], number>;

const ballot: FieldFormat<Term> = { ...wire.integer, read: (reader) => checkedBallot(reader.varint()) };
const value: FieldFormat<Uint8Array> = {
  check: field.bytes,
  write: (writer, bytes) => writer.bytes(bytes),
  read: (reader) => reader.bytes(),
  copy: (bytes) => new Uint8Array(bytes),
};

/** The fields of each message. */
export const messageFormat = createMessageFormat<SingleDecreeMessage>(
  { protocol: 'single-decree Paxos', codec: 'singleDecreeMessageCodec' },
  typeNumbers,
  {
    prepare: { ballot },
    promise: { ballot, vote: { check: checkVote, write: writeVote, read: readVote, copy: copyVote } },
    accept: { ballot, value },
    accepted: { ballot },
    refused: { ballot, promised: ballot },
    decided: { value },
  },
);

function checkVote(vote: SingleDecreeVote | undefined): void {
  if (vote === undefined) return;
  field.integer(parseObject(vote, 'vote').ballot, 'vote.ballot');
  field.bytes(vote.value, 'vote.value');
}

/** Writes a vote or its absence. */
export function writeVote(writer: ByteWriter, vote: SingleDecreeVote | undefined): void {
  writer.varint(vote?.ballot ?? 0);
  if (vote !== undefined) writer.bytes(vote.value);
}

/** Reads a vote written by {@link writeVote}. */
export function readVote(reader: ByteReader): SingleDecreeVote | undefined {
  const ballot = reader.varint();
  if (ballot === 0) return undefined;
  return { ballot: checkedBallot(ballot), value: reader.bytes() };
}

function copyVote(vote: SingleDecreeVote | undefined): SingleDecreeVote | undefined {
  return vote && { ballot: vote.ballot, value: new Uint8Array(vote.value) };
}

function checkedBallot(number: number): Term {
  if (!isBallot(number)) throw new DecodeError(`${number} is not a ballot`);
  return number;
}
