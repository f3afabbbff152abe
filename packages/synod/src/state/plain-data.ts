/**
 * Copies plain data, which is what state, commands and results consist of. A copy is a tree: an object that occurs in
 * two places becomes two objects. Values that the encoding would change are normalized here, so encoding and decoding a
 * copy does not change it: `-0` becomes `0`, and lone surrogates become U+FFFD.
 */
import { SynodError } from '@synod/core';
import { isBytes } from '@synod/core/internal';
import type { Key } from './container.js';

/** A value is not plain data. Nothing was changed. Code `NOT_PLAIN_DATA`. */
export class PlainDataError extends SynodError {
  /** @param message - Where the value is, and what is allowed. */
  constructor(message: string) {
    super({ code: 'NOT_PLAIN_DATA', message });
  }
}

/** Maximum depth of nested containers. */
const depthMax = 500;
/** Maximum size of a bigint in bytes, because its conversion to text takes more than linear time. */
export const bigintBytesMax = 4096;

const allowed =
  'use plain objects, arrays, Map, Set, Date, Uint8Array, strings, numbers, bigints, booleans, null and undefined';

/**
 * Copies a value deeply.
 *
 * @param value - Any value. Proxies of a transaction are copied with their pending changes.
 * @param subject - Name of the value, for the error message.
 * @param depth - Nesting depth at which the copy will be stored.
 * @throws {@link PlainDataError} when it contains anything but plain data.
 */
export function copyPlain(value: unknown, subject: string, depth = 0): unknown {
  return isScalar(value) ? copyScalar(value) : new Copier(subject, depth).copy(value);
}

/**
 * Estimates the size of plain data in bytes, with the same result on every node. The encoded size is at most three
 * times this estimate.
 */
export function plainSize(value: unknown): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return 8 + value.length;
  if (typeof value === 'bigint') return 8 + value.toString(16).length;
  if (typeof value !== 'object' || value === null) return 8;
  let size = 16;
  if (value instanceof Map) for (const [key, part] of value) size += plainSize(key) + plainSize(part);
  else if (Array.isArray(value) || value instanceof Set) for (const part of value) size += plainSize(part);
  else
    for (const name in value)
      size += name.length + plainSize((value as Readonly<Record<string, unknown>>)[name]);
  return size;
}

/** Returns whether two values of plain data are equal, including the order of their keys. */
export function isSameData(one: unknown, other: unknown): boolean {
  if (Object.is(one, other)) return true;
  if (typeof one !== 'object' || typeof other !== 'object' || one === null || other === null) return false;
  if (Object.getPrototypeOf(one) !== Object.getPrototypeOf(other)) return false;
  const [own, others] = [partsOf(one), partsOf(other)];
  return own.length === others.length && own.every((part, position) => isSameData(part, others[position]));
}

function partsOf(value: object): readonly unknown[] {
  if (value instanceof Date) return [value.getTime()];
  return Symbol.iterator in value ? [...(value as Iterable<unknown>)] : Object.entries(value);
}

/**
 * Checks a key of an object.
 *
 * @throws {@link PlainDataError} for `__proto__`, which JavaScript treats specially, and for `__keys__`, which damages the
 * table of object shapes in msgpackr.
 */
export function checkName(name: string): string {
  if (name !== '__proto__' && name !== '__keys__') return copyText(name);
  throw new PlainDataError(`"${name}" cannot be a key of an object: use a Map for keys that users choose`);
}

/**
 * Checks a key of a map or an element of a set.
 *
 * @throws {@link PlainDataError} when it is an object: its identity would be lost in a snapshot.
 */
export function checkKey(key: unknown): Key {
  if (isScalar(key)) return copyScalar(key);
  throw new PlainDataError(
    `a key of a Map or an element of a Set is ${describe(key)}: use a string, number, bigint or boolean`,
  );
}

function isScalar(value: unknown): value is Key {
  return (
    value === null || (typeof value !== 'object' && typeof value !== 'function' && typeof value !== 'symbol')
  );
}

