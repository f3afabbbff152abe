/** Keys and key ranges, with etcd's range_end rules (rpc.proto, RangeRequest), and checks of keys given by callers. */

import { type Bytes, encodeUtf8, InvalidArgumentError } from '@synod/core';
import type { KeyRange } from './commands/transaction.js';
import type { ByteSource } from './key-value.js';

/**
 * A key as a string with one character per byte, for fast comparison. JavaScript compares strings by code units, which
 * for such strings is byte-wise order. This is several times faster than a loop over two byte arrays (measured with
 * 16-byte keys: about 7 times faster when searching in 200 000 keys).
 */
export type KeyText = string;

// Maximum number of bytes that are passed as arguments of one call, because JavaScript engines limit the
// number of arguments.
const pieceBytes = 4096;

/** Converts a key to a string with one character per byte. Such strings have the same order as their keys. */
export function textOf(key: Uint8Array): KeyText {
  if (key.length <= pieceBytes) return textOfPiece(key);
  let text = '';
  for (let start = 0; start < key.length; start += pieceBytes) {
    text += textOfPiece(key.subarray(start, start + pieceBytes));
  }
  return text;
}

/** Converts a string from {@link textOf} back to the key. */
export function keyOfText(text: KeyText): Bytes {
  const key = new Uint8Array(text.length);
  for (let position = 0; position < key.length; position++) key[position] = text.charCodeAt(position);
  return key;
}

/** Returns the direct successor of a key: there is no key between them. */
export function successorOf(text: KeyText): KeyText {
  return `${text}\0`;
}

function textOfPiece(piece: Uint8Array): KeyText {
  return Reflect.apply(String.fromCharCode, undefined, piece);
}

/** Keys from `first` (included) to `end` (excluded). If `end` is `undefined`, there is no upper bound. */
export interface KeyInterval {
  /** The lowest key. */
  readonly first: KeyText;
  /** The lowest key above the interval. */
  readonly end: KeyText | undefined;
}

/**
 * Returns the `rangeEnd` for all keys that begin with a prefix.
 *
 * @param prefix - Any bytes, or a string to be encoded as UTF-8.
 * @returns The smallest byte string above all these keys. If the prefix is empty or all its bytes are 255, no such
 * string exists. The result is then the single byte 0, which means "no upper bound".
 * @example
 * ```ts
 * machine.range({ key: 'user/', rangeEnd: prefixRangeEnd('user/') });
 * ```
 */
export function prefixRangeEnd(prefix: ByteSource): Bytes {
  const bytes = bytesOf(prefix);
  for (let last = bytes.length - 1; last >= 0; last--) {
    const byte = bytes[last] ?? 0;
    if (byte === 0xff) continue;
    const end = new Uint8Array(bytes.subarray(0, last + 1));
    end[last] = byte + 1;
    return end;
  }
  return Uint8Array.of(0);
}

/** Returns whether a range has no `rangeEnd` and so selects a single key. */
export function isOneKey(range: KeyRange<Uint8Array>): boolean {
  return range.rangeEnd === undefined || range.rangeEnd.length === 0;
}

/** Returns the interval of a range. A single key becomes the interval up to its direct successor. */
export function intervalOf(range: KeyRange<Uint8Array>): KeyInterval {
  const first = textOf(range.key);
  if (range.rangeEnd === undefined || range.rangeEnd.length === 0) return { first, end: successorOf(first) };
  const end = textOf(range.rangeEnd);
  return { first, end: end === '\0' ? undefined : end };
}

/** Returns whether an interval contains a key. */
export function contains({ first, end }: KeyInterval, key: KeyText): boolean {
  return first <= key && (end === undefined || key < end);
}

/** Checks a caller's key and returns it as bytes. */
export function keyOf(source: ByteSource): Bytes {
  return bytesOf(checkKey(source));
}

/** Returns a caller's byte string as bytes; not copied if it is a `Uint8Array`. */
export function bytesOf(source: ByteSource): Bytes {
  return typeof source === 'string' ? encodeUtf8(source) : (source as Bytes);
}

/** Throws if a key is empty. */
export function checkKey(source: ByteSource): ByteSource {
  if (source.length > 0) return source;
  throw new InvalidArgumentError('a key is empty: it must have at least 1 byte');
}

/** Returns the range of the keys with a prefix; all keys for an empty prefix. */
export function keysWith(prefix: Uint8Array): KeyRange<Uint8Array> {
  return { key: prefix.length === 0 ? Uint8Array.of(0) : prefix, rangeEnd: prefixRangeEnd(prefix) };
}
