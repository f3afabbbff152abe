/** Protects values that many readers share. */
import { isDate, isMap, isSet } from 'node:util/types';
import { compactCopy } from '@synod/core/toolkit';
import { isPlainObject } from './json-data.js';

/** `Object.freeze` does not stop the methods that change a date, a map or a set, so these properties hide them. */
const refusals = {
  date: refusing(Object.getOwnPropertyNames(Date.prototype).filter((name) => name.startsWith('set'))),
  map: refusing(['set', 'delete', 'clear', 'getOrInsert', 'getOrInsertComputed']),
  set: refusing(['add', 'delete', 'clear']),
};

/**
 * A date inherits these properties, because defining them on each one takes ten times as long as parsing it. Its
 * `constructor` stays `Date`, so that it equals an ordinary date, and libraries make copies that they can change.
 */
class FrozenDate extends Date {}
Object.defineProperties(FrozenDate.prototype, {
  ...refusals.date,
  constructor: { value: Date },
});

/**
 * Returns a copy whose plain objects, arrays, dates, maps and sets throw a `TypeError` when they are changed. The
 * original stays as it is, because a default or a part of a schema's output can belong to the application. Bytes and
 * instances of other classes can be neither frozen nor copied, and are shared with the original.
 */
export function frozenCopy<Value>(value: Value): Value {
  return deepCopy(value, true);
}

/** Like {@link frozenCopy}, but the copy can be changed. */
export function mutableCopy<Value>(value: Value): Value {
  return deepCopy(value, false);
}

function deepCopy<Value>(value: Value, isFrozen: boolean): Value {
  if (typeof value !== 'object' || value === null) return value;
  const copies = new Map<object, object>();
  const copyOf = (part: unknown): unknown => {
    if (typeof part !== 'object' || part === null) return part;
    const copy = copies.get(part) ?? shallowCopy(part, isFrozen);
    if (copy !== undefined) copies.set(part, copy);
    return copy ?? part;
  };
  const root = copyOf(value);
  // The loop also visits the copies that it adds, so deep nesting needs no recursion.
  for (const [original, copy] of copies) {
    if (Array.isArray(copy)) for (const [at, element] of copy.entries()) copy[at] = copyOf(element);
    else if (isPlainObject(copy)) for (const name of Object.keys(copy)) copy[name] = copyOf(copy[name]);
    else if (isMap(original))
      for (const [key, part] of original) Map.prototype.set.call(copy, copyOf(key), copyOf(part));
    else if (isSet(original)) for (const part of original) Set.prototype.add.call(copy, copyOf(part));
    if (isFrozen) Object.freeze(copy);
  }
  return root as Value;
}

/** Like {@link frozenCopy}, but faster, for a value that nobody else has yet and that consists of parsed JSON or bytes. */
export function freezeParsed<Value>(value: Value): Value {
  const parts: unknown[] = [value];
  for (const part of parts)
    if (Array.isArray(part) || isPlainObject(part))
      for (const each of Object.values(Object.freeze(part))) if (typeof each === 'object') parts.push(each);
  return value;
}

/** The copy of a map or a set is still empty. */
function shallowCopy(value: object, isFrozen: boolean): object | undefined {
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === Object.prototype) return compactCopy(value);
  if (Array.isArray(value) && Array.isArray(prototype)) return [...value];
  if (isPlainObject(value)) return Object.setPrototypeOf(compactCopy(value), prototype);
  const isSubclass = !isPlainObject(prototype);
  if (isSubclass) return undefined;
  if (isDate(value)) return isFrozen ? new FrozenDate(value) : new Date(value);
  if (isMap(value)) return Object.defineProperties(new Map(), isFrozen ? refusals.map : {});
  return isSet(value) ? Object.defineProperties(new Set(), isFrozen ? refusals.set : {}) : undefined;
}

function refusing(methods: readonly string[]): PropertyDescriptorMap {
  const value = () => {
    throw new TypeError(
      'the value is shared with other readers and cannot be changed: change a structuredClone of it',
    );
  };
  return Object.fromEntries(methods.map((name) => [name, { value }]));
}
