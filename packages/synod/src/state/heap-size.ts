/**
 * Estimates the memory that copies of plain data take in V8. It can be ten times their `plainSize`: an array with one
 * element takes 180 bytes, and an empty Map 200. Strings count as nothing, because a copy shares them. The gaps between
 * integer keys count although a copy has none, because decoding it from the log creates them for a moment.
 */
import { gapBytesOf } from '@synod/core/toolkit';

/** An object with more properties is stored as a hash table. */
const compactNamesMax = 128;

/** For each type, the bytes of a copy without the objects that it refers to. */
export const ownBytes = {
  object: (names: readonly string[]) =>
    56 + names.length * (names.length > compactNamesMax ? 64 : 16) + gapBytesOf(names),
  array: (length: number) => (length === 0 ? 32 : 176 + 12 * length),
  collection: (size: number) => 200 + 48 * size,
  bytes: (length: number) => 200 + length,
  date: 112,
} as const;

/** Estimates the bytes of a copy that `copyPlain` has made. */
export function heapSize(value: unknown): number {
  if (typeof value !== 'object' || value === null) return 0;
  if (value instanceof Uint8Array) return ownBytes.bytes(value.length);
  if (value instanceof Date) return ownBytes.date;
  if (value instanceof Set) return ownBytes.collection(value.size);
  if (value instanceof Map) return ownBytes.collection(value.size) + sumOf(value.values());
  if (Array.isArray(value)) return ownBytes.array(value.length) + sumOf(value);
  return ownBytes.object(Object.keys(value)) + sumOf(Object.values(value));
}

function sumOf(values: Iterable<unknown>): number {
  let bytes = 0;
  for (const value of values) bytes += heapSize(value);
  return bytes;
}
