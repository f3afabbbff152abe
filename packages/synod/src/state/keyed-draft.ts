/** Drafts of objects, maps and sets: the proxies through which a handler reads and changes them. */
import type { Key } from './container.js';
import { StateAccessError } from './draft-owner.js';
import type { KeyedChanges } from './keyed-changes.js';
import { checkKey, checkName } from './plain-data.js';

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
