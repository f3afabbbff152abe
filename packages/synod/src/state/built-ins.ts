/**
 * Keeps the built-in objects of JavaScript out of reach of a handler. A handler that uses its input as a key, as in
 * `state.lists[a][b] = c`, could otherwise be made to change a global prototype on every node.
 */
import { PlainDataError } from './plain-data.js';

const readOnlyViews = new WeakMap<object, unknown>();

function refuse(): never {
  throw new PlainDataError(
    'a handler changed a built-in object of JavaScript, probably through a key such as "constructor" or "__proto__": ' +
      'use a Map for keys that users choose',
  );
}

/** Returns a view of a method or constructor. It can be called, but nothing that is reached from it can be changed. */
export function readOnly(value: unknown): unknown {
  if (typeof value !== 'function' && (typeof value !== 'object' || value === null)) return value;
  let view = readOnlyViews.get(value);
  if (view !== undefined) return view;
  // A proxy must return the target's own `prototype` unchanged. A bound function has none.
  view = new Proxy(Object.bind(undefined), {
    apply: (_, self, args) => Reflect.apply(value as () => unknown, self, args),
    construct: (_, args) => Reflect.construct(value as new () => object, args),
    get: (_, name) => readOnly(Reflect.get(value, name)),
    set: refuse,
    deleteProperty: refuse,
    defineProperty: refuse,
  });
  readOnlyViews.set(value, view);
  return view;
}

/** A `for…in` loop over this array lists exactly the keys that were added to the prototypes of arrays and objects. */
const probe: unknown[] = [];

/**
 * The prototypes of arrays and objects as they were before a handler ran. No proxy can prevent a change that is made
 * through the input, a string or a local variable, so such a change is undone afterwards.
 */
export class Prototypes {
  readonly #keys = inheritedKeys();
  readonly #methods = mainMethods();

  /**
   * Removes added keys, and restores the main methods of objects.
   *
   * @throws PlainDataError when there was a change.
   */
  restore(): void {
    const [before, now] = [this.#methods, mainMethods()];
    const keys = inheritedKeys();
    if (keys.length <= this.#keys.length && now.every((method, at) => method === before[at])) return;
    for (const key of keys.filter((each) => !this.#keys.includes(each)))
      for (const prototype of [Object.prototype, Array.prototype]) Reflect.deleteProperty(prototype, key);
    for (const [at, name] of ['constructor', 'hasOwnProperty', 'toString', 'valueOf'].entries())
      Object.defineProperty(Object.prototype, name, {
        value: before[at],
        writable: true,
        configurable: true,
      });
    refuse();
  }
}

function inheritedKeys(): string[] {
  const keys: string[] = [];
  for (const key in probe) keys.push(key);
  return keys;
}

function mainMethods(): unknown[] {
  const { prototype } = Object;
  return [prototype.constructor, prototype.hasOwnProperty, prototype.toString, prototype.valueOf];
}
