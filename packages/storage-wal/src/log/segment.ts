/**
 * One file of the log. Segments are numbered: `wal/00000001.log`, `wal/00000002.log` and so on. Each begins with a
 * sealed (checksummed) header of fixed length:
 *
 * ```text
 * bytes   content
 *     9   "synod-wal"
 *     1   format version, 1
 *    16   incarnation (random id) of the storage
 *     4   number of the segment, u32
 *     8   number of its first batch, u32 low and u32 high
 * ```
 *
 * A segment is prepared under a temporary name and renamed only when its header is durable. So a segment with a damaged
 * header was damaged later, not by a crash during creation. The checksums of the frames after the header use a salt
 * derived from incarnation and segment number. So neither a client's data nor a frame of another file can be mistaken
 * for a batch of this segment.
 */
import { ByteWriter, type Incarnation } from '@synod/core';
import { crc32c, frameOverheadBytes } from '@synod/integrity';
import {
  type FileFormat,
  openHeader,
  readIncarnation,
  sealHeader,
  writeIncarnation,
} from '../files/sealed-header.js';

/** Directory of the segments. */
export const walDirectory = 'wal';

/** Suffix of a segment that is not in use yet. */
export const preparedSuffix = '.tmp';

/** Maximum segment number, because numbers are stored as u32. */
export const segmentSequenceMax = 0xffff_ffff;

const format: FileFormat = { kind: 'synod-wal', version: 1 };
const wordSize = 0x1_0000_0000;

/** Length of a segment header in bytes, including its frame. */
export const segmentHeaderBytes = frameOverheadBytes + format.kind.length + 1 + 16 + 4 + 8;

/** Content of a segment header. */
export interface SegmentHeader {
  /** Incarnation of the storage that the segment belongs to. */
  readonly incarnation: Incarnation;
  /** Number of the segment, from 1. */
  readonly sequence: number;
  /** Number of the first batch in the segment. */
  readonly firstBatch: number;
}

/**
 * Returns the path of a segment.
 *
 * @param sequence - Number of the segment.
 */
export function segmentPath(sequence: number): string {
  return `${walDirectory}/${String(sequence).padStart(8, '0')}.log`;
}

/**
 * Returns the segment number that a file name contains.
 *
 * @param name - File name without directory.
 * @returns `undefined` when it is not the name of a segment.
 */
export function segmentSequence(name: string): number | undefined {
  const sequence = Number(name.slice(0, -'.log'.length));
  const isName = Number.isSafeInteger(sequence) && `${walDirectory}/${name}` === segmentPath(sequence);
  return isName ? sequence : undefined;
}

/** Returns whether a file name is that of a segment, followed by `suffix`. */
export function isSegmentWith(name: string, suffix: string): boolean {
  return name.endsWith(suffix) && segmentSequence(name.slice(0, -suffix.length)) !== undefined;
}

/**
 * Returns the salt with which the frames of a segment are sealed.
 *
 * @param incarnation - Incarnation of the storage.
 * @param sequence - Number of the segment.
 */
export function segmentSalt(incarnation: Incarnation, sequence: number): number {
  const writer = new ByteWriter(20);
  writeIncarnation(writer, incarnation);
  writer.u32(sequence);
  return crc32c(writer.view());
}

/**
 * Encodes a segment header.
 *
 * @param header - Content of the header.
 */
export function encodeSegmentHeader(header: SegmentHeader): Uint8Array {
  return sealHeader(format, (writer) => {
    writeIncarnation(writer, header.incarnation);
    writer.u32(header.sequence);
    writer.u32(header.firstBatch % wordSize);
    writer.u32(Math.floor(header.firstBatch / wordSize));
  });
}

/**
 * Decodes a segment header.
 *
 * @param bytes - The first {@link segmentHeaderBytes} of the file, or fewer if it is shorter.
 * @param file - Path of the segment, for errors.
 * @throws {@link StorageCorruptError} when the header is damaged, {@link StorageVersionError} when its format version
 * is unknown.
 */
export function decodeSegmentHeader(bytes: Uint8Array, file: string): SegmentHeader {
  const { header } = openHeader(bytes, format, file, (reader) => {
    const incarnation = readIncarnation(reader);
    const sequence = reader.u32();
    const low = reader.u32();
    return { incarnation, sequence, firstBatch: reader.u32() * wordSize + low };
  });
  return header;
}
