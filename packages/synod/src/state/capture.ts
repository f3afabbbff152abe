/**
 * A point-in-time view of the state, so that commands can continue while a snapshot is written. Before each change of a
 * key, its old value is kept. The keys of a container are copied only when a key is deleted. Until then, the container
 * itself lists the original keys in order, followed by any added keys.
 */
import { hasKey, type Key, type Keyed, valueAt } from './container.js';

/** Old value of a key that did not exist. */
const absent: unique symbol = Symbol('absent');

interface Kept {
  /** Old values of the keys that have changed. */
  readonly values: Map<Key, unknown>;
  /** Number of keys that were added. */
  added: number;
  /** The original list of keys. Set when the first key is deleted. */
  keys: readonly Key[] | undefined;
}

/** A state as it was when this object was created. */
export class Capture {
  readonly #keyed = new Map<Keyed, Kept>();
  readonly #lists = new Map<readonly unknown[], readonly unknown[]>();

  /** Saves the old value of a key. Call it before each change. */
  keep(container: Keyed, key: Key, isDeletion: boolean): void {
    let kept = this.#keyed.get(container);
    if (kept === undefined) {
      kept = { values: new Map(), added: 0, keys: undefined };
      this.#keyed.set(container, kept);
    }
    if (isDeletion) kept.keys ??= oldKeys(container, kept);
    if (kept.values.has(key)) return;
    const isOld = hasKey(container, key);
    kept.values.set(key, isOld ? valueAt(container, key) : absent);
    if (!isOld) kept.added++;
  }

  /** Saves the old elements of an array. Call it before each change. */
  keepList(list: readonly unknown[]): void {
    if (!this.#lists.has(list)) this.#lists.set(list, [...list]);
  }

  /**
   * Returns an object as it was at the time of the capture: the object itself if it has not changed, otherwise a copy.
   *
   * @param container - The object.
   * @param keysMax - If a changed object has more keys than this, the result is `undefined` instead of a copy.
   */
  record(container: Record<string, unknown>, keysMax: number): Readonly<Record<string, unknown>> | undefined {
    const kept = this.#keyed.get(container);
    if (kept === undefined) return container;
    const keys = kept.keys ?? oldKeys(container, kept);
    if (keys.length > keysMax) return undefined;
    return Object.fromEntries(keys.map((key) => [String(key), this.value(container, key)]));
  }

  /** Returns the number of keys that a container had. */
  size(container: Keyed): number {
    const { keys, added = 0 } = this.#keyed.get(container) ?? {};
    if (keys !== undefined) return keys.length;
    const isSized = container instanceof Map || container instanceof Set;
    return (isSized ? container.size : Object.keys(container).length) - added;
  }

  /**
   * Returns the keys that a container had at the time of the capture. The container may change during the iteration.
   */
  *keys(container: Keyed): Generator<Key, undefined> {
    let count = 0;
    if (container instanceof Map || container instanceof Set) {
      for (const key of container.keys()) {
        const kept = this.#keyed.get(container);
        if (kept?.keys !== undefined) break;
        if (kept?.values.get(key) === absent) continue;
        count++;
        yield key;
      }
    }
    const kept = this.#keyed.get(container);
    const isComplete = container instanceof Map || container instanceof Set;
    const keys = kept?.keys ?? (isComplete ? [] : oldKeys(container, kept));
    for (; count < keys.length; count++) yield keys[count];
  }

  /** Returns the value that a key had. */
  value(container: Keyed, key: Key): unknown {
    const kept = this.#keyed.get(container);
    return kept?.values.has(key) === true ? kept.values.get(key) : valueAt(container, key);
  }

  /** Returns the elements that an array had. */
  elements(list: readonly unknown[]): readonly unknown[] {
    return this.#lists.get(list) ?? [...list];
  }
}

/** Returns the keys of a container without those that were added. */
function oldKeys(container: Keyed, kept: Kept | undefined): readonly Key[] {
  if (container instanceof Map || container instanceof Set) {
    // Nothing was deleted yet, so the added keys are the last ones.
    const keys: Key[] = [...container.keys()];
    keys.length -= kept?.added ?? 0;
    return keys;
  }
  // Objects list integer keys first, so added keys can be anywhere.
  const keys = Object.keys(container);
  return kept === undefined || kept.added === 0
    ? keys
    : keys.filter((key) => kept.values.get(key) !== absent);
}
