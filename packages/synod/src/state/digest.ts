/**
 * The digest of a state: a 32-bit hash of all its data, including the order of keys. It depends only on the content, not
 * on the changes that led there, and is updated at a cost in proportion to each change.
 *
 * The hash of a container is a sum of terms: one for each key with its value, and one for each key with the key before
 * it. A change subtracts the old terms and adds the new ones, in the container and then in each of its ancestors.
 */
import { crc32 } from 'node:zlib';
import { type Container, hasKey, isContainer, type Key, type Keyed, keysOf, valueAt } from './container.js';

/** The hash of one container, with what is needed to update it. */
class Summary {
  sum: number;
  /** The summary of the container that holds this one. */
  parent: Summary | undefined = undefined;
  /** Hash of this container's key in its parent, or its position in an array. */
  key = 0;
  /** Hash of the last key. */
  last = 0;
  /** Number of keys that were added. */
  added = 0;
  /** The order of the keys, because JavaScript cannot tell which keys are next to a deleted one. */
  order: KeyOrder | undefined = undefined;
  /** The hash or summary of each element of an array. */
  elements: (Summary | number)[] | undefined = undefined;

  constructor(sum: number) {
    this.sum = sum;
  }
}

/** Arbitrary numbers that give values of different types different hashes. */
const seeds = {
  object: 0x1b873593,
  map: 0x2c1b3c6d,
  set: 0x297a2d39,
  list: 0x3243f6a8,
  text: 0x13198a2e,
  integer: 0x03707344,
  float: 0x299f31d0,
  date: 0x082efa98,
  bytes: 0x452821e6,
  other: 0x38d01377,
  order: 0x34e90c6c,
} as const;

/**
 * Number of keys from which their order is always recorded. Smaller containers get the record at their first deletion,
 * so most never need one.
 */
const orderedKeysMin = 1024;
/** Maximum number of searches for moved elements in one change of an array. Each search can read the whole array. */
const searchesMax = 8;

/**
 * Returns the digest of plain data. The first call for a container reads all of it. From then on, each change of it must
 * be reported with the functions below, and further calls take constant time.
 */
export function digestOf(value: unknown): number {
  return isContainer(value) ? summarize(value).sum : hashScalar(value);
}

/** Updates the digest. Call it before a key is set. */
export function beforeSet(container: Keyed, key: Key, value: unknown): void {
  const summary = Summarized.of(container);
  if (summary === undefined) return;
  const hash = hashKey(container, key);
  const old = valueAt(container, key);
  let change: number;
  if (old !== undefined || hasKey(container, key)) change = -term(hash, release(old));
  else {
    if (summary.added >= orderedKeysMin) summary.order ??= new KeyOrder(container);
    change = appendKey(summary, container, key, hash);
  }
  update(summary, summary.sum + change + term(hash, adopt(summary, hash, value)));
}

/** Updates the digest. Call it before an existing key is deleted. */
export function beforeDelete(container: Keyed, key: Key): void {
  const summary = Summarized.of(container);
  if (summary === undefined) return;
  const hash = hashKey(container, key);
  let change = -term(hash, release(valueAt(container, key)));
  if (isOrdered(container, key)) {
    summary.order ??= new KeyOrder(container);
    const { previous, next } = summary.order.delete(nameOf(container, key));
    change -= orderTerm(previous.hash, hash);
    if (next === summary.order.end) summary.last = previous.hash;
    else change += orderTerm(previous.hash, next.hash) - orderTerm(hash, next.hash);
  }
  update(summary, summary.sum + change);
}

/** Updates the digest. Call it before the elements of an array are replaced. Only new elements are hashed. */
export function beforeReplace(list: unknown[], elements: readonly unknown[]): void {
  const summary = Summarized.of(list);
  if (summary === undefined) return;
  const known = summary.elements ?? [];
  const hashes = new Array<Summary | number>(elements.length);
  let sum: number = seeds.list;
  let searches = 0;
  // Position in the old array at which the next element is expected.
  let from = 0;
  for (let position = 0; position < elements.length; position++) {
    const element = elements[position];
    let at = from < list.length && list[from] === element ? from : -1;
    if (at < 0 && searches++ < searchesMax) at = list.indexOf(element, from);
    if (at >= 0) from = at + 1;
    const hash = (at < 0 ? undefined : known[at]) ?? summaryOrHash(element);
    hashes[position] = hash;
    sum = (sum + elementTerm(summary, position, hash)) | 0;
  }
  summary.elements = hashes;
  update(summary, sum);
}

/** Updates the digest. Call it for each element that is appended to an array. */
export function beforePush(list: unknown[], element: unknown): void {
  const summary = Summarized.of(list);
  if (summary?.elements === undefined) return;
  const hash = summaryOrHash(element);
  update(summary, summary.sum + elementTerm(summary, summary.elements.push(hash) - 1, hash));
}

function summarize(container: Container): Summary {
  const known = Summarized.of(container);
  if (known !== undefined) return known;
  const summary = new Summary(seedOf(container));
  new Summarized(container, summary);
  if (Array.isArray(container)) {
    summary.elements = [];
    for (const element of container) beforePush(container, element);
    return summary;
  }
  for (const key of keysOf(container)) {
    const hash = hashScalar(key);
    const entry = term(hash, adopt(summary, hash, valueAt(container, key)));
    summary.sum = (summary.sum + entry + appendKey(summary, container, key, hash)) | 0;
  }
  if (summary.added > orderedKeysMin) summary.order = new KeyOrder(container);
  return summary;
}

function seedOf(container: Container): number {
  if (Array.isArray(container)) return seeds.list;
  if (container instanceof Map) return seeds.map;
  return container instanceof Set ? seeds.set : seeds.object;
}

