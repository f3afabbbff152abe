/**
 * File format of snapshots, `snapshots/0/INDEX-TERM.snapshot`. A file gets this name only when it is complete and
 * durable.
 *
 * ```text
 * header    sealed header: "synod-snapshot", u8 version 1, u8 0, then varints for index, term and chunk length,
 *           then the membership
 * chunks    one frame each: u8 1, then the data: chunk length bytes, in the last chunk possibly fewer
 * trailer   one frame: u8 2, number of bytes in all chunks, u32 low and u32 high
 * ```
 *
 * The checksum of each chunk uses a salt derived from the header and the chunk's number, and the trailer's checksum
 * uses a salt derived from the header. So the checksum fails if a chunk is misplaced or belongs to another snapshot.
 * All chunks except the last have the same length, so any offset can be read directly.
 */
import {
  ByteReader,
  ByteWriter,
  DecodeError,
  type LogPosition,
  readMembership,
  type SnapshotMeta,
  writeMembership,
} from '@synod/core';
import { crc32c, frameOverheadBytes } from '@synod/integrity';
import { type FileFormat, openHeader, readGroupNumber, sealHeader } from '../files/sealed-header.js';

/** Directory of the snapshots. */
export const snapshotsDirectory = 'snapshots';
/** The only subdirectory of `snapshotsDirectory`. It contains the snapshot files. */
export const snapshotFilesDirectory = `${snapshotsDirectory}/0`;

const format: FileFormat = { kind: 'synod-snapshot', version: 1 };
const wordSize = 0x1_0000_0000;
const chunkBytesMax = 1 << 24;
/** First byte of a chunk's payload. */
export const chunkMark = 1;
/** First byte of the payload of the trailer. */
export const trailerMark = 2;
/** The trailer uses the salt of this chunk number, which no real chunk can have. */
const trailerNumber = 0xffff_ffff;

/** Overhead of a chunk's frame, in bytes. */
export const chunkOverheadBytes = frameOverheadBytes + 1;

/** Length of the trailer's frame in bytes. */
export const trailerBytes = frameOverheadBytes + 9;

/** Content of a snapshot header. */
export interface SnapshotHeader {
  /** Position and membership of the snapshot. */
  readonly meta: SnapshotMeta;
  /** Length of each chunk except the last, in bytes. */
  readonly chunkBytes: number;
}

/** Returns the path of a snapshot. */
export function snapshotPath(meta: LogPosition): string {
  return `${snapshotFilesDirectory}/${fileName(meta)}`;
}

/**
 * Returns the position that a snapshot's file name contains.
 *
 * @param name - File name without directory.
 * @returns `undefined` when it is not the name of a snapshot.
 */
export function snapshotPosition(name: string): LogPosition | undefined {
  const match = /^(\d{1,16})-(\d{1,16})\.snapshot$/.exec(name);
  const position = { index: Number(match?.[1]), term: Number(match?.[2]) };
  return name === fileName(position) ? position : undefined;
}

function fileName({ index, term }: LogPosition): string {
  return `${index}-${term}.snapshot`;
}

/** Encodes a snapshot header. */
export function encodeSnapshotHeader(header: SnapshotHeader): Uint8Array {
  return sealHeader(format, (writer) => {
    writer.u8(0);
    writer.varint(header.meta.index);
    writer.varint(header.meta.term);
    writer.varint(header.chunkBytes);
    writeMembership(writer, header.meta.membership);
  });
}

/**
 * Decodes a snapshot header.
 *
 * @param bytes - Start of the file, long enough for any header, or the whole file.
 * @param file - Path of the file, for errors.
 * @returns The header and the offset of the first chunk.
 * @throws {@link StorageCorruptError} when the header is damaged, {@link StorageVersionError} when its format version
 * is unknown.
 */
export function decodeSnapshotHeader(
  bytes: Uint8Array,
  file: string,
): { readonly header: SnapshotHeader; readonly end: number } {
  return openHeader(bytes, format, file, (reader) => {
    readGroupNumber(reader);
    const index = reader.varint();
    const term = reader.varint();
    const chunkBytes = reader.varint();
    if (chunkBytes < 1 || chunkBytes > chunkBytesMax) {
      throw new DecodeError(`chunkBytes is ${chunkBytes}: it must be from 1 to ${chunkBytesMax}`);
    }
    return { meta: { index, term, membership: readMembership(reader) }, chunkBytes };
  });
}

/**
 * Returns the salt of a chunk's frame.
 *
 * @param header - The encoded header.
 * @param number - Number of the chunk, from 0.
 */
export function chunkSalt(header: Uint8Array, number: number): number {
  const writer = new ByteWriter(4);
  writer.u32(number);
  return crc32c(writer.view(), crc32c(header));
}

/**
 * Returns the salt of the trailer's frame.
 *
 * @param header - The encoded header.
 */
export function trailerSalt(header: Uint8Array): number {
  return chunkSalt(header, trailerNumber);
}

/**
 * Writes the trailer's payload.
 *
 * @param writer - Receives the bytes, within the trailer's frame.
 */
export function writeTrailer(writer: ByteWriter, bytesTotal: number): void {
  writer.u8(trailerMark);
  writer.u32(bytesTotal % wordSize);
  writer.u32(Math.floor(bytesTotal / wordSize));
}

/** Returns the total length of the chunks, from the eight bytes that follow the mark of the trailer. */
export function readTrailer(bytes: Uint8Array): number {
  const reader = new ByteReader(bytes);
  return reader.u32() + reader.u32() * wordSize;
}

/**
 * Returns the expected length of a snapshot file in bytes.
 *
 * @param chunkBytes - Length of each chunk except the last, in bytes.
 */
export function snapshotFileBytes(headerBytes: number, chunkBytes: number, bytesTotal: number): number {
  const chunks = Math.ceil(bytesTotal / chunkBytes);
  return headerBytes + chunks * chunkOverheadBytes + bytesTotal + trailerBytes;
}
