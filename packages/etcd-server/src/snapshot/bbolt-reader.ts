/** Reads the buckets of a bbolt file, one tree node at a time. The file is not trusted. */
import { DecodeError } from '@synod/core';
import {
  branch,
  bucketBytes,
  type Entry,
  elementBytes,
  header,
  leaf,
  meta,
  metaChecksum,
  pageTypes,
  signature,
} from './bbolt-format.js';

/** Random access to a file. */
export interface ByteFile {
  readonly size: number;
  /** Throws if the range exceeds the file. */
  read(offset: number, length: number): Buffer;
}

const depthMax = 64;

/** A bbolt file. Damage causes a DecodeError, or a RangeError if an offset is outside its page. */
export class BboltReader {
  readonly #file: ByteFile;
  readonly #pageBytes: number;
  readonly #buckets = new Map<string, Buffer>();

  constructor(file: ByteFile) {
    this.#file = file;
    const first = this.#meta(0);
    this.#pageBytes = first.readUInt32LE(meta.pageBytes);
    const second = this.#meta(this.#pageBytes);
    const newest =
      second.readBigUInt64LE(meta.transaction) > first.readBigUInt64LE(meta.transaction) ? second : first;
    for (const [name, bucket] of this.#walk(newest.readBigUInt64LE(meta.root)))
      this.#buckets.set(name.toString(), bucket);
  }

  /** Returns whether a bucket exists. */
  has(name: string): boolean {
    return this.#buckets.has(name);
  }

  /** Returns the entries of a bucket in the order of their keys; none if the bucket does not exist. */
  entries(name: string): Iterable<Entry> {
    const bucket = this.#buckets.get(name);
    if (bucket === undefined) return [];
    const root = bucket.readBigUInt64LE();
    return root === 0n ? leafEntries(bucket.subarray(bucketBytes)) : this.#walk(root);
  }

  /** Finds a value by scanning its bucket. */
  find(name: string, key: string): Buffer | undefined {
    return [...this.entries(name)].find(([each]) => each.toString() === key)?.[1];
  }

  /**
   * Reads a meta page. Unlike bbolt, the reader does not fall back to the other meta page if one is damaged, because
   * the other page could refer to older data.
   */
  #meta(offset: number): Buffer {
    const page = this.#file.read(offset, meta.bytes);
    if (
      page.readUInt32LE(meta.magic) !== signature.magic ||
      page.readUInt32LE(meta.version) !== signature.version
    )
      throw new DecodeError(`it is not a bbolt file of version ${signature.version}`);
    if (page.readBigUInt64LE(meta.checksum) !== metaChecksum(page))
      throw new DecodeError('the checksum of a meta page does not match');
    return page;
  }

  *#walk(id: bigint, depth = 0, budget = { bytes: this.#file.size }): Generator<Entry> {
    const node = this.#node(id);
    budget.bytes -= node.length;
    if (budget.bytes < 0 || depth > depthMax) throw new DecodeError('its pages do not form a tree');
    if (node.readUInt16LE(header.type) !== pageTypes.branch) return yield* leafEntries(node);
    for (const element of elementOffsets(node))
      yield* this.#walk(node.readBigUInt64LE(element + branch.child), depth + 1, budget);
  }

  #node(id: bigint): Buffer {
    const offset = Number(id) * this.#pageBytes;
    const page = this.#file.read(offset, this.#pageBytes);
    if (page.readBigUInt64LE(header.id) !== id) throw new DecodeError(`page ${id} has a wrong id`);
    const overflow = page.readUInt32LE(header.overflow);
    return overflow === 0 ? page : this.#file.read(offset, (1 + overflow) * this.#pageBytes);
  }
}

function leafEntries(node: Buffer): Entry[] {
  if (node.readUInt16LE(header.type) !== pageTypes.leaf)
    throw new DecodeError('a page of a tree is neither a branch nor a leaf');
  let previousEnd = 0;
  return elementOffsets(node).map((element) => {
    const key = element + node.readUInt32LE(element + leaf.position);
    const value = key + node.readUInt32LE(element + leaf.keyBytes);
    const end = value + node.readUInt32LE(element + leaf.valueBytes);
    if (key < previousEnd || end > node.length)
      throw new DecodeError('an entry overlaps another or exceeds its page');
    previousEnd = end;
    return [node.subarray(key, value), node.subarray(value, end)];
  });
}

function elementOffsets(node: Buffer): number[] {
  return Array.from(
    { length: node.readUInt16LE(header.count) },
    (_, index) => header.bytes + index * elementBytes,
  );
}
