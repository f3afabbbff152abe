/**
 * Decides whether an invalid batch at the end of a log can be a torn write. After the last batch, the file either ends
 * or contains only zeros. A disk writes each sector completely or not at all. So if a crash interrupted a write, at
 * least one sector is missing: it contains zeros or is beyond the end of the file. If every sector of an invalid batch
 * contains data, the batch was written completely and damaged later. etcd uses the same rule (`isTornEntry` in its
 * `server/storage/wal/decoder.go`).
 */

/** An invalid batch at the end of the last segment. */
export interface BrokenEnd {
  /** Offset of the batch in its file. */
  readonly offset: number;
  /** All bytes from there to the end of the file. */
  readonly bytes: Uint8Array;
  /** Length of the batch in bytes; `undefined` if its header is damaged too. */
  readonly lengthBytes: number | undefined;
  /** Number of bytes that the disk writes atomically. */
  readonly sectorBytes: number;
}

/** Minimum length of a batch in bytes. */
const leastBytes = 16;

/**
 * Returns the reason why an invalid batch cannot be a torn write.
 *
 * @param end - The invalid batch.
 * @returns `undefined` when it can be a torn write.
 */
export function reasonNotTorn({ offset, bytes, lengthBytes, sectorBytes }: BrokenEnd): string | undefined {
  const known = lengthBytes ?? leastBytes;
  if (known > bytes.length) return undefined;
  // The next batch is written only after this one is durable, so any later data proves that this batch was complete.
  if (lengthBytes !== undefined && !isZero(bytes, known, bytes.length)) return 'followed by a later write';
  for (let start = 0; start < known; ) {
    const end = Math.min(known, start + sectorBytes - ((offset + start) % sectorBytes));
    if (isZero(bytes, start, end)) return undefined;
    start = end;
  }
  return `with data in every sector of ${sectorBytes} bytes, so it was written completely`;
}

/**
 * Returns whether all bytes in a range are zero.
 *
 * @param bytes - Array that contains the range.
 * @param start - Offset of the first byte.
 * @param end - Offset after the last byte.
 */
export function isZero(bytes: Uint8Array, start: number, end: number): boolean {
  for (let position = start; position < end; position++) if (bytes[position] !== 0) return false;
  return true;
}
