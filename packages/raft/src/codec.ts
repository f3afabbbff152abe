/**
 * Binary encoding of Raft messages. Each message begins with its type number. Format version, sender and receiver are
 * known from the connection and not repeated. An append does not contain the indexes of its entries, and encodes each
 * term as the difference from the previous one.
 *
 * Nodes of different releases can run in one cluster: a message without newer fields has the same bytes as in the first
 * release. Newer fields follow the message as numbered fields. The top bit of the type number indicates their presence.
 * A reader skips fields that it does not know.
 */
import {
  ByteReader,
  ByteWriter,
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
import { appendEntriesMax, type RaftMessage } from './messages.js';

/** Wire numbers of the message types. Never reused. */
const typeNumbers = {
  requestVote: 1,
  vote: 2,
  appendEntries: 3,
  appendAccepted: 4,
  appendRefused: 5,
  heartbeat: 6,
  heartbeatAnswer: 7,
  installSnapshot: 8,
  readRequest: 9,
  readAnswer: 10,
  timeoutNow: 11,
} as const satisfies Record<RaftMessage['type'], number>;

/** Bit in the type number that is set when numbered fields follow the message. */
const withFields = 0x80;

/**
 * Wire numbers of the added fields. Never reused. Field n is encoded as the tag 2n, followed by a varint. The tag 2n +
 * 1, followed by a byte string, is reserved for future fields.
 */
const fieldNumbers = { session: 1, transfer: 2, snapshotWanted: 3, notMemberAt: 4 } as const;

interface AddedFields {
  session?: number;
  transfer?: boolean;
  snapshotWanted?: number;
  notMemberAt?: number;
}

/** Encodes and decodes Raft messages. */
export const raftMessageCodec: MessageCodec<RaftMessage> = {
  kind: 'raft',
  encode: encodeMessage,
  decode: decodeMessage,
  withSnapshot(message: RaftMessage, meta: SnapshotMeta): RaftMessage {
    return message.type === 'installSnapshot' ? { ...message, meta } : message;
  },
  offeredSnapshot(message: RaftMessage): SnapshotMeta | undefined {
    return message.type === 'installSnapshot' ? message.meta : undefined;
  },
  carriesEntries(message: RaftMessage): boolean {
    return message.type === 'appendEntries' && message.entries.length > 0;
  },
};

function encodeMessage(message: RaftMessage, writer: ByteWriter): void {
  const fields = encodeFields(message);
  writer.u8(typeNumbers[message.type] | (fields === undefined ? 0 : withFields));
  writer.varint(message.term);
  encodeBody(message, writer);
  if (fields !== undefined) writer.bytes(fields);
}

function encodeFields(message: RaftMessage): Uint8Array | undefined {
  const session = 'session' in message ? message.session : undefined;
  const transfer = message.type === 'requestVote' && message.transfer === true;
  const snapshotWanted = message.type === 'heartbeatAnswer' ? message.snapshotWanted : undefined;
  const notMemberAt = message.type === 'vote' ? message.notMemberAt : undefined;
  if (session === undefined && !transfer && snapshotWanted === undefined && notMemberAt === undefined)
    return undefined;
  const writer = new ByteWriter(16);
  if (session !== undefined) {
    writer.varint(fieldNumbers.session * 2);
    writer.varint(session);
  }
  if (transfer) {
    writer.varint(fieldNumbers.transfer * 2);
    writer.varint(1);
  }
  if (snapshotWanted !== undefined) {
    writer.varint(fieldNumbers.snapshotWanted * 2);
    writer.varint(snapshotWanted);
  }
  if (notMemberAt !== undefined) {
    writer.varint(fieldNumbers.notMemberAt * 2);
    writer.varint(notMemberAt);
  }
  return writer.copy();
}

function encodeBody(message: RaftMessage, writer: ByteWriter): void {
  switch (message.type) {
    case 'requestVote':
      writer.boolean(message.preVote);
      writer.varint(message.lastLogIndex);
      writer.varint(message.lastLogTerm);
      return;
    case 'vote':
      writer.boolean(message.preVote);
      writer.boolean(message.granted);
      return;
    case 'appendEntries':
      writer.varint(message.prevLogIndex);
      writer.varint(message.prevLogTerm);
      writer.varint(message.commitIndex);
      return encodeEntries(writer, message.entries, message.prevLogTerm);
    case 'appendAccepted':
      writer.varint(message.matchIndex);
      return;
    case 'appendRefused':
      writer.varint(message.refusedIndex);
      writer.varint(message.hintIndex);
      writer.varint(message.hintTerm);
      return;
    case 'heartbeat':
      writer.varint(message.commitIndex);
      writer.varint(message.round);
      return;
    case 'heartbeatAnswer':
      writer.varint(message.round);
      return;
    case 'installSnapshot':
      writer.varint(message.meta.index);
      writer.varint(message.meta.term);
      return writeMembership(writer, message.meta.membership);
    case 'readRequest':
      writer.varint(message.startNumber);
      writer.varint(message.request);
      return;
    case 'readAnswer':
      writer.varint(message.startNumber);
      writer.varint(message.request);
      writer.boolean(message.index !== undefined);
      writer.varint(message.index ?? 0);
      return;
    case 'timeoutNow':
      return;
    default:
      return unreachable(message);
  }
}

function encodeEntries(writer: ByteWriter, entries: readonly Entry[], prevLogTerm: number): void {
  writer.varint(entries.length);
  let term = prevLogTerm;
  for (const entry of entries) {
    writer.varint(entry.term - term);
    writer.u8(entryKinds.indexOf(entry.kind));
    writer.bytes(entry.data);
    term = entry.term;
  }
}

function decodeMessage(reader: ByteReader, from: NodeId, to: NodeId): RaftMessage {
  const number = reader.u8();
  if (number < withFields) return decodeBody(number, reader, from, to);
  const message = decodeBody(number - withFields, reader, from, to);
  return withAddedFields(message, decodeFields(reader.bytes()));
}

function decodeFields(bytes: Uint8Array): AddedFields {
  const reader = new ByteReader(bytes);
  const fields: AddedFields = {};
  while (reader.remaining > 0) {
    const key = reader.varint();
    if (key % 2 === 1) {
      reader.bytes();
      continue;
    }
    const value = reader.varint();
    if (key === fieldNumbers.session * 2) fields.session = value;
    else if (key === fieldNumbers.transfer * 2) fields.transfer = value === 1;
    else if (key === fieldNumbers.snapshotWanted * 2) fields.snapshotWanted = value;
    else if (key === fieldNumbers.notMemberAt * 2) fields.notMemberAt = value;
  }
  return fields;
}

/**
 * Adds the decoded fields to a message. Fields that do not belong to the message type are ignored, as unknown fields
 * are.
 */
function withAddedFields(message: RaftMessage, fields: AddedFields): RaftMessage {
  const { session, transfer, snapshotWanted, notMemberAt } = fields;
  switch (message.type) {
    case 'requestVote':
      return transfer === true ? Object.assign(message, { transfer }) : message;
    case 'vote':
      return notMemberAt === undefined ? message : Object.assign(message, { notMemberAt });
    case 'appendEntries':
    case 'appendAccepted':
    case 'appendRefused':
    case 'heartbeat':
    case 'installSnapshot':
      return session === undefined ? message : Object.assign(message, { session });
    case 'heartbeatAnswer':
      if (session !== undefined) Object.assign(message, { session });
      return snapshotWanted === undefined ? message : Object.assign(message, { snapshotWanted });
    default:
      return message;
  }
}

function decodeBody(number: number, reader: ByteReader, from: NodeId, to: NodeId): RaftMessage {
  const term = reader.varint();
  switch (number) {
    case typeNumbers.requestVote: {
      const preVote = reader.boolean();
      const lastLogIndex = reader.varint();
      return { from, to, type: 'requestVote', term, preVote, lastLogIndex, lastLogTerm: reader.varint() };
    }
    case typeNumbers.vote: {
      const preVote = reader.boolean();
      return { from, to, type: 'vote', term, preVote, granted: reader.boolean() };
    }
    case typeNumbers.appendEntries: {
      const prevLogIndex = reader.varint();
      const prevLogTerm = reader.varint();
      const commitIndex = reader.varint();
      const entries = decodeEntries(reader, prevLogIndex, prevLogTerm);
      return { from, to, type: 'appendEntries', term, prevLogIndex, prevLogTerm, entries, commitIndex };
    }
    case typeNumbers.appendAccepted:
      return { from, to, type: 'appendAccepted', term, matchIndex: reader.varint() };
    case typeNumbers.appendRefused: {
      const refusedIndex = reader.varint();
      const hintIndex = reader.varint();
      return { from, to, type: 'appendRefused', term, refusedIndex, hintIndex, hintTerm: reader.varint() };
    }
    case typeNumbers.heartbeat: {
      const commitIndex = reader.varint();
      return { from, to, type: 'heartbeat', term, commitIndex, round: reader.varint() };
    }
    case typeNumbers.heartbeatAnswer:
      return { from, to, type: 'heartbeatAnswer', term, round: reader.varint() };
    case typeNumbers.installSnapshot: {
      const index = reader.varint();
      const snapshotTerm = reader.varint();
      const meta = { index, term: snapshotTerm, membership: readMembership(reader) };
      return { from, to, type: 'installSnapshot', term, meta };
    }
    case typeNumbers.readRequest: {
      const startNumber = reader.varint();
      return { from, to, type: 'readRequest', term, startNumber, request: reader.varint() };
    }
    case typeNumbers.readAnswer: {
      const startNumber = reader.varint();
      const request = reader.varint();
      const known = reader.boolean();
      const index = reader.varint();
      return { from, to, type: 'readAnswer', term, startNumber, request, index: known ? index : undefined };
    }
    case typeNumbers.timeoutNow:
      return { from, to, type: 'timeoutNow', term };
    default:
      throw new DecodeError(
        `${number} is not a raft message type: this release supports 1 to ${typeNumbers.timeoutNow}`,
      );
  }
}

/**
 * Decodes the entries of an append. Their data are views into the source buffer, as the contract says: a caller that
 * reuses the buffer must copy it first.
 */
function decodeEntries(reader: ByteReader, prevLogIndex: number, prevLogTerm: number): readonly Entry[] {
  const count = reader.count(appendEntriesMax, 'entries');
  if (count === 0) return [];
  const first = decodeEntry(reader, prevLogIndex + 1, prevLogTerm);
  // Start with an array literal, which allocates room for exactly one item. Under light load, most appends have only
  // one entry.
  const entries = [first];
  let { term } = first;
  for (let position = 2; position <= count; position++) {
    const entry = decodeEntry(reader, prevLogIndex + position, term);
    entries.push(entry);
    term = entry.term;
  }
  return entries;
}

function decodeEntry(reader: ByteReader, index: LogIndex, prevTerm: Term): Entry {
  const term = prevTerm + reader.varint();
  if (!Number.isSafeInteger(term) || !Number.isSafeInteger(index)) throw new DecodeError('entry beyond 2^53');
  const kind = entryKinds[reader.u8()];
  if (kind === undefined) throw new DecodeError('unknown entry kind');
  return { index, term, kind, data: reader.bytes() };
}
