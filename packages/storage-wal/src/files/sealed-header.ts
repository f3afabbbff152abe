/**
 * The header of every file of the storage: one sealed (checksummed) frame that starts with the file type and its format
 * version. This way, a damaged file, a file of another type and a file of a later release give three different errors.
 */
import { ByteReader, ByteWriter, DecodeError, encodeUtf8, type Incarnation, isSynodError } from '@synod/core';
import { parseIncarnation } from '@synod/core/toolkit';
import { openFrame, sealFrame } from '@synod/integrity';
import { StorageCorruptError, StorageVersionError } from '../errors.js';

const headerBytesMax = 1 << 24;

/** Type and version of a file. */
export interface FileFormat {
  /** File type, in ASCII, at the start of the header. */
  readonly kind: string;
  /** Version that this code reads and writes, 1 to 255. */
  readonly version: number;
}

/**
 * Encodes and seals a header.
 *
 * @param write - Writes the fields after type and version.
 */
export function sealHeader(format: FileFormat, write: (writer: ByteWriter) => void): Uint8Array {
  const writer = new ByteWriter();
  writer.raw(encodeUtf8(format.kind));
  writer.u8(format.version);
  write(writer);
  return sealFrame(writer.view());
}

/**
 * Decodes a header.
 *
 * @param bytes - Start of the file.
 * @param file - Path of the file, for errors.
 * @param read - Reads all fields after type and version.
 * @returns The result of `read`, and the offset after the header.
 * @throws {@link StorageCorruptError} when it is not a valid header of that type, {@link StorageVersionError} when its
 * version is not supported.
 */
export function openHeader<Header>(
  bytes: Uint8Array,
  format: FileFormat,
  file: string,
  read: (reader: ByteReader) => Header,
): { readonly header: Header; readonly end: number } {
  const opened = openFrame(bytes, 0, { frameBytesMax: headerBytesMax });
  if (opened.type === 'incomplete') throw damaged(format, file, `only ${bytes.length} bytes`);
  if (opened.type === 'damaged') throw damaged(format, file, `a frame with an invalid ${opened.reason}`);
  try {
    const reader = new ByteReader(opened.payload);
    const kind = reader.raw(format.kind.length);
    if (kind.some((byte, position) => byte !== format.kind.charCodeAt(position))) {
      throw damaged(format, file, 'a file of another kind');
    }
    const version = reader.u8();
    if (version !== format.version) throw new StorageVersionError(file, version, format.version);
    const header = read(reader);
    reader.end();
    return { header, end: opened.end };
  } catch (error) {
    if (isSynodError(error) && error.code === 'DECODE_FAILED') throw damaged(format, file, error.message);
    throw error;
  }
}

/**
 * Decodes a file that consists of a header only.
 *
 * @param bytes - The whole file.
 * @param format - As for {@link openHeader}.
 * @param file - As for {@link openHeader}.
 * @param read - As for {@link openHeader}.
 * @throws The errors of {@link openHeader}, and {@link StorageCorruptError} when anything follows the header.
 */
export function openHeaderFile<Header>(
  bytes: Uint8Array,
  format: FileFormat,
  file: string,
  read: (reader: ByteReader) => Header,
): Header {
  const { header, end } = openHeader(bytes, format, file, read);
  if (end === bytes.length) return header;
  const found = `${bytes.length - end} additional bytes`;
  throw new StorageCorruptError(file, end, 'the end of the file', found);
}

function damaged(format: FileFormat, file: string, found: string): StorageCorruptError {
  return new StorageCorruptError(file, 0, `a sealed ${format.kind} header`, found);
}

const incarnationLength = 16;

/**
 * Writes an incarnation (the random id of a storage) as 16 bytes.
 *
 * @param incarnation - 32 lower-case hexadecimal digits.
 * @throws InvalidArgumentError when it is not a valid incarnation.
 */
export function writeIncarnation(writer: ByteWriter, incarnation: Incarnation): void {
  parseIncarnation(incarnation);
  for (let position = 0; position < incarnation.length; position += 2) {
    writer.u8(Number.parseInt(incarnation.slice(position, position + 2), 16));
  }
}

/** Reads an incarnation. */
export function readIncarnation(reader: ByteReader): Incarnation {
  let digits = '';
  for (const byte of reader.raw(incarnationLength)) digits += byte.toString(16).padStart(2, '0');
  return digits;
}

/**
 * Reads the number of the consensus group. This is a reserved field in log records and snapshots, and is always 0.
 *
 * @throws {@link DecodeError} for any other number.
 */
export function readGroupNumber(reader: ByteReader): void {
  const group = reader.varint();
  if (group !== 0) throw new DecodeError(`data of consensus group ${group}: a storage holds only group 0`);
}
