/**
 * Finds the intervals that contain a key. Each interval is stored under the prefix that all its keys share, so a search
 * needs one lookup per distinct prefix length, however many keys and prefixes are watched.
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

  /** Calls `visit` for each item whose interval contains the key. */
  search(key: string, visit: (item: Item) => void): void {
    for (const [length, prefixes] of this.#byLength) {
      for (const item of prefixes.get(key.slice(0, length)) ?? []) {
        const { first, end } = item.interval;
        if (first <= key && (end === undefined || key < end)) visit(item);
      }
    }
  }
}

function sharedPrefix({ first, end = '' }: KeyInterval): string {
  let length = 0;
  while (length < first.length && first[length] === end[length]) length++;
  // The end is excluded, so all keys from "ab" to "ac" begin with "ab".
  if (end.length === length + 1 && end.charCodeAt(length) === first.charCodeAt(length) + 1) length++;
  return first.slice(0, Math.min(length, prefixLengthMax));
}