const halfPair = /\p{Surrogate}/u;

/** Returns a key or another primitive value as it is stored. */
export function copyScalar(value: Key): Key {
  if (typeof value === 'number') return value + 0;
  if (typeof value === 'bigint' && BigInt.asIntN(8 * bigintBytesMax, value) !== value)
    throw new PlainDataError(`a bigint has more than ${bigintBytesMax} bytes: use a Uint8Array`);
  return typeof value === 'string' ? copyText(value) : value;
}

function copyText(text: string): string {
  return halfPair.test(text) ? text.replace(/\p{Surrogate}/gu, '\uFFFD') : text;
}

class Copier {
  /** Path from the root to the value that is being copied. */
  readonly #path: Key[] = [];
  readonly #subject: string;
  readonly #depth: number;

  constructor(subject: string, depth: number) {
    this.#depth = depth;
    this.#subject = subject;
  }

  copy(value: unknown): unknown {
    if (isScalar(value)) return copyScalar(value);
    if (typeof value !== 'object' || value === null) throw this.#error(`is ${describe(value)}`);
    if (this.#depth + this.#path.length > depthMax)
      throw this.#error(`contains itself or is nested more than ${depthMax} levels deep`);
    const prototype: unknown = Object.getPrototypeOf(value);
    // No instanceof, because values can be of another realm, as in tests with Jest.
    if (prototype === Object.prototype || prototype === null || Object.getPrototypeOf(prototype) === null)
      return this.#copyObject(value);
    // Subclasses are refused, because the copy would lack their methods.
    const type: unknown = (prototype as object).constructor?.name;
    if (type === 'Array' && Array.isArray(value))
      return Array.from(value, (element, position) => this.#inside(position, element));
    if (type === 'Uint8Array' && isBytes(value)) return new Uint8Array(value);
    if (type === 'Buffer')
      throw this.#error(
        'is a Buffer, which would lose its methods',
        'pass new Uint8Array(buffer) or a string',
      );
    const tag = Object.prototype.toString.call(value);
    if (tag !== `[object ${String(type)}]`) throw this.#error(`is ${describe(value)}`);
    if (tag === '[object Map]') return this.#copyMap(value as Map<unknown, unknown>);
    if (tag === '[object Set]') return new Set([...(value as Set<unknown>)].map(checkKey));
    if (tag === '[object Date]') return new Date((value as Date).getTime());
    throw this.#error(`is ${describe(value)}`);
  }

  #copyObject(value: object): Record<string, unknown> {
    const copy: Record<string, unknown> = {};
    for (const name of Object.keys(value))
      copy[checkName(name)] = this.#inside(name, (value as Readonly<Record<string, unknown>>)[name]);
    return copy;
  }

  #copyMap(value: Map<unknown, unknown>): Map<Key, unknown> {
    const copy = new Map<Key, unknown>();
    for (const [name, part] of value) {
      const key = checkKey(name);
      copy.set(key, this.#inside(key, part));
    }
    return copy;
  }

  #inside(key: Key, value: unknown): unknown {
    if (isScalar(value)) return copyScalar(value);
    this.#path.push(key);
    const copy = this.copy(value);
    this.#path.pop();
    return copy;
  }

  #error(problem: string, remedy = allowed): PlainDataError {
    const path = this.#path
      .slice(0, 8)
      .map((key) => `[${typeof key === 'string' ? JSON.stringify(key) : String(key)}]`);
    return new PlainDataError(`${this.#subject}${path.join('')} ${problem}: ${remedy}`);
  }
}

function describe(value: unknown): string {
  if (typeof value === 'function') return 'a function';
  if (typeof value === 'symbol') return 'a symbol';
  if (value instanceof Promise) return 'a promise';
  const name: unknown = (value as object).constructor?.name;
  return typeof name === 'string' ? `an instance of ${name}` : 'an object of another type';
}
