/**
 * The file format of bbolt, version 2 (github.com/etcd-io/bbolt), in which etcd stores its data. Integers are
 * little-endian.
 *
 * A file consists of pages. Pages 0 and 1 are meta pages, and the one with the higher transaction id names the root
 * of a B+tree whose values are buckets. Each bucket is another B+tree. A tree node has a header, a table of elements,
 * and then their keys and values; it may overflow into the following pages.
 */

import { setImmediate } from 'node:timers/promises';
import { DecodeError } from '@synod/core';

/** A key and its value in a bucket. */
export type Entry = readonly [key: Buffer, value: Buffer];

/** Offsets of the fields in a page header. `bytes` is the size of the header. */
export const header = { id: 0, type: 8, count: 10, overflow: 12, bytes: 16 } as const;
/** Types of pages. */
export const pageTypes = { branch: 1, leaf: 2, meta: 4, freeList: 16 } as const;
/** Offsets in a meta page, and the size of the used part. */
const meta = {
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
const signature = { magic: 0xed0cdaed, version: 2 } as const;
/**
 * Offsets in an element of a leaf. `position` is the distance from the element to its key, and the value follows the
 * key.
 */
const leaf = { isBucket: 0, position: 4, keyBytes: 8, valueBytes: 12 } as const;
/** Offsets in an element of a branch. The element's key is the first key of its child node. */
export const branch = { position: 0, keyBytes: 4, child: 8 } as const;
/** Size of both kinds of elements. */
const elementBytes = 16;
/**
 * Size of the header in a bucket's value. The header begins with the page id of the bucket's root. If this id is 0, the
 * bucket is stored inline, as a leaf page after the header.
 */
const bucketBytes = 16;

/** Returns the checksum of a meta page: FNV-1a with 64 bits. */
function metaChecksum(page: Buffer): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of page.subarray(meta.magic, meta.checksum))
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  return hash;
}

/** Random access to a file. */
export interface ByteFile {
  readonly size: number;
  /** Throws if the range exceeds the file. */
  read(offset: number, length: number): Buffer;
}

const depthMax = 64;

/**
 * Reads the buckets of a bbolt file, one tree node at a time. The file is not trusted. Damage causes a
 * DecodeError, or a RangeError if an offset is outside its page.
 */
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

// Writes a bbolt file as a stream. Trees are built from the leaves up, so the root comes last. But the meta pages,
// which come first, must contain the root's page id. So a first pass computes the layout and a second pass writes the
// pages. This needs only one key per leaf in memory.

/** Buckets by name. Each function returns the same entries every time, in ascending order of their keys. */
export type Buckets = Readonly<Record<string, () => Iterable<Entry>>>;

interface TreeNode {
  readonly id: number;
  readonly pages: number;
  /**
   * A node of kind `buckets` is a leaf of the root tree, and its values are buckets. The values of a branch are the ids
   * of its children.
   */
  readonly kind: 'leaf' | 'buckets' | 'branch';
  readonly entries: readonly Entry[];
}

const pageBytes = 4096;
const freeListId = 2;
/** The writer yields to the event loop after this many pages. Processing them takes about a millisecond. */
const pagesPerTurn = 32;

/** Returns the size and the content of a file. Rejects when the signal is aborted. */
export async function bboltFile(
  buckets: Buckets,
  signal?: AbortSignal,
): Promise<{ bytes: number; chunks: AsyncIterable<Buffer> }> {
  let root = { id: 0, pages: 0 };
  for await (const nodes of inTurns(layout(buckets), signal)) root = nodes.at(-1) ?? root;
  const pages = root.id + root.pages;
  async function* chunks(): AsyncGenerator<Buffer> {
    yield Buffer.concat([
      metaPage(0, root.id, pages),
      metaPage(1, root.id, pages),
      emptyPage(freeListId, pageTypes.freeList),
    ]);
    for await (const nodes of inTurns(layout(buckets), signal)) yield Buffer.concat(nodes.map(encodeNode));
  }
  return { bytes: pages * pageBytes, chunks: chunks() };
}

async function* inTurns(
  nodes: Iterable<TreeNode>,
  signal: AbortSignal | undefined,
): AsyncGenerator<TreeNode[]> {
  let batch: TreeNode[] = [];
  for (const node of nodes) {
    if (node.id - (batch[0] ?? node).id >= pagesPerTurn) {
      yield batch;
      batch = [];
      await setImmediate();
      signal?.throwIfAborted();
    }
    batch.push(node);
  }
  yield batch;
}

