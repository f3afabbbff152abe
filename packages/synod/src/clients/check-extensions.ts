/** Refuses MessagePack from a client that would expand when it is decoded. */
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

/**
 * Checks MessagePack from a client in linear time, before it is decoded. The decoder has extensions, such as references
 * and bundled strings, that can expand a short message to gigabytes. Only the extensions needed for plain data are
 * accepted. The formats are those of the MessagePack specification, section "Formats".
 *
 * @throws DecodeError for an extension that is not allowed, and RangeError when the message ends within a header.
 */
export function checkExtensions(bytes: Buffer): void {
  let position = 0;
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
    return 2 << (format & 1); // array, map
  };
  while (position < bytes.length) {
    const length = lengthOf(read(1));
    position += length;
  }
}

function isAllowed(type: number, format: number, length: number, next: number): boolean {
  // Records and sets are followed by an array that lists their keys.
  if (type === extensionTypes.record || type === extensionTypes.set)
    return format === 0xd4 && (next >> 4 === 9 || next === 0xdc || next === 0xdd);
  if (type === extensionTypes.bigint) return length <= bigintBytesMax + 8; // with a word for the sign
  return type === extensionTypes.undefined || type === extensionTypes.bytes || type === extensionTypes.date;
}
