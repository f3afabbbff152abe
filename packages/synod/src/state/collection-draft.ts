/**
 * Drafts of maps and sets. Libraries such as lodash recognize a collection by `util.types.isMap` or `isSet`, which no
 * `Proxy` passes. So the handler sees an instance of a subclass, whose methods all use the draft.
 */
import { draftKey, type Key } from './container.js';
import { draftMethod, proxyTarget, shallowCopy } from './draft.js';
import { KeyedDraft } from './keyed-draft.js';
import { checkKey } from './plain-data.js';

/** Draft of a map or set. */
export class CollectionDraft extends KeyedDraft {
  readonly proxy: object = Object.preventExtensions(
    this.container instanceof Map ? new MapView(this) : new SetView(this),
  );
}

/**
 * The only entry that a view itself holds. Native code, such as `structuredClone` and `v8.serialize`, bypasses the
 * methods. It refuses a symbol, and would otherwise take the collection for an empty one.
 */
const placeholder = Symbol('a Map or Set of the state: copy it with the global structuredClone');
const nativeSet = Map.prototype.set;
const nativeAdd = Set.prototype.add;

class MapView extends Map<unknown, unknown> {
  readonly #draft: CollectionDraft;

  constructor(draft: CollectionDraft) {
    super();
    this.#draft = draft;
    nativeSet.call(this, placeholder, placeholder);
  }

  get [draftKey](): CollectionDraft {
    return this.#draft;
  }
}

class SetView extends Set<unknown> {
  readonly #draft: CollectionDraft;

  constructor(draft: CollectionDraft) {
    super();
    this.#draft = draft;
    nativeAdd.call(this, placeholder);
  }

  get [draftKey](): CollectionDraft {
    return this.#draft;
  }
}

type Method = (draft: CollectionDraft, args: readonly Key[]) => unknown;

/** The methods of maps and sets. A set is treated as a map from each element to itself. */
const methods: Readonly<Record<string, Method>> = {
  get: (draft, [key]) => draft.read(key),
  has: (draft, [key]) => draft.contains(key),
  delete: (draft, [key]) => draft.remove(key),
  keys: (draft) => draft.keys(),
  set(draft, [key, value]) {
    draft.write(checkKey(key), value);
    return draft.proxy;
  },
  getOrInsert(draft, [key, value]) {
    if (!draft.contains(key)) draft.write(checkKey(key), value);
    return draft.read(key);
  },
  getOrInsertComputed(draft, [key, compute]) {
    if (!draft.contains(key)) draft.write(checkKey(key), Reflect.apply(compute as never, undefined, [key]));
    return draft.read(key);
  },
  add(draft, [element]) {
    const key = checkKey(element);
    if (!draft.contains(key)) draft.write(key, key);
    return draft.proxy;
  },
  clear(draft) {
    for (const key of draft.keys()) draft.remove(key);
    draft.isCleared = true;
  },
  forEach(draft, [visit, self]: readonly unknown[]) {
    for (const key of draft.keys())
      Reflect.apply(visit as () => void, self, [draft.read(key), key, draft.proxy]);
  },
  *values(draft) {
    for (const key of draft.keys()) yield draft.read(key);
  },
  *entries(draft) {
    for (const key of draft.keys()) yield [key, draft.read(key)];
  },
};

overrideMethods(MapView.prototype, Map.prototype, 'entries');
overrideMethods(SetView.prototype, Set.prototype, 'keys');

/** Overrides each method of the `native` prototype, so that a view offers none that this version of Node.js lacks. */
function overrideMethods(view: object, native: object, iterator: string): void {
  for (const name of Reflect.ownKeys(native)) {
    // Skip `size` by name, because its getter throws on the prototype. Skipping all getters would not work: with
    // `--frozen-intrinsics`, the methods are getters too.
    const builtIn = name === 'size' ? undefined : Reflect.get(native, name);
    if (typeof builtIn !== 'function') continue;
    // The other methods of a set, such as `union`, do not change it.
    const onCopy: Method = (draft, args) => Reflect.apply(builtIn, shallowCopy(draft.proxy), args);
    const method =
      methods[name === Symbol.iterator ? iterator : String(name)] ?? (native === Set.prototype && onCopy);
    const value = name === 'constructor' ? builtIn : method ? draftMethod(method) : undefined;
    Object.defineProperty(view, name, { value });
  }
  Object.defineProperty(proxyTarget(view), 'size', {
    get(this: MapView) {
      return this[draftKey].size;
    },
  });
  Object.defineProperty(view, '__proto__', { value: undefined });
}
