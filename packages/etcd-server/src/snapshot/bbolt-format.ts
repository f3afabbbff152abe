/**
 * The file format of bbolt, version 2 (github.com/etcd-io/bbolt), in which etcd stores its data. Integers are
 * little-endian.
 *
 * A file consists of pages. Pages 0 and 1 are meta pages, and the one with the higher transaction id names the root
 * of a B+tree whose values are buckets. Each bucket is another B+tree. A tree node has a header, a table of elements,
 * and then their keys and values; it may overflow into the following pages.
 */

/** A key and its value in a bucket. */
export type Entry = readonly [key: Buffer, value: Buffer];

/** Offsets of the fields in a page header. `bytes` is the size of the header. */
export const header = { id: 0, type: 8, count: 10, overflow: 12, bytes: 16 } as const;
/** Types of pages. */
export const pageTypes = { branch: 1, leaf: 2, meta: 4, freeList: 16 } as const;
/** Offsets in a meta page, and the size of the used part. */
export const meta = {
  magic: 16,
  version: 20,
  pageBytes: 24,
  root: 32,
  freeList: 48,
  pages: 56,
  transaction: 64,
  checksum: 72,
  bytes: 80,
} as const;
/** Values that identify the format. */
export const signature = { magic: 0xed0cdaed, version: 2 } as const;
/**
 * Offsets in an element of a leaf. `position` is the distance from the element to its key, and the value follows the
 * key.
 */
export const leaf = { isBucket: 0, position: 4, keyBytes: 8, valueBytes: 12 } as const;
/** Offsets in an element of a branch. The element's key is the first key of its child node. */
export const branch = { position: 0, keyBytes: 4, child: 8 } as const;
/** Size of both kinds of elements. */
export const elementBytes = 16;
/**
 * Size of the header in a bucket's value. The header begins with the page id of the bucket's root. If this id is 0, the
 * bucket is stored inline, as a leaf page after the header.
 */
export const bucketBytes = 16;

/** Returns the checksum of a meta page: FNV-1a with 64 bits. */
export function metaChecksum(page: Buffer): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of page.subarray(meta.magic, meta.checksum))
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}
