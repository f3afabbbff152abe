/** Nodes of the key tree: a B+ tree (Comer, "The Ubiquitous B-Tree", 1979) with keys in byte-wise order. */
import { invariant } from '@synod/core';
import type { KeyText } from '../key-text.js';

/** A node: leaf or branch. */
export type Node = Leaf | Branch;

/** A leaf node, which contains keys and entries. */
export class Leaf {
  /** Keys in ascending order. */
  readonly keys: KeyText[];
  /** Entries of the keys, at the same positions. */
  readonly entries: number[];

  constructor(keys: KeyText[], entries: number[]) {
    this.keys = keys;
    this.entries = entries;
  }

  /** Number of keys in this subtree. */
  get size(): number {
    return this.keys.length;
  }

  /** Number of items in this node. */
  get items(): number {
    return this.keys.length;
  }

  /** Returns the position of the first key that is at least `key`. */
  search(key: KeyText): number {
    const keys = this.keys;
    let low = 0;
    let high = keys.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((keys[middle] ?? '') < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  at(index: number): number {
    const entry = this.entries[index];
    invariant(entry !== undefined, 'the index must be within the leaf');
    return entry;
  }

  insert(index: number, key: KeyText, entry: number): void {
    this.keys.splice(index, 0, key);
    this.entries.splice(index, 0, entry);
  }

  remove(index: number): void {
    this.keys.splice(index, 1);
    this.entries.splice(index, 1);
  }

  /** Moves the entries at and after `index` into a new right neighbour. */
  splitAt(index: number): Leaf {
    return new Leaf(this.keys.splice(index), this.entries.splice(index));
  }

  /** Appends all entries of the right neighbour. */
  absorb(right: Leaf): void {
    this.keys.push(...right.keys);
    this.entries.push(...right.entries);
  }
}

/** An inner node, which contains other nodes. */
export class Branch {
  readonly children: Node[];
  /**
   * Lower bounds of the children: `lows[n]` separates child `n - 1` from child `n`. All keys of child `n - 1` are less
   * than `lows[n]`, and all keys of child `n` are greater or equal. `lows[0]` separates this node from its left
   * neighbour in the same way; it is unused in the leftmost node.
   */
  readonly lows: KeyText[];
  /** Number of keys in this subtree. */
  size: number;

  constructor(children: Node[], lows: KeyText[], size: number) {
    this.children = children;
    this.lows = lows;
    this.size = size;
  }

  /** Number of items in this node. */
  get items(): number {
    return this.children.length;
  }

  /** Returns the position of the child that contains a key, or would contain it. */
  search(key: KeyText): number {
    const lows = this.lows;
    let low = 1;
    let high = lows.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((lows[middle] ?? '') <= key) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  at(index: number): Node {
    const child = this.children[index];
    invariant(child !== undefined, 'the index must be within the branch');
    return child;
  }

  lowOf(index: number): KeyText {
    const low = this.lows[index];
    invariant(low !== undefined, 'every child must have a lower bound');
    return low;
  }

  insert(index: number, child: Node): void {
    this.children.splice(index, 0, child);
    this.lows.splice(index, 0, lowOf(child));
  }

  remove(index: number): void {
    this.children.splice(index, 1);
    this.lows.splice(index, 1);
  }

  /** Moves the children at and after `index` into a new right neighbour. */
  splitAt(index: number): Branch {
    const children = this.children.splice(index);
    const lows = this.lows.splice(index);
    let size = 0;
    for (const child of children) size += child.size;
    this.size -= size;
    return new Branch(children, lows, size);
  }

  /** Appends all children of the right neighbour. */
  absorb(right: Branch): void {
    this.children.push(...right.children);
    this.lows.push(...right.lows);
    this.size += right.size;
  }
}

/** Returns the lower bound that separates a node from its left neighbour. Must not be called for the leftmost node. */
export function lowOf(node: Node): KeyText {
  const low = node instanceof Leaf ? node.keys[0] : node.lowOf(0);
  invariant(low !== undefined, 'a node other than the root must not be empty');
  return low;
}
