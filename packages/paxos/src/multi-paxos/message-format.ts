/**
 * The types of Multi-Paxos messages, and the encoding of their fields. The term of an entry is the ballot in which its
 * value was first proposed. In an `accept` message or a vote, the term is encoded as the difference from the ballot of
 * that message or vote. The slot of an entry is encoded as the difference from the slot of the previous entry.
 */
import {
  type ByteReader,
  type ByteWriter,
  DecodeError,
  type Entry,
  type LogIndex,
  type Term,
} from '@synod/core';
import { BatchCopier, entryKinds, parseArray, parseObject } from '@synod/core/toolkit';
import { createMessageFormat, type FieldFormat, field, wire } from '@synod/engine-parts';
import { itemsMax, type MultiPaxosMessage, type Vote } from './messages.js';
import type { SlotRange } from './slot-ranges.js';

/** Wire numbers of the message types. Never reused. */
export const typeNumbers = {
  probe: 1,
  probeAnswer: 2,
  nominate: 3,
  prepare: 4,
  promise: 5,
  nack: 6,
  accept: 7,
  accepted: 8,
  heartbeat: 9,
  heartbeatAnswer: 10,
  installSnapshot: 11,
  learn: 12,
  learned: 13,
  readRequest: 14,
  readAnswer: 15,
  votesRequest: 16,
  votesAnswer: 17,
} as const satisfies Record<MultiPaxosMessage['type'], number>;

const { boolean, integer, optionalInteger, snapshot } = wire;
const votes: FieldFormat<readonly Vote[]> = {
  check: checkVotes,
  write: encodeVotes,
  read: decodeVotes,
  copy: copyVotes,
};
const decisions: FieldFormat<readonly Entry[]> = {
  ...wire.entries,
  write: encodeEntries,
  read: decodeEntries,
};
/** A slot, or 0 for none. */
const next: FieldFormat<LogIndex | undefined> = {
  check: field.optionalInteger,
  write: (writer, slot) => writer.varint(slot ?? 0),
  read: (reader) => reader.varint() || undefined,
};

/** The fields of each message. */
export const messageFormat = createMessageFormat<MultiPaxosMessage>(
  { protocol: 'paxos', codec: 'multiPaxosMessageCodec' },
  typeNumbers,
  {
    probe: { ballot: integer, probe: integer, decided: integer },
    probeAnswer: { ballot: integer, probe: integer, willing: boolean, decided: integer, last: integer },
    nominate: { ballot: integer, transfer: boolean },
    prepare: { ballot: integer, slot: integer, transferBallot: integer },
    promise: { ballot: integer, slot: integer, first: integer, decided: integer, next, votes },
    nack: { ballot: integer, refused: integer },
    accept: { ballot: integer, decided: integer, entries: wire.entries },
    accepted: { ballot: integer, decided: integer, ranges: { check: checkRanges } },
    heartbeat: { ballot: integer, decided: integer, held: integer, round: integer, followsValues: boolean },
    heartbeatAnswer: {
      ballot: integer,
      decided: integer,
      accepted: integer,
      received: integer,
      round: integer,
      followsValues: boolean,
    },
    installSnapshot: { ballot: integer, meta: snapshot },
    learn: { ballot: integer, slot: integer },
    learned: { ballot: integer, decided: integer, entries: decisions },
    readRequest: { ballot: integer, startNumber: integer, request: integer },
    readAnswer: { ballot: integer, startNumber: integer, request: integer, index: optionalInteger },
    votesRequest: { ballot: integer, startNumber: integer, request: integer },
    votesAnswer: { ballot: integer, startNumber: integer, request: integer, last: integer },
  },
  isFrequent,
);

/**
 * Encodes entries. The term of a proposed value is at most the message's ballot, so only the difference is written.
 * Decided values may have any term; for them `ballot` is `undefined` and the full term is written.
 */
export function encodeEntries(writer: ByteWriter, entries: readonly Entry[], ballot?: Term): void {
  writer.varint(entries.length);
  let before = 0;
  for (const entry of entries) {
    writer.varint(entry.index - before);
    writer.varint(ballot === undefined ? entry.term : ballot - entry.term);
    encodeValue(writer, entry);
    before = entry.index;
  }
}

