/**
 * Sorted map from keys to numbers, with keys in byte-wise order: a B+ tree (Comer, "The Ubiquitous B-Tree", 1979) that
 * also counts the keys of a range.
 */
import { invariant } from '@synod/core/toolkit';
import type { KeyInterval, KeyText } from '../key-range.js';

/** Called for one key; returns `false` to stop the iteration. */
type Visitor = (key: KeyText, entry: number) => boolean;

/** A node: leaf or branch. */
type Node = Leaf | Branch;

/** A sorted map. Access to single keys and the search for a range take O(log n). */
export class KeyTree {
  #root: Node = new Leaf([], []);
  #replaced: number | undefined;
  readonly #itemsMax: number;
  readonly #itemsMin: number;

  /**
   * @param itemsMax - Maximum number of items in a node: at least 8. If a non-root node falls below a quarter of this
   * number, it merges with a neighbour or takes some of the neighbour's items.
   */
  constructor(itemsMax = 64) {
    this.#itemsMax = itemsMax;
    this.#itemsMin = itemsMax >>> 2;
  }

  /** Number of keys. */
  get size(): number {
    return this.#root.size;
  }

  /** Number of levels from the root to the leaves; logarithmic in {@link size}. */
  get depth(): number {
    let depth = 1;
    for (let node = this.#root; node instanceof Branch; node = node.at(0)) depth++;
    return depth;
  }

  /** Returns the entry of a key. */
  get(key: KeyText): number | undefined {
    let node = this.#root;
    while (node instanceof Branch) node = node.at(node.search(key));
    const index = node.search(key);
    return node.keys[index] === key ? node.at(index) : undefined;
  }

  /** Sets the entry of a key. Returns the previous entry. */
  set(key: KeyText, entry: number): number | undefined {
    this.#replaced = undefined;
    const split = this.#insert(this.#root, key, entry, true);
    if (split !== undefined) {
      const size = this.#root.size + split.size;
      const low = lowOf(split);
      this.#root = new Branch([this.#root, split], [low, low], size);
    }
    return this.#replaced;
  }

  /** Removes a key and returns its entry. */
  delete(key: KeyText): number | undefined {
    const removed = this.get(key);
    if (removed === undefined) return undefined;
    this.#remove(this.#root, key);
    if (this.#root instanceof Branch && this.#root.items === 1) this.#root = this.#root.at(0);
    return removed;
  }

  /** Visits the entries of an interval in ascending order. */
  visit(interval: KeyInterval, visitor: Visitor): void {
    visitFrom(this.#root, interval.first, interval.end, visitor);
  }

  /** Returns the first `countMax` keys of an interval, in ascending order. `countMax` is at least 1. */
  keysIn(interval: KeyInterval, countMax: number): KeyText[] {
    const keys: KeyText[] = [];
    this.visit(interval, (key) => keys.push(key) < countMax);
    return keys;
  }

  /** Returns the number of keys in an interval, in O(log n). */
  count(interval: KeyInterval): number {
    const below = rank(this.#root, interval.first);
    const through = interval.end === undefined ? this.#root.size : rank(this.#root, interval.end);
    return Math.max(0, through - below);
  }

  // Returns the new right neighbour if the node was split.
  #insert(node: Node, key: KeyText, entry: number, isRightmost: boolean): Node | undefined {
    if (node instanceof Leaf) return this.#insertEntry(node, key, entry, isRightmost);
    const index = node.search(key);
    const isLast = isRightmost && index === node.items - 1;
    const split = this.#insert(node.at(index), key, entry, isLast);
    if (this.#replaced === undefined) node.size++;
    if (split === undefined) return undefined;
    node.insert(index + 1, split);
    return node.items > this.#itemsMax ? node.splitAt(this.#splitIndex(isLast)) : undefined;
  }

  #insertEntry(leaf: Leaf, key: KeyText, entry: number, isRightmost: boolean): Leaf | undefined {
    const index = leaf.search(key);
    if (leaf.keys[index] === key) {
      this.#replaced = leaf.at(index);
      leaf.entries[index] = entry;
      return undefined;
    }
    leaf.insert(index, key, entry);
    const isAppended = isRightmost && index === leaf.items - 1;
    return leaf.items > this.#itemsMax ? leaf.splitAt(this.#splitIndex(isAppended)) : undefined;
  }

  // Returns where to split a node. After an append, most items stay on the left, so that keys inserted in ascending
  // order produce well-filled nodes.
  #splitIndex(isAppended: boolean): number {
    return isAppended ? this.#itemsMax - this.#itemsMin : this.#itemsMax >>> 1;
  }

  #remove(node: Node, key: KeyText): void {
    const index = node.search(key);
    if (node instanceof Leaf) {
      node.remove(index);
      return;
    }
    this.#remove(node.at(index), key);
    node.size--;
    if (node.at(index).items < this.#itemsMin) this.#refill(node, Math.max(0, index - 1));
  }

  // Merges the child at a position with its right neighbour, or distributes their items evenly if they do not fit into
  // one node.
  #refill(branch: Branch, index: number): void {
    if (index + 1 >= branch.items) return;
    const left = branch.at(index);
    absorb(left, branch.at(index + 1));
    if (left.items <= this.#itemsMax) {
      branch.remove(index + 1);
      return;
    }
    const right = left.splitAt(left.items >>> 1);
    branch.children[index + 1] = right;
    branch.lows[index + 1] = lowOf(right);
  }
}

function absorb(left: Node, right: Node): void {
  if (left instanceof Leaf && right instanceof Leaf) return left.absorb(right);
  invariant(left instanceof Branch && right instanceof Branch, 'all leaves must have the same depth');
  left.absorb(right);
}

function rank(root: Node, key: KeyText): number {
  let node = root;
  let before = 0;
  while (node instanceof Branch) {
    const index = node.search(key);
    for (let left = 0; left < index; left++) before += node.at(left).size;
    node = node.at(index);
  }
  return before + node.search(key);
}

// Passes `first` only to the first visited child and `end` only to the last; the children between are entirely in
// range. This saves key comparisons, which are slow when the keys are not in the CPU's cache.
function visitFrom(node: Node, first: KeyText, end: KeyText | undefined, visitor: Visitor): boolean {
  const from = first === '' ? 0 : node.search(first);
  if (node instanceof Leaf) {
    const to = end === undefined ? node.items : node.search(end);
    for (let index = from; index < to; index++) {
      if (!visitor(node.keys[index] ?? '', node.at(index))) return false;
    }
    return true;
  }
  const last = end === undefined ? node.items - 1 : node.search(end);
  for (let index = from; index <= last; index++) {
    if (!visitFrom(node.at(index), index === from ? first : '', index === last ? end : undefined, visitor))
      return false;
  }
  return true;
}

/** A leaf node, which contains keys and entries. */
class Leaf {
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
class Branch {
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
function lowOf(node: Node): KeyText {
  const low = node instanceof Leaf ? node.keys[0] : node.lowOf(0);
  invariant(low !== undefined, 'a node other than the root must not be empty');
  return low;
}
