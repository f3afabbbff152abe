/**
 * Finds the intervals that contain a key. Each interval is stored under the prefix that all its keys share, so a search
 * needs one lookup per distinct prefix length. The number of watched keys and prefixes does not matter.
 */
import type { KeyInterval } from '@synod/kv';

/** Longer prefixes are truncated, which limits the lookups per search. */
const prefixLengthMax = 128;

/** A set of items with key intervals. */
export class IntervalIndex<Item extends { readonly interval: KeyInterval }> {
  readonly #byLength = new Map<number, Map<string, Set<Item>>>();

  add(item: Item): void {
    const prefix = sharedPrefix(item.interval);
    const prefixes = this.#byLength.get(prefix.length) ?? new Map<string, Set<Item>>();
    prefixes.set(prefix, (prefixes.get(prefix) ?? new Set<Item>()).add(item));
    this.#byLength.set(prefix.length, prefixes);
  }

  delete(item: Item): void {
    const prefix = sharedPrefix(item.interval);
    const prefixes = this.#byLength.get(prefix.length);
    const items = prefixes?.get(prefix);
    items?.delete(item);
    if (items?.size === 0) prefixes?.delete(prefix);
    if (prefixes?.size === 0) this.#byLength.delete(prefix.length);
  }

  /**
   * Visits each item whose interval contains at least one of the keys. An item is visited once, at a cost that does not
   * depend on the number of keys that match.
   *
   * @param keys - In ascending order.
   * @param visit - Receives the item and the range of `keys` that it matches, from `start` up to but excluding `end`.
   */
  search(keys: readonly string[], visit: (item: Item, start: number, end: number) => void): void {
    for (const [length, prefixes] of this.#byLength) {
      let previous: Set<Item> | undefined;
      for (const key of keys) {
        const items = prefixes.get(key.slice(0, length));
        if (items === undefined || items === previous) continue;
        previous = items;
        for (const item of items) {
          const start = countBelow(keys, item.interval.first);
          const end = countBelow(keys, item.interval.end);
          if (start < end) visit(item, start, end);
        }
      }
    }
  }
}

function countBelow(keys: readonly string[], bound: string | undefined): number {
  if (bound === undefined) return keys.length;
  let low = 0;
  for (let high = keys.length; low < high; ) {
    const middle = (low + high) >>> 1;
    if ((keys[middle] ?? '') < bound) low = middle + 1;
    else high = middle;
  }
  return low;
}

function sharedPrefix({ first, end = '' }: KeyInterval): string {
  let length = 0;
  while (length < first.length && first[length] === end[length]) length++;
  // The end of an interval is exclusive, so the prefix can be one character longer: all keys in ["ab", "ac") begin with
  // "ab".
  if (end.length === length + 1 && end.charCodeAt(length) === first.charCodeAt(length) + 1) length++;
  return first.slice(0, Math.min(length, prefixLengthMax));
}
