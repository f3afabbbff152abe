/** Drafts of objects, maps and sets: the proxies through which a handler reads and changes them. */
import { readOnly } from './built-ins.js';
import { deleteKey, hasKey, isCopied, type Key, type Keyed, keysOf, setKey, valueAt } from './container.js';
import { type DraftOwner, type Edit, StateAccessError } from './draft-owner.js';
import { checkKey, checkName, copyPlain, copyScalar, isSameData } from './plain-data.js';
import type { StateTree } from './state-tree.js';

/** Key under which a proxy returns the container that it stands for. */
export const baseKey = Symbol('base');
/**
 * Key under which the proxy of a map or set shows its content. `isDeepStrictEqual` and `assert` do not recognize such a
 * proxy as a collection, and compare only its properties.
 */
const contentKey = Symbol('content');

/** Returns a container with the keys and values that a proxy currently shows. */
function shallowCopy(proxy: object): object {
  if (proxy instanceof Map) return new Map(proxy);
  if (proxy instanceof Set) return new Set(proxy);
  return Array.isArray(proxy) ? [...proxy] : { ...proxy };
}

/**
 * Prepares an empty container as the target of all proxies of its type. `console.log` bypasses the traps and asks the
 * target, so the real container would print values that the handler has already changed.
 */
export function proxyTarget<Target extends object>(empty: Target): Target {
  return Object.defineProperty(empty, Symbol.for('nodejs.util.inspect.custom'), {
    configurable: true,
    value(this: object) {
      return shallowCopy(this);
    },
  });
}

const targets = { object: proxyTarget({}), map: proxyTarget(new Map()), set: proxyTarget(new Set()) };

/** Creates the proxy of an object, map or set. */
export function keyedProxy(changes: KeyedChanges): object {
  const { base } = changes;
  if (base instanceof Map) return new ViewTraps(changes, new MapView(changes), targets.map).proxy;
  if (base instanceof Set) return new ViewTraps(changes, new SetView(changes), targets.set).proxy;
  return new Proxy(targets.object, new ObjectTraps(changes));
}

/** Proxy traps that reject the operations that plain data does not need. */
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
class ObjectTraps extends PlainTraps implements ProxyHandler<object> {
  readonly #changes: KeyedChanges;

  constructor(changes: KeyedChanges) {
    super();
    this.#changes = changes;
  }

