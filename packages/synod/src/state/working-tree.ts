/**
 * The leader's view of the state: the committed tree plus the changes that are in flight (not committed yet). These
 * changes are kept in an `Overlay` for an object, map or set, and in a copy for an array. They reach the containers
 * only in `commit`, so reads and snapshots see only committed data, and the view can be dropped at any time.
 */
import {
  type Container,
  hasKey,
  isRecord,
  type Key,
  type Keyed,
  keysOf,
  MapLike,
  spliceList,
  startOf,
  valueAt,
} from './container.js';
import type { Change, StateTree } from './state-tree.js';

/** An array of at least this length keeps its copy after a commit, so that the next change need not copy it again. */
const keptLengthMin = 128;

/** The containers that have changes in flight. */
export class WorkingTree {
  #overlays = new Map<Keyed, Overlay>();
  #newest: Change | undefined;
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
    this.#newest = change;
    if (change.type === 'splice') {
      const { container, position, count, value } = change;
      const copy = this.#lists.get(container)?.copy ?? container.slice(startOf(container));
      this.#lists.set(container, { copy, last: change });
      return spliceList(copy, position, count, value);
    }
    const overlay = this.#overlays.get(change.container);
    if (overlay === undefined)
      this.#overlays.set(change.container, new Overlay(change.container).add(change));
    else overlay.add(change);
  }

  /**
   * Applies `changes`, which must be the oldest in flight, to the committed tree. Their values are stored without
   * copying, because later changes may refer to the same objects.
   */
  commit(changes: readonly Change[], tree: StateTree): void {
    // If no change remains in flight, drop all overlays at once. That is much faster than removing them one by one.
    const isLast = changes.at(-1) === this.#newest;
    if (isLast) this.#overlays = new Map();
    for (const change of changes) {
      tree.apply(change);
      if (change.type !== 'splice') {
        if (!isLast && this.#overlays.get(change.container)?.retire(change))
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

/**
 * The unapplied changes of one key. `last` is the most recent. `appended` is the change, if any, that inserted the key
 * while it was absent, and so placed it at the end of the key order.
 */
interface Pending {
  readonly last: KeyChange;
  appended: KeyChange | undefined;
}

/**
 * Shows an object, map or set (the base) with unapplied changes, without copying it. Overlays can be stacked: a running
 * command keeps its writes in its own overlay, whose base may be an overlay of the `WorkingTree`.
 */
export class Overlay extends MapLike {
  /** Number of keys of a map or set. */
  size: number;
  readonly #base: Keyed;
  #newest: Pending | undefined;
  /** The changes of each key, with inserted keys in insertion order. Created lazily: one key needs only `#newest`. */
  #all: Map<Key, Pending> | undefined;

  constructor(base: Keyed) {
    super();
    this.#base = base;
    this.size = isRecord(base) ? 0 : base.size;
  }

  add(change: KeyChange): this {
    const before = this.pending(change.key);
    if (!before && this.#newest) this.#index();
    const growth = (change.type === 'set' ? 1 : 0) - (this.has(change.key) ? 1 : 0);
    const earlier = growth === 0 ? before?.appended : undefined;
    this.size += growth;
    this.#newest = { last: change, appended: growth > 0 ? change : earlier };
    if (growth > 0) this.#all?.delete(change.key);
    this.#all?.set(change.key, this.#newest);
    return this;
  }

  /** Forgets a change that has been applied to the base. Returns `true` if the overlay has no changes left. */
  retire(change: KeyChange): boolean {
    const pending = this.pending(change.key);
    if (pending?.last === change) this.#all?.delete(change.key);
    else if (pending?.appended === change) pending.appended = undefined;
    return this.#newest?.last === change;
  }

  /** Returns the net changes that make the base equal this overlay. A key moves to the end by a delete and a set. */
  changes(): KeyChange[] {
    const newest = this.#newest;
    if (!this.#all && newest?.last.type === 'set' && !newest.appended) return [newest.last];
    const changes: KeyChange[] = [];
    for (const { last, appended } of this.#index().values()) {
      if ((appended || last.type === 'delete') && hasKey(this.#base, last.key))
        changes.push({ type: 'delete', container: last.container, key: last.key, value: undefined });
      if (last.type === 'set') changes.push(last);
    }
    return changes;
  }

  has(key: Key): boolean {
    const pending = this.pending(key);
    return pending === undefined ? hasKey(this.#base, key) : pending.last.type === 'set';
  }

  get(key: Key): unknown {
    const pending = this.pending(key);
    return pending === undefined ? valueAt(this.#base, key) : pending.last.value;
  }

  keys(): Iterable<Key> {
    if (!isRecord(this.#base instanceof Overlay ? this.#base.#base : this.#base)) return this.#keys();
    // Build a real object to get JavaScript's key order, in which integer keys come first.
    return Object.keys(Object.fromEntries(Array.from(this.#keys(), (key) => [key, 0])));
  }

  pending(key: Key): Pending | undefined {
    if (this.#newest === undefined) return undefined;
    if (this.#all !== undefined) return this.#all.get(key);
    // As in a Map, NaN equals itself, and -0 equals 0.
    const own = this.#newest.last.key;
    return own === key || Object.is(own, key) ? this.#newest : undefined;
  }

  *#keys(): Generator<Key, undefined> {
    for (const key of keysOf(this.#base)) {
      const pending = this.pending(key);
      if (pending === undefined || (pending.last.type === 'set' && pending.appended === undefined)) yield key;
    }
    for (const { appended } of this.#index().values()) if (appended) yield appended.key;
  }

  #index(): Map<Key, Pending> {
    this.#all ??= this.#newest ? new Map().set(this.#newest.last.key, this.#newest) : new Map();
    return this.#all;
  }
}
