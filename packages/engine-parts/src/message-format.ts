/** Derives the check, the encoder and the decoder of an engine's messages from one table of their fields. */

import {
  type ByteReader,
  type ByteWriter,
  DecodeError,
  type EngineMessage,
  InvalidArgumentError,
  type NodeId,
  readMembership,
  type SnapshotMeta,
  writeMembership,
} from '@synod/core';
import { describeThrown, describeValue, parseObject, parseString } from '@synod/core/toolkit';
import { checkFields, field } from './inputs.js';

/** The format of one message field. If `write` and `read` are absent, the engine's codec encodes the field itself. */
export interface FieldFormat<Value> {
  /** Throws an `InvalidArgumentError` if the value has the wrong type. */
  check(value: Value, name: string): unknown;
  /** Encodes the value. */
  write?(writer: ByteWriter, value: Value): void;
  /** Decodes the value, or throws a `DecodeError`. */
  read?(reader: ByteReader): Value;
}

/** For each type of message, its fields in the order of their encoding. A new field does not compile until it is listed. */
export type MessageFields<Message extends { readonly type: string }> = {
  readonly [Each in Message as Each['type']]: {
    readonly [Name in Exclude<keyof Each, 'type' | 'from' | 'to'>]: FieldFormat<Each[Name]>;
  };
};

/** Checks, encodes and decodes the messages of one protocol. */
export interface MessageFormat<Message> {
  /** Throws an `InvalidArgumentError` that names the first wrong field. Accepts every message that a codec decodes. */
  check(message: Message): void;
  /** Writes the fields of a message, without its type number. */
  write(message: Message, writer: ByteWriter): void;
  /** Reads the fields that follow a type number, or throws a `DecodeError`. */
  read(number: number, reader: ByteReader, from: NodeId, to: NodeId): Message;
}

/** The fields that the messages of every protocol are made of. */
export const wire = {
  /** An integer, as a varint. */
  integer: {
    check: field.integer,
    write: (writer, value) => writer.varint(value),
    read: (reader) => reader.varint(),
  } as Required<FieldFormat<number>>,
  /** A boolean, as one byte. */
  boolean: {
    check: field.boolean,
    write: (writer, value) => writer.boolean(value),
    read: (reader) => reader.boolean(),
  } as Required<FieldFormat<boolean>>,
  /** An integer or `undefined`, as a boolean and a varint. */
  optionalInteger: {
    check: field.optionalInteger,
    write(writer, value) {
      writer.boolean(value !== undefined);
      writer.varint(value ?? 0);
    },
    read(reader) {
      const isKnown = reader.boolean();
      const value = reader.varint();
      return isKnown ? value : undefined;
    },
  } as Required<FieldFormat<number | undefined>>,
  /** The description of a snapshot. */
  snapshot: {
    check: field.snapshot,
    write(writer, { index, term, membership }) {
      writer.varint(index);
      writer.varint(term);
      writeMembership(writer, membership);
    },
    read: (reader) => ({ index: reader.varint(), term: reader.varint(), membership: readMembership(reader) }),
  } as Required<FieldFormat<SnapshotMeta>>,
};

/**
 * Creates the format of a protocol's messages.
 *
 * @param names - Names of the protocol and of its codec, for errors.
 * @param typeNumbers - Wire numbers of the types, from 1.
 * @param isFrequent - A fast check for the message types that are sent for every command. It returns true for a
 * well-formed message of such a type. The generic checks in `fields`, which take about 80 ns, are then skipped.
 */
export function createMessageFormat<Message extends EngineMessage & { readonly type: string }>(
  names: Readonly<Record<'protocol' | 'codec', string>>,
  typeNumbers: Readonly<Record<Message['type'], number>>,
  fields: MessageFields<Message>,
  isFrequent?: (message: Message) => boolean,
): MessageFormat<Message> {
  const table = Object.entries(fields as Record<string, Record<string, FieldFormat<unknown>>>);
  const lists = new Map(
    table.map(([type, formats]) => [
      type,
      Object.entries(formats).map(([name, each]) => ({ name, ...each })),
    ]),
  );
  const types = new Map(Object.entries<number>(typeNumbers).map(([type, number]) => [number, type]));
  return {
    check(message) {
      try {
        parseString(parseObject(message, 'it').from, 'from');
        parseString(message.to, 'to');
        if (isFrequent?.(message) !== true) checkFields(lists, message);
      } catch (error) {
        throw new InvalidArgumentError(
          `the message is malformed: ${describeThrown(error)}. Encode and decode messages with ${names.codec}`,
        );
      }
    },
    write(message, writer) {
      for (const { name, write } of lists.get(message.type) ?? []) write?.(writer, message[name as never]);
    },
    read(number, reader, from, to) {
      const type = types.get(number);
      if (type === undefined)
        throw new DecodeError(
          `${number} is not a ${names.protocol} message type: this release supports 1 to ${types.size}`,
        );
      const message: Record<string, unknown> = { from, to, type };
      for (const { name, read } of lists.get(type) ?? []) if (read) message[name] = read(reader);
      return message as Message;
    },
  };
}

/**
 * Checks the writer that was passed to a codec's `encode`. Avoids `instanceof`, because the writer may come from
 * another copy of this package.
 *
 * @throws InvalidArgumentError when it is not a `ByteWriter`.
 */
export function checkWriter(writer: ByteWriter): void {
  if (typeof writer?.take === 'function') return;
  throw new InvalidArgumentError(
    `the writer is ${describeValue(writer)}: call encode(message, writer) with a ByteWriter of @synod/core, and get the bytes from writer.take()`,
  );
}

/**
 * Checks the reader that was passed to a codec's `decode`. Avoids `instanceof`, because the reader may come from
 * another copy of this package.
 *
 * @throws InvalidArgumentError when it is not a `ByteReader`.
 */
export function checkReader(reader: ByteReader): void {
  if (typeof reader?.remaining === 'number') return;
  throw new InvalidArgumentError(
    `the reader is ${describeValue(reader)}: call decode(new ByteReader(bytes), from, to), with the ByteReader of @synod/core`,
  );
}
