/**
 * Immutable versions of a map, where a change takes amortized constant time. All versions share one `Map`, which holds the
 * newest. Each older one knows its successor, and the values that the successor has replaced.
 */

/** Shortest chain of versions after which the map is copied. */
const changesMin = 64;

/** One version. `undefined` is not a value. */
export class MapVersion<Value> implements ReadonlyMap<string, Value> {
  readonly size: number;
  readonly #map: Map<string, Value>;
  #successor:
    | { readonly version: MapVersion<Value>; readonly replaced: Map<string, Value | undefined> }
    | undefined;
  /** Number of changes since the shared map was copied. */
  readonly #changes: number;
  /** The entries of this version in a map that no longer changes, once it is needed. */
  #copy: Map<string, Value> | undefined;

  /** @param map - Belongs to the versions from now on. */
  constructor(map: Map<string, Value>, changes = 0) {
    this.size = map.size;
    this.#map = map;
    this.#changes = changes;
  }

  /** Returns the next version. Call it once, on the newest version. A change to `undefined` deletes its key. */
  with(changes: readonly (readonly [string, Value | undefined])[]): MapVersion<Value> {
    // The copy ends the chain, or a caller that keeps an old version would keep all later ones in memory.
    const isCopied = this.#changes >= Math.max(changesMin, this.size);
    const map = isCopied ? new Map(this.#map) : this.#map;
    const replaced = new Map(changes.map(([key]) => [key, map.get(key)]));
    for (const [key, value] of changes) assign(map, key, value);
    const version = new MapVersion(map, changes.length + (isCopied ? 0 : this.#changes));
    if (!isCopied) this.#successor = { version, replaced };
    return version;
  }

  get(key: string): Value | undefined {
    let version: MapVersion<Value> = this;
    for (let steps = 0; version.#successor !== undefined; steps++) {
      if (steps === changesMin || this.#copy !== undefined) return this.#stable().get(key);
      if (version.#successor.replaced.has(key)) return version.#successor.replaced.get(key);
      version = version.#successor.version;
    }
    return version.#map.get(key);
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  entries(): MapIterator<[string, Value]> {
    return this.#stable().entries();
  }

  keys(): MapIterator<string> {
    return this.#stable().keys();
  }

  values(): MapIterator<Value> {
    return this.#stable().values();
  }

  forEach(visit: (value: Value, key: string, map: ReadonlyMap<string, Value>) => void, self?: unknown): void {
    for (const [key, value] of this) visit.call(self, value, key, this);
  }

  [Symbol.iterator](): MapIterator<[string, Value]> {
    return this.entries();
  }

  /** Makes `console.log` show the entries. */
  [Symbol.for('nodejs.util.inspect.custom')](): Map<string, Value> {
    return this.#stable();
  }

  #stable(): Map<string, Value> {
    if (this.#copy !== undefined) return this.#copy;
    const undone: Map<string, Value | undefined>[] = [];
    for (let next = this.#successor; next !== undefined; next = next.version.#successor)
      undone.push(next.replaced);
    this.#copy = new Map(this.#map);
    for (const replaced of undone.reverse())
      for (const [key, value] of replaced) assign(this.#copy, key, value);
    return this.#copy;
  }
}

function assign<Value>(map: Map<string, Value>, key: string, value: Value | undefined): void {
  if (value === undefined) map.delete(key);
  else map.set(key, value);
}
