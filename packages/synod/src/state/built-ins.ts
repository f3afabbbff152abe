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
const mainMethods = ['constructor', 'hasOwnProperty', 'toString', 'valueOf'] as const;

/** What a handler must not change in the prototypes of arrays and objects. */
interface Prototypes extends Readonly<Record<(typeof mainMethods)[number], unknown>> {
  readonly keys: readonly string[] | undefined;
}

/** Returns the prototypes as they are now. It runs twice for each handler, so it avoids lists and lookups by name. */
export function savePrototypes(): Prototypes {
  let keys: string[] | undefined;
  for (const key in probe) keys = [...(keys ?? []), key];
  const { constructor: type, hasOwnProperty: hasOwn, toString: toText, valueOf: toValue } = Object.prototype;
  return { keys, constructor: type, hasOwnProperty: hasOwn, toString: toText, valueOf: toValue };
}

/**
 * Removes added keys, and restores the main methods of objects. No proxy can prevent a change that is made through the
 * input, a string or a local variable, so such a change is undone afterwards.
 *
 * @throws PlainDataError when there was a change.
 */
export function restorePrototypes(before: Prototypes): void {
  const now = savePrototypes();
  const added = now.keys?.filter((key) => before.keys?.includes(key) !== true);
  const hasSameMethods =
    now.constructor === before.constructor &&
    now.hasOwnProperty === before.hasOwnProperty &&
    now.toString === before.toString &&
    now.valueOf === before.valueOf;
  if (hasSameMethods && !added?.length) return;
  for (const key of added ?? [])
    for (const prototype of [Object.prototype, Array.prototype]) Reflect.deleteProperty(prototype, key);
  for (const name of mainMethods)
    Object.defineProperty(Object.prototype, name, {
      value: before[name],
      writable: true,
      configurable: true,
    });
  refuse();
}
