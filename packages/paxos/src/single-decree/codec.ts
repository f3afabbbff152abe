/**
 * Binary encoding of single-decree Paxos messages and of the durable record of a node. Each message begins with its type number.
 * Sender and receiver are known from the connection. A record consists of format version, promised ballot, last vote,
 * decision, and the fingerprints of the group.
 */
import { ByteReader, type Bytes, ByteWriter, DecodeError, type MessageCodec, type Term } from '@synod/core';
import { parseBytes } from '@synod/core/toolkit';
import { checkReader, checkWriter, readStamp, stampBit, withStamp, writeStamp } from '@synod/engine-parts';
import { readSavedRule, type SavedRule, writeSavedRule } from '../saved-group.js';
import { messageFormat, readVote, typeNumbers, writeVote } from './message-format.js';
import type { SingleDecreeMessage, SingleDecreeVote } from './messages.js';

/**
 * Encodes and decodes single-decree Paxos messages.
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
    writer.u8(typeNumbers[message.type] | stampBit(message));
    messageFormat.write(message, writer);
    writeStamp(message, writer);
  },
  decode(reader, from, to, sharesBytes = false) {
    checkReader(reader);
    const first = reader.u8();
    const message = messageFormat.read(first & ~withStamp, reader, from, to);
    if (first & withStamp) readStamp(message, reader);
    if (!sharesBytes) messageFormat.copyInPlace(message);
    return message;
  },
};

/** The durable record of a single-decree Paxos node. */
export interface SingleDecreeRecord extends SavedRule {
  /** Highest ballot promised, including this node's own ballots; 0 for none. */
  readonly promised: Term;
  /** The last vote. */
  readonly vote: SingleDecreeVote | undefined;
  /** The chosen value, if this node knows it. */
  readonly decided: Uint8Array | undefined;
}

const formatVersion = 2;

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
 * @returns The decoded record.
 * @throws DecodeError when the bytes are not a record of a known version.
 */
export function decodeSingleDecreeRecord(bytes: Uint8Array): SingleDecreeRecord {
  const reader = new ByteReader(new Uint8Array(parseBytes(bytes, 'the record')));
  const version = reader.u8();
  if (version < 1 || version > formatVersion) {
    throw new DecodeError(
      `single-decree Paxos record has format version ${version}: this release reads versions 1 to ${formatVersion}`,
    );
  }
  const promised = reader.varint();
  const vote = readVote(reader);
  const decided = reader.boolean() ? reader.bytes() : undefined;
  const rule = readSavedRule(reader, version === 1);
  reader.end();
  return { promised, vote, decided, ...rule };
}
