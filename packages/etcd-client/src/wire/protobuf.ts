/**
 * The protobuf encoding of messages. The reader and writer of protobuf.js handle the wire format. That library's
 * message classes are not used: they take long to load, and their 64-bit integers would need a second pass to convert.
 */
import protobuf from 'protobufjs/minimal.js';
import type { MessageName, Wire } from './messages.js';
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
let idleWriter: protobuf.Writer | undefined;
/** Converts between a bigint and its two 32-bit halves without bigint arithmetic, which allocates. */
const halves = new DataView(new ArrayBuffer(8));

/** Encodes a message. */
export function encode<Name extends MessageName>(name: Name, message: Wire<Name>): Buffer {
  return encodeFrame(messageType(name), message).subarray(prefixBytes);
}

/** Returns the size of the encoding of a message, in bytes. */
export function encodedSize<Name extends MessageName>(name: Name, message: Wire<Name>): number {
  return writeFrame(messageType(name), message).pos - prefixBytes;
}

/** Encodes a message with the prefix of gRPC. */
export function encodeFrame(type: MessageType, message: object): Buffer {
  const writer = writeFrame(type, message);
  const frame = writer.finish(writer !== idleWriter) as Buffer;
  frame.writeUInt32BE(frame.length - prefixBytes, 1);
  return frame;
}

function writeFrame(type: MessageType, message: object): protobuf.Writer {
  const writer = idleWriter?.reset() ?? protobuf.Writer.create();
  idleWriter = undefined;
  writeMessage(writer.bool(false).fixed32(0), type, message as Message);
  if (writer.pos <= reusedBytesMax) idleWriter = writer;
  return writer;
}

function writeMessage(writer: protobuf.Writer, type: MessageType, message: Message): protobuf.Writer {
  for (const field of type.fields) {
    const value = message[field.property];
    if (isOmitted(field, value)) continue;
    if (field.isRepeated) for (const element of value as unknown[]) writeField(writer, field, element);
    else writeField(writer, field, value);
  }
  return writer;
}

function writeField(writer: protobuf.Writer, field: Field, value: unknown): void {
  writer.uint32(field.tag);
  if (field.message !== undefined) writeMessage(writer.fork(), field.message, value as Message).ldelim();
  else if (typeof value === 'number') writer.int64(value);
  else if (typeof value === 'boolean') writer.bool(value);
  else if (typeof value === 'string') writer.string(value);
  else if (typeof value === 'bigint') {
    halves.setBigUint64(0, value);
    writer.uint64({ high: halves.getInt32(0), low: halves.getInt32(4), unsigned: true });
  } else writer.bytes(value as Uint8Array);
}

/**
 * Decodes a message. The result shares no memory with `bytes`. Unknown fields are skipped.
 *
 * @param factory - Limits the number of nested messages. The default suits requests.
 * @throws Error when the encoding is malformed.
 */
export function decode<Name extends MessageName>(
  name: Name,
  bytes: Uint8Array,
  start = 0,
  factory = new MessageFactory(),
): Decoded<Wire<Name>> {
  const reader = protobuf.Reader.create(bytes).skip(start);
  return readMessage(reader, messageType(name), factory, 0) as Decoded<Wire<Name>>;
}

function readMessage(
  reader: protobuf.Reader,
  type: MessageType,
  factory: MessageFactory,
  depth: number,
  message = factory.create(type, depth),
): Message {
  const end = reader.len;
  while (reader.pos < end) {
    factory.countField();
    const tag = reader.tag();
    const field = type.byNumber[tag >>> 3];
    if (field === undefined) reader.skipType(tag & 7, 0, tag >>> 3);
    else if (tag !== field.tag) {
      const isPacked = field.isRepeated && (tag & 7) === 2;
      if (!isPacked) throw new Error(`proto: wrong wireType = ${tag & 7} for field ${field.name}`);
      enterDelimited(reader);
      for (; reader.pos < reader.len; factory.countField())
        setField(type, message, field, readScalar(reader, field));
    } else if (field.message === undefined) setField(type, message, field, readScalar(reader, field));
    else {
      enterDelimited(reader);
      // If a non-repeated message field occurs several times, the occurrences are merged.
      const earlier = field.isRepeated ? undefined : (message[field.property] as Message | undefined);
      setField(type, message, field, readMessage(reader, field.message, factory, depth + 1, earlier));
    }
    reader.len = end;
  }
  return message;
}

/** Limits the reader to the length-delimited value that follows. */
function enterDelimited(reader: protobuf.Reader): void {
  const end = reader.size() + reader.pos;
  if (end > reader.len) throw new Error('unexpected EOF');
  reader.len = end;
}

function readScalar(reader: protobuf.Reader, { kind }: Field): Scalar {
  if (kind === 'bytes') return Buffer.from(reader.bytes());
  if (kind === 'string') return reader.string();
  if (kind === 'bool') return reader.bool();
  if (kind === 'uint32') return reader.uint32();
  if (kind === 'int32' || kind === 'enum') return reader.int32();
  const { high, low } = reader.int64();
  if (kind === 'int64' || kind === 'uint64')
    return saturate((kind === 'int64' ? high : high >>> 0) * 2 ** 32 + (low >>> 0));
  halves.setInt32(0, high);
  halves.setInt32(4, low);
  return kind === 'bigint64' ? halves.getBigInt64(0) : halves.getBigUint64(0);
}