  get(_target: object, name: string | symbol): unknown {
    if (typeof name === 'string') return this.#changes.get(name);
    return name === baseKey ? this.#changes.base : undefined;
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

/** Key under which the proxy of a map or set returns its view. */
const viewKey = Symbol('view');

/**
 * Proxy handler of a map or set. The proxy has the methods of its view, and passes an `instanceof` check for Map or Set.
 */
class ViewTraps extends PlainTraps implements ProxyHandler<object> {
  readonly proxy: object;
  readonly #changes: KeyedChanges;
  readonly #view: MapView | SetView;
  readonly #methods: ReadonlyMap<string | symbol, unknown>;

  constructor(changes: KeyedChanges, view: MapView | SetView, target: object) {
    super();
    this.#changes = changes;
    this.#view = view;
    this.#methods = view instanceof MapView ? mapMethods : setMethods;
    this.proxy = new Proxy(target, this);
  }

  get(target: object, name: string | symbol): unknown {
    if (name === viewKey) return this.#view;
    if (name === 'size') return this.#changes.size;
    if (name === baseKey) return this.#changes.base;
    if (name === contentKey) return shallowCopy(this.proxy);
    return name === Symbol.toStringTag ? Reflect.get(target, name) : this.#methods.get(name);
  }

  ownKeys(): symbol[] {
    return [contentKey];
  }

  getOwnPropertyDescriptor(_target: object, name: string | symbol): PropertyDescriptor | undefined {
    if (name !== contentKey) return undefined;
    return { get: () => shallowCopy(this.proxy), enumerable: true, configurable: true };
  }

  set(): boolean {
    return false;
  }

  deleteProperty(): boolean {
    return false;
  }
}

/** Implements the methods of `Map` on top of the pending changes. */
class MapView {
  readonly #changes: KeyedChanges;

  constructor(changes: KeyedChanges) {
    this.#changes = changes;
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

  [Symbol.iterator](): IterableIterator<[Key, unknown]> {
    return this.entries();
  }
}

/** Implements the methods of `Set` on top of the pending changes. */
class SetView {
  readonly #changes: KeyedChanges;

  constructor(changes: KeyedChanges) {
    this.#changes = changes;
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

  [Symbol.iterator](): IterableIterator<Key> {
    return this.#changes.keys();
  }
}

const mapMethods = methodsOf(Map.prototype, MapView.prototype);
const setMethods = methodsOf(Set.prototype, SetView.prototype);

/** Returns the methods of a proxy: one for each method that the native collection has in this version of Node.js. */
function methodsOf(native: object, own: object): ReadonlyMap<string | symbol, unknown> {
  const methods = new Map<string | symbol, unknown>([['constructor', readOnly(native.constructor)]]);
  for (const name of Reflect.ownKeys(native)) {
    const builtIn: unknown = Reflect.getOwnPropertyDescriptor(native, name)?.value;
    const method: unknown = Reflect.get(own, name);
    if (methods.has(name) || typeof builtIn !== 'function') continue;
    if (name === 'forEach') methods.set(name, readOnly(forEach));
    else if (typeof method === 'function') methods.set(name, readOnly(onView(method)));
    // The other methods of a set, such as `union`, do not change it.
    else if (native === Set.prototype) methods.set(name, readOnly(onCopy(builtIn)));
  }
  return methods;
}

function forEach(this: Map<Key, unknown>, visit: (...args: unknown[]) => void, self?: unknown): void {
  for (const [key, value] of this.entries()) visit.call(self, value, key, this);
}

function onView(method: CallableFunction): unknown {
  return function (this: { readonly [viewKey]: unknown }, ...args: unknown[]) {
    const view = this[viewKey];
    const result: unknown = Reflect.apply(method, view, args);
    return result === view ? this : result;
  };
}

function onCopy(method: CallableFunction): unknown {
  return function (this: object, ...args: unknown[]): unknown {
    return Reflect.apply(method, shallowCopy(this), args);
  };
}

const deleted: unique symbol = Symbol('deleted');

/** An object, map or set as a handler sees it, with the changes that are not applied yet. */
export class KeyedChanges implements Edit {
  readonly base: Keyed;
  readonly #owner: DraftOwner;
  /**
   * Nesting depth of this container's values; `undefined` for a container that the handler has stored. Such a container
   * is changed directly, because the handler may still have a reference to it.
   */
  readonly #depth: number | undefined;
  /** New values by key, in the order in which new keys were added. */
  #values: Map<Key, unknown> | undefined;
  /** Keys that were deleted and then set again, which moves them to the end. */
  #moved: Set<Key> | undefined;
  /** Keys of the dates and byte arrays that were read. */
  #copied: Set<Key> | undefined;
  /** Number of keys that were added, minus the number that were deleted. */
  #growth = 0;

  constructor(base: Keyed, owner: DraftOwner, depth: number | undefined) {
    this.base = base;
    this.#owner = owner;
    this.#depth = depth;
  }

  /** Number of keys of a map or set. */
  get size(): number {
    this.#owner.checkReadable(this.base);
    const base = this.base;
    return (base instanceof Map || base instanceof Set ? base.size : 0) + this.#growth;
  }

  has(key: Key): boolean {
    const stored = copyScalar(key);
    this.#owner.checkReadable(this.base, stored);
    return this.#has(stored);
  }

  get(key: Key): unknown {
    this.#owner.checkReadable(this.base, key);
    const value = this.#get(key);
    return value === undefined && this.has(key) ? this.#get(copyScalar(key)) : value;
  }

  set(key: Key, given: unknown): void {
    this.#owner.checkWritable();
    const value = this.#owner.receive(given);
    if (this.#depth === undefined) return setKey(this.base, key, value);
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
    if (this.#depth === undefined) {
      deleteKey(this.base, key);
      return true;
    }
    this.#growth--;
    this.#values ??= new Map();
    if (hasKey(this.base, key)) this.#values.set(key, deleted);
    else this.#values.delete(key);
    return true;
  }

  /**
   * Returns the keys in their order. As with a `Map`, the iterator reflects keys that are added or deleted during the
   * iteration.
   */
  *keys(): Generator<Key, undefined> {
    this.#owner.checkReadable(this.base);
    for (const key of keysOf(this.base)) {
      if (this.#values?.get(key) !== deleted && this.#moved?.has(key) !== true) yield key;
    }
    if (this.#values === undefined) return;
    for (const [key, value] of this.#values) {
      if (value !== deleted && (this.#moved?.has(key) === true || !hasKey(this.base, key))) yield key;
    }
  }

  settle(): boolean {
    this.#copied?.forEach((key) => {
      const copy = this.#owner.changedCopy(valueAt(this.base, key));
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

  equals(other: Edit | undefined): boolean {
    if (!(other instanceof KeyedChanges) || other.base !== this.base) return false;
    return isSameData([this.#values, this.#moved], [other.#values, other.#moved]);
  }

  applyTo(tree: StateTree): void {
    this.#values?.forEach((value, key) => {
      if (value === deleted || this.#moved?.has(key) === true) tree.delete(this.base, key);
      if (value !== deleted) tree.set(this.base, key, value);
    });
  }

  #has(key: Key): boolean {
    const value = this.#values?.get(key);
    if (value === undefined && this.#values?.has(key) !== true) return hasKey(this.base, key);
    return value !== deleted;
  }

  #get(key: Key): unknown {
    const value = this.#values?.get(key);
    if (value !== undefined || this.#values?.has(key) === true)
      return value === deleted ? undefined : this.#owner.viewNew(value);
    const stored = valueAt(this.base, key);
    if (this.#depth === undefined) return this.#owner.viewNew(stored);
    if (isCopied(stored)) this.#copied = (this.#copied ?? new Set<Key>()).add(key);
    return this.#owner.view(stored, this.#depth);
  }
}
