/**
 * Format of the log entries. The *body* of an entry holds the state changes that the leader has computed, and
 * *notices*, which tell nodes about their sessions and calls.
 */

import { ByteReader, ByteWriter, DecodeError, decodeUtf8 } from '@synod/core';
import { shorten } from '@synod/core/toolkit';
import { decode, encode } from '../state/codec.js';
import type { Notice } from './sessions.js';

/** An entry of the log. A large body is split over several entries, and is applied with the last of them. */
export interface Entry {
  /** Id of the preceding entry. Nodes ignore this entry unless the last entry that took effect has this id. */
  readonly previous: number;
  readonly id: number;
  /** Names of the handlers, for recordings and the dashboard. */
  readonly label: string;
  readonly isFirst: boolean;
  readonly isLast: boolean;
  readonly part: Uint8Array;
}

/** The first byte of each entry. */
const format = 0;
const labelLengthMax = 200;
const writer = new ByteWriter();

/** Encodes an entry. The bytes are valid until the next call. */
export function encodeEntry({ previous, id, label, isFirst, isLast, part }: Entry): Uint8Array {
  writer.clear();
  writer.u8(format);
  writer.varint(previous);
  writer.varint(id);
  writer.string(shorten(label, labelLengthMax).toWellFormed());
  writer.boolean(isFirst);
  writer.boolean(isLast);
  writer.raw(part);
  return writer.view();
}

/** Decodes an entry, without copying its part or decoding its label. Throws a DecodeError if it has another format. */
export function decodeEntry(bytes: Uint8Array): Omit<Entry, 'label'> & { readonly label: Uint8Array } {
  const reader = new ByteReader(bytes);
  const found = reader.u8();
  if (found !== format) throw new DecodeError(`entry format ${found} is unknown`);
  const previous = reader.varint();
  const id = reader.varint();
  const label = reader.bytes();
  const isFirst = reader.boolean();
  const isLast = reader.boolean();
  return { previous, id, label, isFirst, isLast, part: bytes.subarray(reader.position) };
}

/** Encodes changes, in the format of `state/changes.ts`, and notices. */
export function encodeBody(tokens: readonly unknown[], notices: readonly Notice[]): Uint8Array {
  return encode([tokens, notices]);
}

/** Decodes the result of {@link encodeBody}. */
export function decodeBody(body: Uint8Array): Parameters<typeof encodeBody> {
  return decode(body) as Parameters<typeof encodeBody>;
}

/** Describes an entry in a few words, without its data. */
export function describeEntry(entry: Uint8Array): string {
  try {
    return decodeUtf8(decodeEntry(entry).label) || 'advance the time';
  } catch {
    return `an invalid entry of ${entry.length} bytes`;
  }
}
