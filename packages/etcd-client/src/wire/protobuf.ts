/** The protobuf encoding of messages, driven by the tables of the schema. */

import type { MessageName, Wire } from './messages.js';
import { BackwardWriter, Reader, wireTypes } from './protobuf-bytes.js';
import {
  type Field,
  isOmitted,
  type Message,
  MessageFactory,
  type MessageType,
  messageType,
  saturate,
  setField,
} from './schema.js';

type Scalar = Uint8Array | string | boolean | number | bigint;

/**
 * The type of a message after decoding. Missing fields have their default values, so only message-typed fields can be
 * undefined. Not suitable for messages with oneofs.
 */
export type Decoded<T> = T extends Scalar
  ? T
  : T extends readonly (infer Element)[]
    ? readonly Decoded<Element>[]
    : {
        readonly [K in keyof T]-?:
          | Decoded<NonNullable<T[K]>>
          | (NonNullable<T[K]> extends Scalar | readonly unknown[] ? never : undefined);
      };

/** Size of the prefix of a gRPC message: a compression flag and a 32-bit length. */
export const prefixBytes = 5;

/** The writer is reused unless it has grown beyond this size. */
const reusedBytesMax = 1 << 20;
let idleWriter: BackwardWriter | undefined;
/** Converts between a bigint and its two 32-bit halves without bigint arithmetic, which allocates. */
const halves = new DataView(new ArrayBuffer(8));

/** Encodes a message. */
export function encode<Name extends MessageName>(name: Name, message: Wire<Name>): Buffer {
  return encodeFrame(messageType(name), message).subarray(prefixBytes);
}

/** Returns the size of the encoding of a message, in bytes. */
export function encodedSize<Name extends MessageName>(name: Name, message: Wire<Name>): number {
  return writeWhole(messageType(name), message).length;
}

/**
 * Encodes a message with the prefix of gRPC.
 *
 * @param copy - Called to copy the frame if it lies in the shared buffer, which the next call overwrites.
 */
export function encodeFrame(
  type: MessageType,
  message: object,
  copy: (frame: Buffer) => Buffer = Buffer.from,
): Buffer {
  const writer = writeWhole(type, message);
  const at = writer.reserve(prefixBytes);
  const frame = writer.buffer.subarray(at);
  frame[0] = 0;
  frame.writeUInt32BE(frame.length - prefixBytes, 1);
  return writer === idleWriter ? copy(frame) : frame;
}

function writeWhole(type: MessageType, message: object): BackwardWriter {
  const writer = idleWriter ?? new BackwardWriter();
  idleWriter = undefined;
  writer.length = 0;
  writeMessage(writer, type, message as Message);
  if (writer.length <= reusedBytesMax) idleWriter = writer;
  return writer;
}

function writeMessage(writer: BackwardWriter, { fields }: MessageType, message: Message): void {
  for (let place = fields.length - 1; place >= 0; place--) {
    const field = fields[place] as Field;
    const value = message[field.property];
    if (isOmitted(field, value)) continue;
    if (!field.isRepeated) writeField(writer, field, value);
    else
      for (let at = (value as unknown[]).length - 1; at >= 0; at--)
        writeField(writer, field, (value as unknown[])[at]);
  }
}

function writeField(writer: BackwardWriter, field: Field, value: unknown): void {
  if (field.message !== undefined) {
    const before = writer.length;
    writeMessage(writer, field.message, value as Message);
    writer.varint(writer.length - before);
  } else if (typeof value === 'number') writer.varint(value | 0, Math.floor(Math.trunc(value) / 2 ** 32) | 0);
  else if (typeof value === 'boolean') writer.varint(Number(value));
  else if (typeof value === 'bigint') {
    halves.setBigUint64(0, value);
    writer.varint(halves.getInt32(4), halves.getInt32(0));
  } else writer.bytes(typeof value === 'string' ? Buffer.from(value) : (value as Uint8Array));
  writer.varint(field.tag);
}

/**
 * Decodes a message. Unknown fields are skipped.
 *
 * @param factory - Limits the number of nested messages. The default suits requests.
 * @param copies - Whether fields of bytes are copies from Node's buffer pool. Otherwise they are views of `bytes`.
 * @throws Error when the encoding is malformed.
 */
export function decode<Name extends MessageName>(
  name: Name,
  bytes: Uint8Array,
  start = 0,
  factory = new MessageFactory(),
  copies = true,
): Decoded<Wire<Name>> {
  const reader = new Reader(bytes, start, copies);
  return readMessage(reader, messageType(name), factory, 0) as Decoded<Wire<Name>>;
}

function readMessage(
  reader: Reader,
  type: MessageType,
  factory: MessageFactory,
  depth: number,
  message = factory.create(type, depth),
): Message {
  const { end } = reader;
  while (reader.position < end) {
    factory.countField();
    const tag = reader.tag();
    const field = type.byNumber[tag >>> 3];
    if (field === undefined) reader.skipValue(tag);
    else if (tag !== field.tag) {
      const isPacked = field.isRepeated && (tag & 7) === wireTypes.delimited;
      if (!isPacked) throw new Error(`proto: wrong wireType = ${tag & 7} for field ${field.name}`);
      reader.end = reader.endOfDelimited();
      for (; reader.position < reader.end; factory.countField())
        setField(type, message, field, readScalar(reader, field));
    } else if (field.message === undefined) setField(type, message, field, readScalar(reader, field));
    else {
      reader.end = reader.endOfDelimited();
      // If a non-repeated message field occurs several times, the occurrences are merged.
      const earlier = field.isRepeated ? undefined : (message[field.property] as Message | undefined);
      setField(type, message, field, readMessage(reader, field.message, factory, depth + 1, earlier));
    }
    reader.end = end;
  }
  return message;
}

function readScalar(reader: Reader, { kind }: Field): Scalar {
  if (kind === 'bytes') return reader.bytes();
  if (kind === 'string') return reader.bytes().toString();
  const low = reader.varint();
  const { high } = reader;
  if (kind === 'bool') return low !== 0 || high !== 0;
  if (kind === 'uint32') return low >>> 0;
  if (kind === 'int32' || kind === 'enum') return low;
  if (kind === 'int64' || kind === 'uint64')
    return saturate((kind === 'int64' ? high : high >>> 0) * 2 ** 32 + (low >>> 0));
  halves.setInt32(0, high);
  halves.setInt32(4, low);
  return kind === 'bigint64' ? halves.getBigInt64(0) : halves.getBigUint64(0);
}
