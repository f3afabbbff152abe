/** Changes of one object, map or set that are not applied yet. */
import { hasKey, isCopied, type Key, type Keyed, keysOf, valueAt } from './container.js';
import type { DraftOwner, Edit } from './draft-owner.js';
import { copyPlain, copyScalar } from './plain-data.js';
import type { StateTree } from './state-tree.js';

const deleted: unique symbol = Symbol('deleted');

/** A container with keys, as a handler sees it. */
export class KeyedChanges implements Edit {
  readonly #base: Keyed;
  readonly #owner: DraftOwner;
  /** Nesting depth of this container's values. */
  readonly #depth: number;
  /** New values by key, in the order in which new keys were added. */
  #values: Map<Key, unknown> | undefined;
  /** Keys that were deleted and then set again, which moves them to the end. */
  #moved: Set<Key> | undefined;
  /** Keys of the dates and byte arrays that were read. */
  #copied: Set<Key> | undefined;
  /** Number of keys that were added, minus the number that were deleted. */
  #growth = 0;

  constructor(base: Keyed, owner: DraftOwner, depth: number) {
    this.#base = base;
    this.#owner = owner;
    this.#depth = depth;
  }

  /** Number of keys of a map or set. */
  get size(): number {
    this.#owner.checkReadable();
    const base = this.#base;
    return (base instanceof Map || base instanceof Set ? base.size : 0) + this.#growth;
  }

  has(key: Key): boolean {
    this.#owner.checkReadable();
    return this.#has(copyScalar(key));
  }

  get(key: Key): unknown {
    this.#owner.checkReadable();
    const value = this.#get(key);
    return value === undefined ? this.#get(copyScalar(key)) : value;
  }

  set(key: Key, value: unknown): void {
    this.#owner.checkWritable();
    if (!this.#has(key)) this.#growth++;
    this.#values ??= new Map();
    if (this.#values.get(key) === deleted) {
      this.#moved ??= new Set();
      this.#moved.add(key);
      this.#values.delete(key);
    }
    this.#values.set(key, value);
  }

  delete(given: Key): boolean {
    const key = copyScalar(given);
    this.#owner.checkWritable();
    if (!this.#has(key)) return false;
    this.#growth--;
    this.#values ??= new Map();
    if (hasKey(this.#base, key)) this.#values.set(key, deleted);
    else this.#values.delete(key);
    return true;
  }

  /**
   * Returns the keys in their order. As with a `Map`, the iterator reflects keys that are added or deleted during the
   * iteration.
   */
  *keys(): Generator<Key, undefined> {
    this.#owner.checkReadable();
    for (const key of keysOf(this.#base)) {
      if (this.#values?.get(key) !== deleted && this.#moved?.has(key) !== true) yield key;
    }
    if (this.#values === undefined) return;
    for (const [key, value] of this.#values) {
      if (value !== deleted && (this.#moved?.has(key) === true || !hasKey(this.#base, key))) yield key;
    }
  }

  settle(): boolean {
    this.#copied?.forEach((key) => {
      const copy = this.#owner.changedCopy(valueAt(this.#base, key));
      if (copy !== undefined && this.#values?.has(key) !== true) this.set(key, copy);
    });
    const values = this.#values;
    if (values === undefined) return false;
    // Faster than a loop over the entries, which creates an array for each.
    values.forEach((value, key) => {
      if (value !== deleted) values.set(key, copyPlain(value, 'the state', this.#depth));
    });
    return values.size > 0;
  }

  summary(): unknown {
    return [...(this.#values ?? [])].map(([key, value]) => (value === deleted ? [key] : [key, value]));
  }

  applyTo(tree: StateTree): void {
    this.#values?.forEach((value, key) => {
      if (value === deleted || this.#moved?.has(key) === true) tree.delete(this.#base, key);
      if (value !== deleted) tree.set(this.#base, key, value);
    });
  }

  #has(key: Key): boolean {
    const value = this.#values?.get(key);
    if (value === undefined && this.#values?.has(key) !== true) return hasKey(this.#base, key);
    return value !== deleted;
  }

  #get(key: Key): unknown {
    const value = this.#values?.get(key);
    if (value !== undefined || this.#values?.has(key) === true) return value === deleted ? undefined : value;
    const stored = valueAt(this.#base, key);
    if (isCopied(stored)) this.#copied = (this.#copied ?? new Set<Key>()).add(key);
    return this.#owner.view(stored, this.#depth);
  }
}
