/**
 * Binary encoding of single-decree Paxos messages and of the durable record of a node. Each message begins with its type number.
 * Sender and receiver are known from the connection. A record consists of format version, promised ballot, last vote
 * and decision.
 */
import { ByteReader, type Bytes, ByteWriter, DecodeError, type MessageCodec, type Term } from '@synod/core';
import { parseObject } from '@synod/core/toolkit';
import {
  checkReader,
  checkWriter,
  createMessageFormat,
  type FieldFormat,
  field,
  wire,
} from '@synod/engine-parts';
import { isBallot } from '../ballot.js';
import { readSavedRule, type SavedRule, writeSavedRule } from '../saved-rule.js';
import type { SingleDecreeMessage, SingleDecreeVote } from './messages.js';

/** Wire numbers of the message types. Never reused. */
const typeNumbers = {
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
};

/** The fields of each message. */
export const messageFormat = createMessageFormat<SingleDecreeMessage>(
  { protocol: 'single-decree Paxos', codec: 'singleDecreeMessageCodec' },
  typeNumbers,
  {
    prepare: { ballot },
    promise: { ballot, vote: { check: checkVote, write: writeVote, read: readVote } },
    accept: { ballot, value },
    accepted: { ballot },
    refused: { ballot, promised: ballot },
    decided: { value },
  },
);

/**
 * Encodes and decodes single-decree Paxos messages. Decoded values are views into the source buffer, so decoding never allocates more
 * than the message contains.
 *
 * @example
 * ```ts
 * import { ByteReader, ByteWriter } from '@synod/core';
 * import { type SingleDecreeMessage, singleDecreeMessageCodec } from '@synod/paxos';
 *
 * declare const sent: SingleDecreeMessage;
 *
 * const writer = new ByteWriter();
 * singleDecreeMessageCodec.encode(sent, writer); // a message from the effect `send`
 * const message = singleDecreeMessageCodec.decode(new ByteReader(writer.take()), sent.from, sent.to);
 * ```
 */
export const singleDecreeMessageCodec: Pick<MessageCodec<SingleDecreeMessage>, 'encode' | 'decode'> = {
  encode(message, writer) {
    checkWriter(writer);
    writer.u8(typeNumbers[message.type]);
    messageFormat.write(message, writer);
  },
  decode(reader, from, to) {
    checkReader(reader);
    return messageFormat.read(reader.u8(), reader, from, to);
  },
};

function checkVote(vote: SingleDecreeVote | undefined): void {
  if (vote === undefined) return;
  field.integer(parseObject(vote, 'vote').ballot, 'vote.ballot');
  field.bytes(vote.value, 'vote.value');
}

/** Writes a vote or its absence. */
function writeVote(writer: ByteWriter, vote: SingleDecreeVote | undefined): void {
  writer.varint(vote?.ballot ?? 0);
  if (vote !== undefined) writer.bytes(vote.value);
}

/** Reads a vote written by {@link writeVote}. */
function readVote(reader: ByteReader): SingleDecreeVote | undefined {
  const ballot = reader.varint();
  if (ballot === 0) return undefined;
  return { ballot: checkedBallot(ballot), value: reader.bytes() };
}

function checkedBallot(number: number): Term {
  if (!isBallot(number)) throw new DecodeError(`${number} is not a ballot`);
  return number;
}

/** The durable record of a single-decree Paxos node. */
export interface SingleDecreeRecord extends SavedRule {
  /** Highest ballot promised, including this node's own ballots; 0 for none. */
  readonly promised: Term;
  /** The last vote. */
  readonly vote: SingleDecreeVote | undefined;
  /** The chosen value, if this node knows it. */
  readonly decided: Uint8Array | undefined;
}

const formatVersion = 1;

/** Encodes a record. */
export function encodeSingleDecreeRecord(record: SingleDecreeRecord): Bytes {
  const { promised, vote, decided } = record;
  const writer = new ByteWriter(64);
  writer.u8(formatVersion);
  writer.varint(promised);
  writeVote(writer, vote);
  writer.boolean(decided !== undefined);
  if (decided !== undefined) writer.bytes(decided);
  writeSavedRule(writer, record);
  return writer.copy();
}

/**
 * Decodes the durable record of a single-decree Paxos node.
 *
 * @param bytes - The record of a {@link SingleDecreeSave}.
 * @returns The decoded record. Its byte arrays are views into `bytes`.
 * @throws DecodeError when the bytes are not a record of a known version.
 */
export function decodeSingleDecreeRecord(bytes: Uint8Array): SingleDecreeRecord {
  const reader = new ByteReader(bytes);
  const version = reader.u8();
  if (version !== formatVersion) {
    throw new DecodeError(
      `single-decree Paxos record has format version ${version}: this release reads version ${formatVersion}`,
    );
  }
  const promised = reader.varint();
  const vote = readVote(reader);
  const decided = reader.boolean() ? reader.bytes() : undefined;
  const rule = readSavedRule(reader);
  reader.end();
  return { promised, vote, decided, ...rule };
}