function encodeVotes(writer: ByteWriter, votes: readonly Vote[]): void {
  writer.varint(votes.length);
  let before = 0;
  for (const { entry, ballot } of votes) {
    writer.varint(entry.index - before);
    writer.varint(ballot);
    writer.varint(ballot - entry.term);
    encodeValue(writer, entry);
    before = entry.index;
  }
}

function encodeValue(writer: ByteWriter, { kind, data }: Entry): void {
  writer.u8(entryKinds.indexOf(kind));
  writer.bytes(data);
}

/** Encodes ranges of slots. */
export function encodeRanges(writer: ByteWriter, ranges: readonly SlotRange[]): void {
  writer.varint(ranges.length);
  for (const { from, through } of ranges) {
    writer.varint(from);
    writer.varint(through - from);
  }
}

/** Decodes entries. Their `data` are views into the reader's bytes. */
export function decodeEntries(reader: ByteReader, ballot?: Term): readonly Entry[] {
  const count = reader.count(itemsMax, 'values');
  const entries: Entry[] = [];
  let index = 0;
  for (let position = 0; position < count; position++) {
    index = sum(index, reader.varint());
    const number = reader.varint();
    entries.push(decodeValue(reader, index, ballot === undefined ? number : below(ballot, number)));
  }
  return entries;
}

function decodeVotes(reader: ByteReader): readonly Vote[] {
  const count = reader.count(itemsMax, 'votes');
  const votes: Vote[] = [];
  let index = 0;
  for (let position = 0; position < count; position++) {
    index = sum(index, reader.varint());
    const ballot = reader.varint();
    votes.push({ entry: decodeValue(reader, index, below(ballot, reader.varint())), ballot });
  }
  return votes;
}

function decodeValue(reader: ByteReader, index: LogIndex, term: Term): Entry {
  const kind = entryKinds[reader.u8()];
  if (kind === undefined) throw new DecodeError('unknown entry kind');
  return { index, term, kind, data: reader.bytes() };
}

/** Decodes ranges of slots. */
export function decodeRanges(reader: ByteReader): readonly SlotRange[] {
  const count = reader.count(itemsMax, 'ranges');
  const ranges: SlotRange[] = [];
  for (let position = 0; position < count; position++) {
    const from = reader.varint();
    ranges.push({ from, through: sum(from, reader.varint()) });
  }
  return ranges;
}

function sum(left: number, right: number): number {
  const result = left + right;
  if (!Number.isSafeInteger(result)) throw new DecodeError('slot beyond 2^53');
  return result;
}

function below(ballot: Term, difference: number): Term {
  if (difference > ballot)
    throw new DecodeError(
      `a value's ballot would be negative: it is encoded as ${difference} less than ballot ${ballot}`,
    );
  return ballot - difference;
}

function isFrequent(message: MultiPaxosMessage): boolean {
  if (message.type === 'accept') field.entries(message.entries, 'entries');
  else if (message.type === 'accepted') checkRanges(message.ranges);
  else return false;
  return Number.isInteger(message.ballot) && Number.isInteger(message.decided);
}

function copyVotes(votes: readonly Vote[]): readonly Vote[] {
  const copier = new BatchCopier(votes.map(({ entry }) => entry));
  return votes.map(({ entry, ballot }) => ({ entry: { ...entry, data: copier.copy(entry.data) }, ballot }));
}

function checkVotes(votes: readonly Vote[]): void {
  for (const vote of parseArray(votes, 'votes')) {
    field.entry(parseObject(vote, 'a vote').entry);
    field.integer(vote.ballot, 'the ballot of a vote');
  }
}

function checkRanges(ranges: readonly SlotRange[]): void {
  for (const range of parseArray(ranges, 'ranges')) {
    field.integer(parseObject(range, 'a range').from, 'the start of a range');
    field.integer(range.through, 'the end of a range');
  }
}
