/**
 * A part of the version log: encoded versions in one block of bytes, and a table with one row of numbers per version.
 * There is no object per version, so the garbage collector has little to do.
 */
import { ByteReader, ByteWriter } from '@synod/core';

/**
 * Keeps immutable blocks of about 64 KiB. It need not be durable: after a restart, the store is rebuilt from the
 * replica's snapshot and log.
 */
export interface BlockStore {
  /**
   * Stores a block.
   *
   * @param bytes - Never modified afterwards, so the block store may keep them.
   */
  write(bytes: Uint8Array): Block;
}

/** A stored block. Its space must be freed when it is released or garbage-collected. */
export interface Block {
  /** Returns the bytes from `start` (included) to `end` (excluded). They must stay valid after the block is freed. */
  read(start: number, end: number): Uint8Array;
  /** Frees the block. Not called for a block that a snapshot may still read, or that a restore has replaced. */
  release?(): void;
}

/** Keeps blocks in memory, outside the JavaScript heap. */
export const memoryBlocks: BlockStore = {
  write: (bytes) => ({ read: (start, end) => bytes.subarray(start, end) }),
};

/** Columns of the table. */
export const columns = {
  /** Number of the version in this node's log, ascending from 1. Not replicated. */
  id: 0,
  /** Revision that created the version. */
  revision: 1,
  /** A compaction at this revision or a later one discards the version. Infinite for the current version of a key. */
  expiry: 2,
  /** Id of the key's previous version, or 0. */
  previous: 3,
  /** Id of a version further back in the key's history, or 0. Shortens the search in a long history. */
  skip: 4,
  /** Hash of all keys that exist after this version is written. */
  hash: 5,
  /** Offset in the block at which the version ends. */
  end: 6,
} as const;

/** A column of the table. */
export type Column = (typeof columns)[keyof typeof columns];

/** Size at which a segment is sealed, in bytes of its block and its table. */
export const segmentBytes = 64 * 1024;

const width = 7;
const rowBytes = width * Float64Array.BYTES_PER_ELEMENT;

/** Versions in the order of their ids. Rows are only appended, and only their expiry is changed later. */
export class Segment {
  /** Number of rows. */
  length = 0;
  /** Size of all versions, including their rows. */
  bytes = 0;
  /** Size of the versions that a compaction has discarded. */
  discardedBytes = 0;
  /** Whether some versions may be tombstones. */
  hasTombstones = false;
  /** Whether a snapshot may read this segment. */
  isShared = false;
  /** Lowest expiry of the versions that are not discarded. */
  #nextExpiry = Number.POSITIVE_INFINITY;
  #table = new Float64Array(16 * width);
  readonly #writer: ByteWriter;
  #block: Block | undefined;

  /** @param capacity - Initial size of the buffer in bytes. */
  constructor(capacity = segmentBytes) {
    this.#writer = new ByteWriter(capacity);
  }

  /** Appends an encoded version and returns its row. */
  append(encoded: Uint8Array): number {
    const row = this.length++;
    if (row * width === this.#table.length) {
      const grown = new Float64Array(this.#table.length * 4);
      grown.set(this.#table);
      this.#table = grown;
    }
    this.#writer.raw(encoded);
    this.set(row, columns.end, this.#writer.length);
    this.set(row, columns.expiry, Number.POSITIVE_INFINITY);
    this.bytes += encoded.length + rowBytes;
    return row;
  }

  /** Appends a version that is copied from another segment. */
  copy(source: Segment, sourceRow: number): void {
    const row = this.append(source.read(sourceRow));
    for (let column = 0; column < columns.end; column++) {
      this.#table[row * width + column] = source.#table[sourceRow * width + column] ?? 0;
    }
    this.expire(row, source.get(sourceRow, columns.expiry));
    this.hasTombstones ||= source.hasTombstones;
  }

  /** Moves the bytes to a block store. Nothing may be appended afterwards. */
  seal(blocks: BlockStore): void {
    const bytes = this.#writer.take();
    this.#block = blocks.write(bytes.length === bytes.buffer.byteLength ? bytes : bytes.slice());
    this.#table = this.#table.slice(0, this.length * width);
  }

  /** Frees the block, unless a snapshot may read it. */
  release(): void {
    if (!this.isShared) this.#block?.release?.();
  }

  get(row: number, column: Column): number {
    return this.#table[row * width + column] ?? 0;
  }

  set(row: number, column: Column, value: number): void {
    this.#table[row * width + column] = value;
  }

  /** Returns an encoded version. */
  read(row: number): Uint8Array {
    const start = this.#startOf(row);
    const end = this.get(row, columns.end);
    return this.#block?.read(start, end) ?? this.#writer.view().subarray(start, end);
  }

  /**
   * Returns the encoded versions up to a row that a compaction at a revision keeps. Reads the block only once, and
   * only if it has such a version.
   */
  readKept(lastRow: number, compactRevision: number): Uint8Array[] {
    const versions: Uint8Array[] = [];
    let reader: ByteReader | undefined;
    for (let row = 0; row <= lastRow; row++) {
      if (this.get(row, columns.expiry) <= compactRevision) continue;
      reader ??= new ByteReader(this.#block?.read(0, this.get(lastRow, columns.end)) ?? this.#writer.view());
      const start = this.#startOf(row);
      if (reader.position < start) reader.raw(start - reader.position);
      versions.push(reader.raw(this.get(row, columns.end) - start));
    }
    return versions;
  }

  /** Returns the size of a version, including its row. The same on every node. */
  sizeOf(row: number): number {
    return this.get(row, columns.end) - this.#startOf(row) + rowBytes;
  }

  /** Returns the last row whose number in `column` is at most `value`, or -1. The column must be in ascending order. */
  search(column: Column, value: number): number {
    let low = 0;
    let high = this.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.get(middle, column) <= value) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /** Sets the expiry of a version. */
  expire(row: number, expiry: number): void {
    this.set(row, columns.expiry, expiry);
    this.#nextExpiry = Math.min(this.#nextExpiry, expiry);
  }

  /** Counts the versions that a compaction discards, and returns their size. */
  discard(compactRevision: number): number {
    if (this.#nextExpiry > compactRevision) return 0;
    const before = this.discardedBytes;
    this.discardedBytes = 0;
    this.#nextExpiry = Number.POSITIVE_INFINITY;
    for (let row = 0; row < this.length; row++) {
      const expiry = this.get(row, columns.expiry);
      if (expiry <= compactRevision) this.discardedBytes += this.sizeOf(row);
      else if (expiry < this.#nextExpiry) this.#nextExpiry = expiry;
    }
    return this.discardedBytes - before;
  }

  #startOf(row: number): number {
    return row === 0 ? 0 : this.get(row - 1, columns.end);
  }
}
