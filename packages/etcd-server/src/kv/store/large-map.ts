/**
 * Helpers for maps that have client-chosen keys or millions of entries.
 *
 * V8 hashes numbers, bigints and strings that are array indexes without a seed, so a client can compute keys that
 * collide and make every lookup linear. Other strings are hashed with a random per-process seed. However, a string of
 * more than 16,383 characters is hashed by its length alone, so callers must limit either the length of keys or the
 * number of such long keys.
 */
import { listOf } from '../long-lists.js';

/** A key that V8 hashes with its seed. */
export type SeededKey = string & { readonly isSeeded: true };

/** Converts a client-chosen key to a string that is not an array index. Distinct keys of one type stay distinct. */
export function seededKey(key: bigint | string): SeededKey {
  const text = typeof key === 'string' ? key : key.toString(32);
  return (/^(?:#|\d{1,10}$)/.test(text) ? `#${text}` : text) as SeededKey;
}

/**
 * A map from ids to values that is split into several `Map`s, its parts. A single `Map` copies all entries when it
 * grows, which takes 100 ms for half a million. Keeps the order of insertion, and may be changed during iteration.
 */
export class LargeMap<Value extends object | number> {
  readonly #partSizeMax: number;
  /** The part to which new keys are added. Only this part can be empty. */
  #last = new Map<SeededKey, Value>();
  readonly #parts = new Set([this.#last]);
  /**
   * Copy-on-write snapshots for {@link values}. Each function copies the values of its part when it is first called.
   * Before a part changes, its function is called, which preserves the old values, and is removed from this map.
   */
  readonly #copies = new Map<Map<SeededKey, Value>, () => readonly Value[]>();

  constructor(partSizeMax = 2 ** 17) {
    this.#partSizeMax = partSizeMax;
  }

  /** The number of entries. */
  get size(): number {
    let size = 0;
    for (const part of this.#parts) size += part.size;
    return size;
  }

  /** Returns whether the id has a value. */
  has(id: bigint): boolean {
    return this.get(id) !== undefined;
  }

  /** Returns the value of an id, or `undefined`. */
  get(id: bigint): Value | undefined {
    const key = seededKey(id);
    return this.#partOf(key).get(key);
  }

  /** Sets the value of an id. An existing id keeps its place in the order. */
  set(id: bigint, value: Value): void {
    const key = seededKey(id);
    this.#partToChange(key).set(key, value);
    if (this.#last.size < this.#partSizeMax) return;
    this.#last = new Map();
    this.#parts.add(this.#last);
  }

  /** Removes an id, and returns whether it existed. */
  delete(id: bigint): boolean {
    const key = seededKey(id);
    const part = this.#partToChange(key);
    const existed = part.delete(key);
    if (part.size === 0 && part !== this.#last) this.#parts.delete(part);
    return existed;
  }

  /** Iterates over the values. */
  *[Symbol.iterator](): Generator<Value> {
    for (const part of this.#parts) yield* part.values();
  }

  /** Returns a snapshot of the values. This is fast, because a part is copied only when it is first read or changed. */
  values(): readonly Value[] {
    let end = 0;
    const parts = Array.from(this.#parts, (part) => {
      let values: readonly Value[] | undefined;
      const copy = this.#copies.get(part) ?? (() => (values ??= [...part.values()]));
      this.#copies.set(part, copy);
      end += part.size;
      return { end, copy };
    });
    return listOf(end, (index) => {
      const part = parts.find((each) => index < each.end);
      return part?.copy().at(index - part.end) as Value;
    });
  }

  #partToChange(key: SeededKey): Map<SeededKey, Value> {
    const part = this.#partOf(key);
    this.#copies.get(part)?.();
    this.#copies.delete(part);
    return part;
  }

  /** Returns the part that has a key, or else the last one. */
  #partOf(key: SeededKey): Map<SeededKey, Value> {
    for (const part of this.#parts) if (part !== this.#last && part.has(key)) return part;
    return this.#last;
  }
}
