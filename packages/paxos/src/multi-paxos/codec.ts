/**
 * Binary encoding of Multi-Paxos messages. Each message begins with its type number and its ballot. Format version,
 * sender and receiver are known from the connection and not repeated. Ballots of values are encoded as the difference
 * from the ballot of the message or vote, and slots as the difference from the previous slot.
 */
import {
  type ByteReader,
  type ByteWriter,
  DecodeError,
  type Entry,
  type LogIndex,
  type MessageCodec,
  type NodeId,
  readMembership,
  type SnapshotMeta,
  type Term,
  writeMembership,
} from '@synod/core';
import { entryKinds, unreachable } from '@synod/core/toolkit';
import { itemsMax, type MultiPaxosMessage, type Vote } from './messages.js';
import type { SlotRange } from './slot-ranges.js';

/** Wire numbers of the message types. Never reused. */
const typeNumbers = {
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

/** Encodes and decodes Multi-Paxos messages. */
export const multiPaxosMessageCodec: MessageCodec<MultiPaxosMessage> = {
  kind: 'paxos',
  encode: encodeMessage,
  decode: decodeMessage,
  withSnapshot(message: MultiPaxosMessage, meta: SnapshotMeta): MultiPaxosMessage {
    return message.type === 'installSnapshot' ? { ...message, meta } : message;
  },
  offeredSnapshot(message: MultiPaxosMessage): SnapshotMeta | undefined {
    return message.type === 'installSnapshot' ? message.meta : undefined;
  },
  carriesEntries(message: MultiPaxosMessage): boolean {
    return (message.type === 'accept' || message.type === 'learned') && message.entries.length > 0;
  },
};

function encodeMessage(message: MultiPaxosMessage, writer: ByteWriter): void {
  writer.u8(typeNumbers[message.type]);
  writer.varint(message.ballot);
  switch (message.type) {
    case 'probe':
      writer.varint(message.probe);
      return writer.varint(message.decided);
    case 'probeAnswer':
      writer.varint(message.probe);
      writer.boolean(message.willing);
      writer.varint(message.decided);
      return writer.varint(message.last);
    case 'nominate':
      return writer.boolean(message.transfer);
    case 'prepare':
      writer.varint(message.slot);
      return writer.varint(message.transferBallot);
    case 'promise':
      writer.varint(message.slot);
      writer.varint(message.first);
      writer.varint(message.decided);
      writer.varint(message.next ?? 0);
      return encodeVotes(writer, message.votes);
    case 'nack':
      return writer.varint(message.refused);
    case 'accept':
      writer.varint(message.decided);
      return encodeEntries(writer, message.entries, message.ballot);
    case 'accepted':
      writer.varint(message.decided);
      return encodeRanges(writer, message.ranges);
    case 'heartbeat':
      writer.varint(message.decided);
      writer.varint(message.held);
      return writer.varint(message.round);
    case 'heartbeatAnswer':
      writer.varint(message.decided);
      writer.varint(message.accepted);
      writer.varint(message.received);
      return writer.varint(message.round);
    default:
      return encodeRest(message, writer);
  }
}

function encodeRest(
  message: Extract<
    MultiPaxosMessage,
    {
      type:
        | 'installSnapshot'
        | 'learn'
        | 'learned'
        | 'readRequest'
        | 'readAnswer'
        | 'votesRequest'
        | 'votesAnswer';
    }
  >,
  writer: ByteWriter,
): void {
  switch (message.type) {
    case 'installSnapshot':
      writer.varint(message.meta.index);
      writer.varint(message.meta.term);
      return writeMembership(writer, message.meta.membership);
    case 'learn':
      return writer.varint(message.slot);
    case 'learned':
      writer.varint(message.decided);
      return encodeEntries(writer, message.entries, undefined);
    case 'readRequest':
    case 'votesRequest':
      writer.varint(message.startNumber);
      return writer.varint(message.request);
    case 'votesAnswer':
      writer.varint(message.startNumber);
      writer.varint(message.request);
      return writer.varint(message.last);
    case 'readAnswer':
      writer.varint(message.startNumber);
      writer.varint(message.request);
      writer.boolean(message.index !== undefined);
      return writer.varint(message.index ?? 0);
    default:
      return unreachable(message);
  }
}

/**
 * Encodes entries. The term of a proposed value is at most the message's ballot, so only the difference is written.
 * Decided values may have any term; for them `ballot` is `undefined` and the full term is written.
 */
function encodeEntries(writer: ByteWriter, entries: readonly Entry[], ballot: Term | undefined): void {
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

function encodeRanges(writer: ByteWriter, ranges: readonly SlotRange[]): void {
  writer.varint(ranges.length);
  for (const { from, through } of ranges) {
    writer.varint(from);
    writer.varint(through - from);
  }
}

function decodeMessage(reader: ByteReader, from: NodeId, to: NodeId): MultiPaxosMessage {
  const number = reader.u8();
  const ballot = reader.varint();
  switch (number) {
    case typeNumbers.probe: {
      const probe = reader.varint();
      return { from, to, type: 'probe', ballot, probe, decided: reader.varint() };
    }
    case typeNumbers.probeAnswer: {
      const probe = reader.varint();
      const willing = reader.boolean();
      const decided = reader.varint();
      return { from, to, type: 'probeAnswer', ballot, probe, willing, decided, last: reader.varint() };
    }
    case typeNumbers.nominate:
      return { from, to, type: 'nominate', ballot, transfer: reader.boolean() };
    case typeNumbers.prepare: {
      const slot = reader.varint();
      return { from, to, type: 'prepare', ballot, slot, transferBallot: reader.varint() };
    }
    case typeNumbers.promise: {
      const slot = reader.varint();
      const first = reader.varint();
      const decided = reader.varint();
      const next = reader.varint();
      const votes = decodeVotes(reader);
      return {
        from,
        to,
        type: 'promise',
        ballot,
        slot,
        first,
        decided,
        votes,
        next: next === 0 ? undefined : next,
      };
    }
    case typeNumbers.nack:
      return { from, to, type: 'nack', ballot, refused: reader.varint() };
    case typeNumbers.accept: {
      const decided = reader.varint();
      return { from, to, type: 'accept', ballot, entries: decodeEntries(reader, ballot), decided };
    }
    case typeNumbers.accepted: {
      const decided = reader.varint();
      return { from, to, type: 'accepted', ballot, decided, ranges: decodeRanges(reader) };
    }
    default:
      return decodeRest(number, reader, { from, to, ballot });
  }
}

function decodeRest(
  number: number,
  reader: ByteReader,
  { from, to, ballot }: { readonly from: NodeId; readonly to: NodeId; readonly ballot: Term },
): MultiPaxosMessage {
  switch (number) {
    case typeNumbers.heartbeat: {
      const decided = reader.varint();
      const held = reader.varint();
      return { from, to, ballot, type: 'heartbeat', decided, held, round: reader.varint() };
    }
    case typeNumbers.heartbeatAnswer: {
      const decided = reader.varint();
      const accepted = reader.varint();
      const received = reader.varint();
      const round = reader.varint();
      return { from, to, ballot, type: 'heartbeatAnswer', decided, accepted, received, round };
    }
    case typeNumbers.installSnapshot: {
      const index = reader.varint();
      const term = reader.varint();
      return {
        from,
        to,
        ballot,
        type: 'installSnapshot',
        meta: { index, term, membership: readMembership(reader) },
      };
    }
    case typeNumbers.learn:
      return { from, to, ballot, type: 'learn', slot: reader.varint() };
    case typeNumbers.learned: {
      const decided = reader.varint();
      return { from, to, ballot, type: 'learned', entries: decodeEntries(reader, undefined), decided };
    }
    case typeNumbers.readRequest: {
      const startNumber = reader.varint();
      return { from, to, ballot, type: 'readRequest', startNumber, request: reader.varint() };
    }
    case typeNumbers.readAnswer: {
      const startNumber = reader.varint();
      const request = reader.varint();
      const known = reader.boolean();
      const index = reader.varint();
      return { from, to, ballot, type: 'readAnswer', startNumber, request, index: known ? index : undefined };
    }
    case typeNumbers.votesRequest: {
      const startNumber = reader.varint();
      return { from, to, ballot, type: 'votesRequest', startNumber, request: reader.varint() };
    }
    case typeNumbers.votesAnswer: {
      const startNumber = reader.varint();
      const request = reader.varint();
      return { from, to, ballot, type: 'votesAnswer', startNumber, request, last: reader.varint() };
    }
    default:
      throw new DecodeError(
        `${number} is not a paxos message type: this release supports 1 to ${typeNumbers.votesAnswer}`,
      );
  }
}

/**
 * Decodes entries. Their data are views into the source buffer, as the contract says: a caller that reuses the buffer
 * must copy it first.
 */
function decodeEntries(reader: ByteReader, ballot: Term | undefined): readonly Entry[] {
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

function decodeRanges(reader: ByteReader): readonly SlotRange[] {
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
