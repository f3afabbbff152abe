/** Finds out what MessagePack from a client would become in memory, before it is decoded. */
import { DecodeError } from '@synod/core';
import { bigintBytesMax } from '../state/plain-data.js';

/** Types of the extensions of msgpackr. */
const extensionTypes = {
  undefined: 0,
  bigint: 0x42,
  record: 0x72,
  set: 0x73,
  bytes: 0x74,
  date: 0xff,
} as const;

/** Estimated memory of a decoded value without its content, in bytes. Maps, sets and byte arrays need the most. */
const heapBytes = { slot: 8, boxed: 32, object: 64, large: 256 };

/** What is known about a message that is not decoded yet. */
interface Inspection {
  /** Estimated memory of the decoded message. */
  readonly decodedBytes: number;
  /** The encoding of its first element. */
  readonly number: Buffer;
}

/**
 * Checks MessagePack from a client in linear time, before it is decoded. The decoder has extensions, such as references
 * and bundled strings, that can expand a short message to gigabytes. Only the extensions needed for plain data are
 * accepted. The formats are those of the MessagePack specification, section "Formats".
 *
 * @throws DecodeError for an extension that is not allowed or a wrong length, and RangeError when the message ends within a header.
 */
export function inspectMessage(bytes: Buffer): Inspection {
  let position = 0;
  let elements = 0;
  const read = (width: number) => {
    position += width;
    return bytes.readUIntBE(position - width, width);
  };
  const extension = (length: number, format: number) => {
    const type = read(1);
    if (isAllowed(type, format, length, bytes[position + length] ?? 0)) return length;
    throw new DecodeError(`a message contains the extension ${type}, which is not plain data`);
  };
  /** Reads the rest of a header, and returns the number of bytes until the next header. */
  const lengthOf = (format: number): number => {
    if (format >= 0xa0 && format <= 0xbf) return format - 0xa0; // fixstr
    if (format <= 0xc3 || format >= 0xe0) return 0;
    if (format <= 0xc6) return read(1 << (format - 0xc4)); // bin
    if (format <= 0xc9) return extension(read(1 << (format - 0xc7)), format); // ext
    if (format <= 0xd3) return 1 << (format & 3); // float, uint, int
    if (format <= 0xd8) return extension(1 << (format - 0xd4), format); // fixext
    if (format <= 0xdb) return read(1 << (format - 0xd9)); // str
    elements += read(2 << (format & 1)); // array, map
    return 0;
  };
  let decodedBytes = bytes.length;
  let numberEnd = 0;
  for (let count = 0; position < bytes.length; count++) {
    const format = read(1);
    const length = lengthOf(format);
    position += length;
    decodedBytes += heapBytesOf(format);
    if (count === 1) numberEnd = position;
  }
  // The decoder allocates an array at its announced length.
  if (elements > bytes.length) throw new DecodeError('a message announces more elements than it has bytes');
  return { decodedBytes, number: bytes.subarray(1, numberEnd) };
}

function heapBytesOf(format: number): number {
  // For msgpackr, the integers from 0x40 begin an object whose keys were defined earlier.
  if (format < 0x40 || format >= 0xe0) return heapBytes.slot;
  if (format < 0x80 || format >> 4 === 9 || format === 0xdc || format === 0xdd) return heapBytes.object;
  if (format < 0x90 || format >= 0xde) return heapBytes.large; // map
  if (format < 0xc0 || format >= 0xd9) return heapBytes.boxed; // str
  if (format < 0xc4) return heapBytes.slot; // nil, bool
  return format < 0xca || format >= 0xd4 ? heapBytes.large : heapBytes.boxed; // bin and ext, or a number
}

function isAllowed(type: number, format: number, length: number, next: number): boolean {
  // Records and sets are followed by an array that lists their keys.
  if (type === extensionTypes.record || type === extensionTypes.set)
    return format === 0xd4 && (next >> 4 === 9 || next === 0xdc || next === 0xdd);
  if (type === extensionTypes.bigint) return length <= bigintBytesMax + 8; // with a word for the sign
  return type === extensionTypes.undefined || type === extensionTypes.bytes || type === extensionTypes.date;
}
