/**
 * Writes a bbolt file as a stream. Trees are built from the leaves up, so the root comes last. But the meta pages,
 * which come first, must contain the root's page id. So a first pass computes the layout and a second pass writes the
 * pages. This needs only one key per leaf in memory.
 */
import { setImmediate } from 'node:timers/promises';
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
  yield* layoutTree('buckets', sortedByKey(roots), next);
}

/** Sorts entries in place by key, as a bucket requires. */
export function sortedByKey(entries: Entry[]): Entry[] {
  return entries.sort(([left], [right]) => left.compare(right));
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
      [full, group, bytes] = [group, [], header.bytes];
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
