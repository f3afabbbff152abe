/**
 * The file `wal/closed`. It exists between a clean close and the next open, and records exactly where the log ends.
 * While the file exists, a short or damaged log tail cannot be a torn write and is reported as corruption. The file is
 * durably deleted before anything is appended. Format: one sealed (checksummed) header with "synod-closed", u8 version
 * 1, then varints for the last segment, its length in bytes and the number of the next batch.
 */
import { StorageCorruptError } from '../errors.js';
import { type FileFormat, openHeaderFile, sealHeader } from '../files/sealed-header.js';
import { segmentPath, walDirectory } from './segment.js';

/** Path of the file. */
export const closedMarkPath = `${walDirectory}/closed`;

const format: FileFormat = {
  kind: 'synod-closed',
  version: 1,
  advice:
    'This disk has lost data that was synced. If you know that the log itself is undamaged, remove this file: ' +
    'the log is then recovered as after a crash',
};

/** End of the log when it was closed. */
export interface ClosedMark {
  /** Number of the last segment. */
  readonly segment: number;
  /** Length of that segment in bytes. */
  readonly lengthBytes: number;
  /** Number of the next batch. */
  readonly nextBatch: number;
}

/**
 * Encodes the content of the file.
 *
 * @param mark - End of the log.
 */
export function encodeClosedMark(mark: ClosedMark): Uint8Array {
  return sealHeader(format, (writer) => {
    writer.varint(mark.segment);
    writer.varint(mark.lengthBytes);
    writer.varint(mark.nextBatch);
  });
}

/**
 * Decodes the content of the file.
 *
 * @param bytes - The whole file.
 * @throws {@link StorageCorruptError} when the file is damaged, {@link StorageVersionError} when its format version is
 * unknown.
 */
export function decodeClosedMark(bytes: Uint8Array): ClosedMark {
  return openHeaderFile(bytes, format, closedMarkPath, (reader) => ({
    segment: reader.varint(),
    lengthBytes: reader.varint(),
    nextBatch: reader.varint(),
  }));
}

/**
 * Checks that the log still ends at the position recorded at the last close.
 *
 * @param mark - End of the log according to the file.
 * @param found - Actual end of the last valid batch, and length of the file.
 * @throws {@link StorageCorruptError} when they differ.
 */
export function checkClosedMark(mark: ClosedMark, found: ClosedMark & { readonly fileBytes: number }): void {
  const same =
    mark.segment === found.segment &&
    mark.lengthBytes === found.lengthBytes &&
    mark.lengthBytes === found.fileBytes &&
    mark.nextBatch === found.nextBatch;
  if (same) return;
  throw new StorageCorruptError({
    file: segmentPath(found.segment),
    offset: found.lengthBytes,
    expected: `the log as it was closed, in segment ${mark.segment} with ${mark.lengthBytes} bytes and next batch ${mark.nextBatch}`,
    found: `segment ${found.segment} with ${found.fileBytes} bytes, valid up to ${found.lengthBytes}, and next batch ${found.nextBatch}`,
  });
}
