/** A map for millions of entries. A `Map` copies all entries when it grows, which takes 100 ms for half a million. */

/** A map that consists of smaller ones. Keeps the order of insertion, and may be changed during iteration. */
export class LargeMap<Key, Value extends object | number> {
  readonly #partSizeMax: number;
  /** The part that takes new keys. No other part is empty. */
  #last = new Map<Key, Value>();
  readonly #parts = new Set([this.#last]);

  constructor(partSizeMax = 2 ** 17) {
    this.#partSizeMax = partSizeMax;
  }

  /** The number of entries. */
  get size(): number {
    let size = 0;
    for (const part of this.#parts) size += part.size;
    return size;
  }

  /** Returns whether the key has a value. */
  has(key: Key): boolean {
    return this.#partOf(key).has(key);
  }

  /** Returns the value of a key, or `undefined`. */
  get(key: Key): Value | undefined {
    return this.#partOf(key).get(key);
  }

  /** Sets the value of a key. An existing key keeps its place in the order. */
  set(key: Key, value: Value): void {
    this.#partOf(key).set(key, value);
    if (this.#last.size < this.#partSizeMax) return;
    this.#last = new Map();
    this.#parts.add(this.#last);
  }

  /** Removes a key, and returns whether it existed. */
  delete(key: Key): boolean {
    const part = this.#partOf(key);
    const existed = part.delete(key);
    if (part.size === 0 && part !== this.#last) this.#parts.delete(part);
    return existed;
  }

  /** Yields the entries in the order of insertion. */
  *[Symbol.iterator](): Generator<[Key, Value]> {
    for (const part of this.#parts) yield* part;
  }

  /** Returns a copy of the values. Much faster than iterating. */
  values(): Value[] {
    return ([] as Value[]).concat(...Array.from(this.#parts, (part) => [...part.values()]));
  }

  /** Returns the part that has a key, or else the last one. */
  #partOf(key: Key): Map<Key, Value> {
    for (const part of this.#parts) if (part !== this.#last && part.has(key)) return part;
    return this.#last;
  }
}
