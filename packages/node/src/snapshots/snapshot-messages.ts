/** Messages of a snapshot transfer. Each is a payload: its kind, the number of the transfer, and its fields. */
import { type ByteReader, ByteWriter, DecodeError } from '@synod/core';
import { payloadKinds } from '../contracts/payloads.js';

/** State of a transfer at the receiver. */
export type SnapshotOutcome =
  /** The transfer continues. */
  | 'receiving'
  /** The whole snapshot is durable at the receiver. */
  | 'complete'
  /** The receiver does not want the snapshot, or does not know the transfer. */
  | 'refused';

/** A message of a transfer. The number `transfer` is unique for the sender. Sizes and offsets are in bytes. */
export type SnapshotMessage = { readonly transfer: number } & (
  | /** Starts a transfer. The engine message that offers the snapshot follows in the same payload. */
  { readonly type: 'snapshotBegin'; readonly bytesTotal: number }
  /** A chunk of the snapshot. In a decoded message, `bytes` is a view of the payload, not a copy. */
  | { readonly type: 'snapshotChunk'; readonly offset: number; readonly bytes: Uint8Array }
  /** The receiver has written the snapshot up to `offset`. */
  | { readonly type: 'snapshotProgress'; readonly offset: number; readonly outcome: SnapshotOutcome }
  /** The receiver has the part up to `offset` from an earlier transfer. `checksum` is the CRC-32C of that part. */
  | { readonly type: 'snapshotResume'; readonly offset: number; readonly checksum: number }
  /** Answers `snapshotResume` if the receiver's part belongs to another snapshot. The transfer restarts at offset 0. */
  | { readonly type: 'snapshotRestart' }
  /** The CRC-32C of the whole snapshot. */
  | { readonly type: 'snapshotSeal'; readonly checksum: number }
);

/** The fields of the messages of one type. */
export type SnapshotFields<Type extends SnapshotMessage['type']> = Omit<
  SnapshotMessage & { type: Type },
  'type'
>;

const outcomes: readonly SnapshotOutcome[] = ['receiving', 'complete', 'refused'];

/** Encodes a message into an empty writer, and returns the writer. */
export function writeSnapshotMessage(message: SnapshotMessage, writer = new ByteWriter(32)): ByteWriter {
  writer.u8(payloadKinds[message.type]);
  writer.varint(message.transfer);
  if ('bytesTotal' in message) writer.varint(message.bytesTotal);
  if ('offset' in message) writer.varint(message.offset);
  if ('outcome' in message) writer.u8(outcomes.indexOf(message.outcome));
  if ('checksum' in message) writer.u32(message.checksum);
  if ('bytes' in message) writer.raw(message.bytes);
  return writer;
}

/**
 * Decodes a message, starting with its kind. Leaves the engine message after `snapshotBegin` unread.
 *
 * @throws DecodeError when the bytes are not such a message.
 */
export function readSnapshotMessage(reader: ByteReader): SnapshotMessage {
  const kind = reader.u8();
  const transfer = reader.varint();
  switch (kind) {
    case payloadKinds.snapshotBegin:
      return { type: 'snapshotBegin', transfer, bytesTotal: reader.varint() };
    case payloadKinds.snapshotChunk:
      return {
        type: 'snapshotChunk',
        transfer,
        offset: reader.varint(),
        bytes: reader.raw(reader.remaining),
      };
    case payloadKinds.snapshotProgress:
      return { type: 'snapshotProgress', transfer, offset: reader.varint(), outcome: outcomeOf(reader.u8()) };
    case payloadKinds.snapshotResume:
      return { type: 'snapshotResume', transfer, offset: reader.varint(), checksum: reader.u32() };
    case payloadKinds.snapshotRestart:
      return { type: 'snapshotRestart', transfer };
    case payloadKinds.snapshotSeal:
      return { type: 'snapshotSeal', transfer, checksum: reader.u32() };
    default:
      throw new DecodeError(`payload of unknown kind ${kind}`);
  }
}

function outcomeOf(number: number): SnapshotOutcome {
  const outcome = outcomes[number];
  if (outcome === undefined) throw new DecodeError(`${number} is not a known transfer outcome`);
  return outcome;
}
