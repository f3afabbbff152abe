/** A small copy of a state that holds what one query has read, and its comparison with another state. */
import {
  type Container,
  hasKey,
  isContainer,
  isRecord,
  type Key,
  type Keyed,
  keysOf,
  setKey,
  startOf,
  valueAt,
} from '../state/container.js';
import { isSameValue } from '../state/plain-data.js';

/** The keys that a query has read in each container. The key `undefined` stands for the list of all keys. */
export type QueryReads = ReadonlyMap<unknown, ReadonlySet<Key>>;

/** An object with at most this many keys is copied whole, because `migrate` may need each of them. */
const fieldsMax = 64;
/** Of a container that the query has read, the sample has the first members, and a limited number of those read. */
const readMembers = { first: 16, max: 256, searchedMax: 4096 };
/** The first keys of large objects. Listing the keys of an object takes time in proportion to their number. */
const firstNames = new WeakMap<object, readonly string[]>();

/** A part of a state. Its size depends on what the query has read, and not on the size of the collections. */
export class StateSample {
  readonly state: unknown;
  readonly #reads: QueryReads;
  readonly #width: number;
  /** Containers that may still be copied before unread collections are left empty. Nested ones would multiply. */
  #room: number;
  /** What the query has read, by the containers of the sample. */
  readonly #readKeys = new Map<unknown, ReadonlySet<Key> | undefined>();
  /** The containers of the sample that lack members. */
  readonly #partial = new Set<unknown>();

  /** @param width - Number of members to take from each collection. */
  constructor(state: Container, reads: QueryReads, width: number) {
    this.#reads = reads;
    this.#width = width;
    this.#room = 1024 + 4 * width;
    this.state = this.#copy(state);
  }

  /** Returns whether the query would have read something else in `other` than in this sample. */
  differsFrom(other: unknown): boolean {
    return this.#differs(this.state, other, false);
  }

  /** Returns whether the query has read only fields of objects, and `model` has values of the same types there. */
  hasTypesOf(model: unknown): boolean {
    return this.#hasTypes(this.state, model);
  }

  #hasTypes(own: unknown, model: unknown): boolean {
    if (own === undefined || typeOf(own) !== typeOf(model)) return false;
    const keys = this.#readKeys.get(own);
    if (keys === undefined || !isContainer(own)) return true;
    if (Array.isArray(own) || !isRecord(own) || keys.has(undefined)) return false;
    return [...keys].every((key) => this.#hasTypes(valueAt(own, key), valueAt(model as Keyed, key)));
  }

  #copy(value: unknown): unknown {
    if (!isContainer(value)) return value;
    const keys = this.#reads.get(value);
    const unreadWidth = this.#room-- > 0 ? this.#width : 0;
    const width = keys === undefined ? unreadWidth : Math.max(this.#width, readMembers.first);
    const copy = Array.isArray(value) ? this.#copyList(value, width) : this.#copyKeyed(value, width, keys);
    this.#readKeys.set(copy, keys);
    return copy;
  }

  #copyList(list: readonly unknown[], width: number): unknown[] {
    const start = startOf(list);
    const elements = list
      .slice(start, start + (this.#reads.has(list) ? Math.max(width, readMembers.searchedMax) : width))
      .filter((element, at) => at < width || this.#reads.has(element));
    const copy = elements.slice(0, width + readMembers.max).map((element) => this.#copy(element));
    if (list.length - start > readMembers.searchedMax) this.#partial.add(copy);
    return copy;
  }

  #copyKeyed(keyed: Keyed, width: number, read: Iterable<Key> = []): Keyed {
    const copy = keyed instanceof Map ? new Map() : keyed instanceof Set ? new Set<Key>() : {};
    const keys = isRecord(keyed) ? namesOf(keyed, width) : firstOf(keyed.keys(), width + 1);
    const isPartial = keys.length > (isRecord(keyed) ? Math.max(width, fieldsMax) : width);
    if (isPartial) this.#partial.add(copy);
    for (const key of new Set(
      isPartial ? [...keys.slice(0, width), ...firstOf(read, readMembers.max)] : keys,
    ))
      if (hasKey(keyed, key)) setKey(copy, key, this.#copy(valueAt(keyed, key)));
    return copy;
  }

  /** @param isAllRead - Compares everything, because the query may have read similar values that the sample lacks. */
  #differs(own: unknown, other: unknown, isAllRead: boolean): boolean {
    if (!isContainer(own) || !isContainer(other)) return !isSameValue(own, other);
    if (typeOf(own) !== typeOf(other)) return true;
    const read = this.#readKeys.get(own);
    if (read === undefined && !isAllRead) return false;
    const isPartial = this.#partial.has(own);
    if (Array.isArray(own)) {
      const list = other as readonly unknown[];
      return (
        own.length !== list.length ||
        own.some((each, at) => this.#differs(each, list[at], isAllRead || isPartial))
      );
    }
    const keyed = other as Keyed;
    const keys = [...keysOf(own)];
    const isListed = isAllRead || read?.has(undefined);
    if (isListed && keys.length !== [...keysOf(keyed)].length) return true;
    // If keys are renamed, the query may have missed one that the sample lacks.
    if ((isListed || isPartial) && !keys.every((key) => hasKey(keyed, key))) return true;
    const compared = isAllRead ? keys : firstOf(read ?? [], isPartial ? readMembers.max : Infinity);
    return compared.some(
      (key) =>
        hasKey(own, key) !== hasKey(keyed, key) ||
        this.#differs(valueAt(own, key), valueAt(keyed, key), isAllRead),
    );
  }
}

/** Returns the keys of an object: all of them, or at least enough to show that it has more than are needed. */
function namesOf(object: object, width: number): readonly string[] {
  const count = Math.max(width, fieldsMax) + 1;
  const known = firstNames.get(object)?.filter((name) => Object.hasOwn(object, name)) ?? [];
  if (known.length >= count) return known;
  const names = Object.keys(object).slice(0, 2 * count);
  if (names.length >= count) firstNames.set(object, names);
  return names;
}

function firstOf(keys: Iterable<Key>, count: number): Key[] {
  const first: Key[] = [];
  for (const key of keys) if (first.push(key) >= count) break;
  return first;
}

function typeOf(value: unknown): string {
  return Object.prototype.toString.call(value);
}
