/** Drafts of objects, maps and sets: the proxies through which a handler reads and changes them. */
import { hasKey, isCopied, type Key, type Keyed, keysOf, valueAt } from './container.js';
import { type DraftOwner, type Edit, StateAccessError } from './draft-owner.js';
import { checkKey, checkName, copyPlain, copyScalar } from './plain-data.js';
import type { StateTree } from './state-tree.js';

/**
 * Proxy traps that reject the operations that plain data does not need. Without these traps, such operations would
 * change the state directly.
 */
export class PlainTraps {
  defineProperty(): never {
    throw new StateAccessError('the state was changed by defineProperty: assign the value instead');
  }

  preventExtensions(): boolean {
    return false;
  }

  setPrototypeOf(): boolean {
    return false;
  }
}

/** Proxy handler of an object. The proxy has no inherited properties, so every name can be a key. */
export class ObjectTraps extends PlainTraps implements ProxyHandler<object> {
  readonly #changes: KeyedChanges;

  constructor(changes: KeyedChanges) {
    super();
    this.#changes = changes;
  }

  get(_target: object, name: string | symbol): unknown {
    return typeof name === 'symbol' ? undefined : this.#changes.get(name);
  }

  set(_target: object, name: string | symbol, value: unknown): boolean {
    if (typeof name === 'symbol') return false;
    this.#changes.set(checkName(name), value);
    return true;
  }

  has(_target: object, name: string | symbol): boolean {
    return typeof name !== 'symbol' && this.#changes.has(name);
  }

  deleteProperty(_target: object, name: string | symbol): boolean {
    if (typeof name !== 'symbol') this.#changes.delete(name);
    return true;
  }

  ownKeys(): string[] {
    // JavaScript objects list integer keys first. Pass the keys through a real object, so that the handler sees the
    // order that they will have once the changes are applied.
    return Object.keys(Object.fromEntries([...this.#changes.keys()].map((key) => [key, 0])));
  }

  getOwnPropertyDescriptor(_target: object, name: string | symbol): PropertyDescriptor | undefined {
    if (typeof name === 'symbol' || !this.#changes.has(name)) return undefined;
    return { value: this.#changes.get(name), writable: true, enumerable: true, configurable: true };
  }
}

/**
 * Creates the proxy of a map or set. The proxy exposes the view's methods and passes an `instanceof` check for Map or
 * Set. Calling a native method that the view lacks throws an error, instead of reading the wrong data.
 */
export function viewTraps(target: object, view: MapView | SetView): object {
  return new Proxy(target, new ViewTraps(view));
}

class ViewTraps extends PlainTraps implements ProxyHandler<object> {
  readonly #view: MapView | SetView;

  constructor(view: MapView | SetView) {
    super();
    this.#view = view;
  }

  get(target: object, name: string | symbol, proxy: unknown): unknown {
    if (name === 'constructor') return target.constructor;
    const member: unknown = Reflect.get(this.#view, name);
    if (typeof member !== 'function') return member;
    return (...args: unknown[]) => {
      const result: unknown = Reflect.apply(member, this.#view, args);
      return result === this.#view ? proxy : result;
    };
  }

  set(): boolean {
    return false;
  }

  deleteProperty(): boolean {
    return false;
  }
}

/** Implements the methods of `Map` on top of the pending changes. */
export class MapView {
  readonly #changes: KeyedChanges;

  constructor(changes: KeyedChanges) {
    this.#changes = changes;
  }

  get size(): number {
    return this.#changes.size;
  }

  get [Symbol.toStringTag](): string {
    return 'Map';
  }

  get(key: Key): unknown {
    return this.#changes.get(key);
  }

  has(key: Key): boolean {
    return this.#changes.has(key);
  }

  set(key: unknown, value: unknown): this {
    this.#changes.set(checkKey(key), value);
    return this;
  }

  delete(key: Key): boolean {
    return this.#changes.delete(key);
  }

  clear(): void {
    for (const key of this.#changes.keys()) this.#changes.delete(key);
  }

  keys(): IterableIterator<Key> {
    return this.#changes.keys();
  }

  *values(): Generator<unknown, undefined> {
    for (const key of this.#changes.keys()) yield this.#changes.get(key);
  }

  *entries(): Generator<[Key, unknown], undefined> {
    for (const key of this.#changes.keys()) yield [key, this.#changes.get(key)];
  }

  forEach(visit: (value: unknown, key: Key) => void): void {
    for (const [key, value] of this.entries()) visit(value, key);
  }

  [Symbol.iterator](): IterableIterator<[Key, unknown]> {
    return this.entries();
  }
}

/** Implements the methods of `Set` on top of the pending changes. */
export class SetView {
  readonly #changes: KeyedChanges;

  constructor(changes: KeyedChanges) {
    this.#changes = changes;
  }

  get size(): number {
    return this.#changes.size;
  }

  get [Symbol.toStringTag](): string {
    return 'Set';
  }

  has(key: Key): boolean {
    return this.#changes.has(key);
  }

  add(element: unknown): this {
    const key = checkKey(element);
    if (!this.#changes.has(key)) this.#changes.set(key, key);
    return this;
  }

  delete(key: Key): boolean {
    return this.#changes.delete(key);
  }

  clear(): void {
    for (const key of this.#changes.keys()) this.#changes.delete(key);
  }

  keys(): IterableIterator<Key> {
    return this.#changes.keys();
  }

  values(): IterableIterator<Key> {
    return this.#changes.keys();
  }

  *entries(): Generator<[Key, Key], undefined> {
    for (const key of this.#changes.keys()) yield [key, key];
  }

  forEach(visit: (value: Key, key: Key) => void): void {
    for (const key of this.#changes.keys()) visit(key, key);
  }

  [Symbol.iterator](): IterableIterator<Key> {
    return this.#changes.keys();
  }
}

const deleted: unique symbol = Symbol('deleted');

/** An object, map or set as a handler sees it, with the changes that are not applied yet. */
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
    this.#owner.checkReadable(this.#base);
    const base = this.#base;
    return (base instanceof Map || base instanceof Set ? base.size : 0) + this.#growth;
  }

  has(key: Key): boolean {
    const stored = copyScalar(key);
    this.#owner.checkReadable(this.#base, stored);
    return this.#has(stored);
  }

  get(key: Key): unknown {
    this.#owner.checkReadable(this.#base, key);
    const value = this.#get(key);
    return value === undefined && this.has(key) ? this.#get(copyScalar(key)) : value;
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
    this.#owner.checkReadable(this.#base);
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