/** Returns the hash of a value. If it is a container, its later changes will reach the parent. */
function adopt(parent: Summary, key: number, value: unknown): number {
  return isContainer(value) ? attach(parent, key, summarize(value)) : hashScalar(value);
}

/** Returns the hash of a value that is removed. The same command may still change it, which must not reach the parent. */
function release(value: unknown): number {
  if (!isContainer(value)) return hashScalar(value);
  const summary = summarize(value);
  summary.parent = undefined;
  return summary.sum;
}

function attach(parent: Summary, key: number, child: Summary): number {
  if (child.parent !== parent) child.parent = parent;
  child.key = key;
  return child.sum;
}

function summaryOrHash(value: unknown): Summary | number {
  return isContainer(value) ? summarize(value) : hashScalar(value);
}

function elementTerm(list: Summary, position: number, element: Summary | number): number {
  return term(position, typeof element === 'number' ? element : attach(list, position, element));
}

/** Records a new last key, and returns its term. */
function appendKey(summary: Summary, container: Keyed, key: Key, hash: number): number {
  if (!isOrdered(container, key)) return 0;
  const previous = summary.last;
  summary.last = hash;
  summary.added++;
  summary.order?.add(nameOf(container, key), hash);
  return orderTerm(previous, hash);
}

/** Sets the sum of a container, and updates its ancestors. */
function update(changed: Summary, newSum: number): void {
  let sum = newSum | 0;
  for (let summary: Summary | undefined = changed; summary !== undefined; summary = summary.parent) {
    const old = summary.sum;
    summary.sum = sum;
    // A command can remove an element from its array and then change it.
    const siblings: Summary['elements'] = summary.parent?.elements;
    if (siblings !== undefined && siblings[summary.key] !== summary) return;
    sum = ((summary.parent?.sum ?? 0) + term(summary.key, sum) - term(summary.key, old)) | 0;
  }
}

/** Returns `false` for an integer key of an object: such keys are always listed in ascending order. */
function isOrdered(container: Keyed, key: Key): boolean {
  if (container instanceof Map || container instanceof Set) return true;
  const name = String(key);
  const first = name.charCodeAt(0);
  return !(first >= 48 && first <= 57 && String(Number(name) >>> 0) === name && name !== '4294967295');
}

function nameOf(container: Keyed, key: Key): Key {
  return typeof key === 'string' || container instanceof Map || container instanceof Set ? key : String(key);
}

function hashKey(container: Keyed, key: Key): number {
  return hashScalar(nameOf(container, key));
}

/** A key in a circular list. */
class Link {
  readonly hash: number;
  previous: Link = this;
  next: Link = this;

  constructor(hash: number) {
    this.hash = hash;
  }
}

/** The keys of a container as a doubly linked list. */
class KeyOrder {
  /** Comes before the first key and after the last. */
  readonly end = new Link(0);
  readonly #links = new Map<Key, Link>();

  constructor(container: Keyed) {
    for (const key of keysOf(container)) if (isOrdered(container, key)) this.add(key, hashScalar(key));
  }

  add(key: Key, hash: number): void {
    const link = new Link(hash);
    link.previous = this.end.previous;
    link.next = this.end;
    link.previous.next = link;
    this.end.previous = link;
    this.#links.set(key, link);
  }

  /** Removes a key, and returns its link, which still names the neighbors. */
  delete(key: Key): Link {
    const link = this.#links.get(key) ?? new Link(0);
    this.#links.delete(key);
    link.previous.next = link.next;
    link.next.previous = link.previous;
    return link;
  }
}

/** A base class that makes its subclass add private fields to an existing object. */
class Existing {
  constructor(object: object) {
    // biome-ignore lint/correctness/noConstructorReturn: the returned object becomes `this` in the subclass.
    return object;
  }
}

/**
 * Keeps the summary of a container in a private field of the container, where no other code sees it. A WeakMap with
 * millions of keys would make each garbage collection slow.
 */
class Summarized extends Existing {
  readonly #summary: Summary;

  constructor(container: Container, summary: Summary) {
    super(container);
    this.#summary = summary;
  }

  static of(container: object): Summary | undefined {
    return #summary in container ? container.#summary : undefined;
  }
}

/** Longer strings are hashed by native code, whose call costs as much as hashing this many characters. */
const shortTextMax = 64;
const float = new DataView(new ArrayBuffer(8));

function hashScalar(value: unknown): number {
  if (typeof value === 'string') return hashText(value);
  if (typeof value === 'number') return hashNumber(value);
  if (value instanceof Uint8Array) return term(seeds.bytes + value.length, crc32(value) | 0);
  if (value instanceof Date) return term(seeds.date, hashNumber(value.getTime()));
  // The text of a bigint is a number, so it differs from that of true, false, null and undefined.
  return term(seeds.other, hashText(String(value)));
}

function hashText(text: string): number {
  if (text.length > shortTextMax) return term(seeds.text + text.length, crc32(text) | 0);
  let hash: number = seeds.text;
  for (let at = 0; at < text.length; at++) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x5bd1e995);
    hash ^= hash >>> 15;
  }
  return term(text.length, hash);
}

function hashNumber(value: number): number {
  if ((value | 0) === value) return term(seeds.integer, value | 0);
  // NaN has many bit patterns.
  if (Number.isNaN(value)) return seeds.float;
  float.setFloat64(0, value);
  return term(term(seeds.float, float.getInt32(0)), float.getInt32(4));
}

function orderTerm(previous: number, key: number): number {
  return term(previous ^ seeds.order, key);
}

/** Combines two hashes with the finalizer of MurmurHash3. If exactly one of them changes, the result changes. */
function term(key: number, value: number): number {
  let hash = (Math.imul(key, 0x9e3779b1) + value) | 0;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}