/** Yields all nodes in the order of their ids. */
function* layout(buckets: Buckets): Generator<TreeNode> {
  const next = { id: freeListId + 1 };
  const roots: Entry[] = [];
  for (const [name, entries] of Object.entries(buckets)) {
    const root = yield* layoutTree('leaf', entries(), next);
    roots.push([Buffer.from(name), Buffer.concat([root], bucketBytes)]);
  }
  yield* layoutTree('buckets', roots.sort(byKey), next);
}

/** Compares entries in the order that a bucket requires. */
export function byKey([left]: Entry, [right]: Entry): number {
  return left.compare(right);
}

/** Yields one level of a tree and then those above it. Returns the encoded id of the root. */
function* layoutTree(
  kind: TreeNode['kind'],
  level: Iterable<Entry>,
  next: { id: number },
): Generator<TreeNode, Buffer> {
  const parents: Entry[] = [];
  let id = Buffer.alloc(0);
  for (const entries of groupsOf(level)) {
    const pages = Math.ceil(
      entries.reduce<number>((sum, entry) => sum + sizeOf(entry), header.bytes) / pageBytes,
    );
    yield { id: next.id, pages, kind, entries };
    const firstKey = entries[0]?.[0] ?? '';
    // Avoid Node's buffer pool: a pooled id or key would keep the values in the same slab alive.
    id = Buffer.alloc(8);
    id.writeBigUInt64LE(BigInt(next.id));
    parents.push([Buffer.alloc(firstKey.length, firstKey), id]);
    next.id += pages;
  }
  return parents.length === 1 ? id : yield* layoutTree('branch', parents, next);
}

/**
 * Splits entries into groups of about one page. bbolt requires at least two entries in every branch page, including the
 * last one.
 */
function* groupsOf(entries: Iterable<Entry>): Generator<Entry[]> {
  let full: Entry[] = [];
  let group: Entry[] = [];
  let bytes: number = header.bytes;
  for (const entry of entries) {
    if (group.length >= 2 && bytes + sizeOf(entry) > pageBytes) {
      if (full.length > 0) yield full;
      full = group;
      group = [];
      bytes = header.bytes;
    }
    group.push(entry);
    bytes += sizeOf(entry);
  }
  yield* full.length > 0 && group.length >= 2 ? [full, group] : [[...full, ...group]];
}

function sizeOf([key, value]: Entry): number {
  return elementBytes + key.length + value.length;
}

function metaPage(id: number, root: number, pages: number): Buffer {
  const page = emptyPage(id, pageTypes.meta);
  page.writeUInt32LE(signature.magic, meta.magic);
  page.writeUInt32LE(signature.version, meta.version);
  page.writeUInt32LE(pageBytes, meta.pageBytes);
  page.writeBigUInt64LE(BigInt(root), meta.root);
  page.writeBigUInt64LE(BigInt(freeListId), meta.freeList);
  page.writeBigUInt64LE(BigInt(pages), meta.pages);
  page.writeBigUInt64LE(BigInt(id), meta.transaction);
  page.writeBigUInt64LE(metaChecksum(page), meta.checksum);
  return page;
}

function encodeNode({ id, pages, kind, entries }: TreeNode): Buffer {
  const node = emptyPage(id, kind === 'branch' ? pageTypes.branch : pageTypes.leaf, pages);
  const offsets = kind === 'branch' ? branch : leaf;
  node.writeUInt16LE(entries.length, header.count);
  let element: number = header.bytes;
  let data = element + entries.length * elementBytes;
  for (const [key, value] of entries) {
    node.writeUInt32LE(data - element, element + offsets.position);
    node.writeUInt32LE(key.length, element + offsets.keyBytes);
    data += key.copy(node, data);
    if (kind === 'branch') value.copy(node, element + branch.child);
    else {
      node.writeUInt32LE(kind === 'buckets' ? 1 : 0, element + leaf.isBucket);
      node.writeUInt32LE(value.length, element + leaf.valueBytes);
      data += value.copy(node, data);
    }
    element += elementBytes;
  }
  return node;
}

function emptyPage(id: number, type: number, pages = 1): Buffer {
  const page = Buffer.alloc(pages * pageBytes);
  page.writeBigUInt64LE(BigInt(id), header.id);
  page.writeUInt16LE(type, header.type);
  page.writeUInt32LE(pages - 1, header.overflow);
  return page;
}

/** Returns whether a file has bbolt's magic number. */
export function hasBboltMagic(file: ByteFile): boolean {
  return file.read(meta.magic, 4).readUInt32LE() === signature.magic;
}
