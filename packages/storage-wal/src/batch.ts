/**
 * A batch contains all writes that one sync makes durable, and is stored as one sealed (checksummed) frame. A crash
 * keeps either the whole batch or none of it (group commit, Gray & Reuter, "Transaction Processing", 1993, §9). The
 * payload of the frame is the batch number (64 bits, low u32 first), followed by records. Batches are numbered
 * consecutively across all segments, so a batch that is missing, misplaced or from another file is detected.
 */
import { ByteReader, type ByteWriter, DecodeError } from '@synod/core';
import { beginFrame, endFrame, frameOverheadBytes } from '@synod/integrity';
import { decodeRecord, type LogRecord } from './record.js';

/** Number of bytes in a batch before its first record. */
export const batchOverheadBytes = frameOverheadBytes + 8;

const wordSize = 0x1_0000_0000;

/** A decoded batch. */
export interface Batch {
  /** Number of the batch, from 1. */
  readonly number: number;
  /** Its records, in order. Their byte arrays are views into the source. */
  readonly records: readonly LogRecord[];
}

/**
 * Starts a batch; the caller then appends its records to the writer.
 *
 * @param writer - Buffer for the batch; cleared first.
 */
export function beginBatch(writer: ByteWriter): void {
  writer.clear();
  beginFrame(writer);
  writer.u32(0);
  writer.u32(0);
}

/**
 * Numbers and seals a batch that {@link beginBatch} started.
 *
 * @param writer - Buffer with the batch.
 * @param number - Number of the batch. It is known only when the batch is written to disk.
 * @param salt - Salt of the segment that the batch is written to.
 */
export function sealBatch(writer: ByteWriter, number: number, salt: number): void {
  writer.patchU32(frameOverheadBytes, number % wordSize);
  writer.patchU32(frameOverheadBytes + 4, Math.floor(number / wordSize));
  endFrame(writer, 0, salt);
}

/**
 * Decodes the payload of a valid frame as a batch.
 *
 * @param payload - The frame's payload.
 * @param onRecord - Called with the start and end offset of each record in the payload, for inspection tools.
 * @throws {@link DecodeError} when it is not a valid batch.
 */
export function decodeBatch(payload: Uint8Array, onRecord?: (from: number, end: number) => void): Batch {
  const reader = new ByteReader(payload);
  const low = reader.u32();
  const number = reader.u32() * wordSize + low;
  if (!Number.isSafeInteger(number)) throw new DecodeError(`batch number ${number} is above 2^53 - 1`);
  const records: LogRecord[] = [];
  while (reader.remaining > 0) {
    const from = reader.position;
    records.push(decodeRecord(reader));
    onRecord?.(from, reader.position);
  }
  return { number, records };
}
