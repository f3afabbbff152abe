/**
 * The leader's view of the state: the committed tree with the changes that are still in flight. It never changes a
 * container itself, so reads and snapshots see only committed data, and the view can be dropped at any time.
 */
import {
  type Container,
  hasKey,
  type Key,
  type Keyed,
  keysOf,
  spliceList,
  startOf,
  valueAt,
} from './container.js';
import type { Change, StateTree } from './state-tree.js';

/** Length from which the copy of an array is kept after its changes are committed, so that it is made only once. */
const keptLengthMin = 128;

/** The containers that have changes in flight. */
export class WorkingTree {
  readonly #overlays = new Map<Keyed, Overlay>();
  readonly #lists = new WeakMap<unknown[], { readonly copy: unknown[]; last: Change }>();

  /** Returns the content of a container with its changes in flight. Read it with the functions of `container.ts`. */
  current(container: Container): Container {
    return (
      (Array.isArray(container) ? this.#lists.get(container)?.copy : this.#overlays.get(container)) ??
      container
    );
  }

  /** Adds a change to the view. */
  add(change: Change): void {
    if (change.type === 'splice') {
      const { container, position, count, value } = change;
      const copy = this.#lists.get(container)?.copy ?? container.slice(startOf(container));
      this.#lists.set(container, { copy, last: change });
      return spliceList(copy, position, count, value);
    }
    const overlay = this.#overlays.get(change.container) ?? new Overlay(change.container);
    this.#overlays.set(change.container, overlay);
    overlay.add(change);
  }

  /** Moves the oldest changes to the committed tree. Their values keep their identity, because later changes refer to them. */
  commit(changes: readonly Change[], tree: StateTree): void {
    for (const change of changes) {
      tree.apply(change);
      if (change.type !== 'splice') {
        if (this.#overlays.get(change.container)?.retire(change) === 0)
          this.#overlays.delete(change.container);
      } else if (
        change.container.length < keptLengthMin &&
        this.#lists.get(change.container)?.last === change
      )
        this.#lists.delete(change.container);
    }
  }
}

type KeyChange = Exclude<Change, { type: 'splice' }>;

/** An object, map or set with its changes in flight, without a copy. Of a Map, it has only `size`, `has`, `get` and `keys`. */
class Overlay extends Map<Key, unknown> {
  readonly #base: Keyed;
  /** For each key its last change, and the change that has put it at the end. In the order of the latter. */
  readonly #pending = new Map<Key, { last: KeyChange; appended: KeyChange | undefined }>();
  #size: number;

  constructor(base: Keyed) {
    super();
    this.#base = base;
    this.#size = base instanceof Map || base instanceof Set ? base.size : Number.NaN;
  }

  add(change: KeyChange): void {
    const { type, key } = change;
    const growth = Number(type === 'set') - Number(this.has(key));
    this.#size += growth;
    if (growth !== 0) this.#pending.delete(key);
    this.#pending.set(key, {
      last: change,
      appended: growth > 0 ? change : this.#pending.get(key)?.appended,
    });
  }

  /** Forgets a change that the base now has. Returns the number of keys that still have changes. */
  retire(change: KeyChange): number {
    const pending = this.#pending.get(change.key);
    if (pending?.last === change) this.#pending.delete(change.key);
    else if (pending?.appended === change) pending.appended = undefined;
    return this.#pending.size;
  }

  override get size(): number {
    return this.#size;
  }

  override has(key: Key): boolean {
    const pending = this.#pending.get(key);
    return pending === undefined ? hasKey(this.#base, key) : pending.last.type === 'set';
  }

  override get(key: Key): unknown {
    const pending = this.#pending.get(key);
    return pending === undefined ? valueAt(this.#base, key) : pending.last.value;
  }

  override keys(): MapIterator<Key> {
    if (this.#base instanceof Map || this.#base instanceof Set) return this.#keys();
    // An object lists its integer keys first.
    return Object.keys(Object.fromEntries(Array.from(this.#keys(), (key) => [key, 0]))).values();
  }

  *#keys(): Generator<Key, undefined> {
    for (const key of keysOf(this.#base)) {
      const pending = this.#pending.get(key);
      if (pending === undefined || (pending.last.type === 'set' && pending.appended === undefined)) yield key;
    }
    for (const [key, { appended }] of this.#pending) if (appended !== undefined) yield key;
  }
}
