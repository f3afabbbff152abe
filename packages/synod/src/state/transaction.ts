/**
 * Lets a handler use ordinary assignments while the real state stays unchanged. The handler works on proxies that
 * remember what it writes. At the end the changes are either applied together or dropped, so a handler that throws
 * leaves no trace, not even in the order of keys.
 */
import { guardBuiltIns, noticeData } from './built-ins.js';
import type { Container, Key, Keyed } from './container.js';
import { type Draft, type DraftOwner, draftKey, type Place, StateAccessError } from './draft.js';
import { CollectionDraft, ObjectDraft } from './keyed-draft.js';
import { ListDraft } from './list-draft.js';
import { checkName, copyPlain, isPlainPrototype } from './plain-data.js';
import { replaceGlobal } from './replace-global.js';
import type { Change } from './state-tree.js';
import type { WorkingTree } from './working-tree.js';

/** Is told what a query reads. The key is `undefined` if the query depends on the whole container. */
export type ReadListener = (container: Container, key: Key) => void;

type Edit = { readonly draft: Draft; readonly changes: readonly Change[] };

/** The changes of a transaction, which are not applied yet. */
export interface Edits {
  readonly drafts: readonly Edit[];
  /** The new containers that are copies of old ones, perhaps with changes. */
  readonly origins: ReadonlyMap<unknown, Place> | undefined;
}

/** Changes of one handler, or the view of one query. */
export class Transaction implements DraftOwner {
  readonly #drafts: Draft[] = [];
  /** The drafts, indexed by container. Built only when there are many. */
  #draftsByBase: Map<Container, Draft> | undefined;
  readonly #tree: WorkingTree | undefined;
  readonly #onRead: ReadListener | undefined;
  #isOpen = true;
  /** The empty objects that the handler has stored. They inherit nothing until the transaction ends. */
  #dictionaries: object[] | undefined;
  #origins: Map<unknown, Place> | undefined;

  /** @param tree - The view on which a handler runs. A query has none: it reads committed data, and writing throws. */
  constructor(tree?: WorkingTree, onRead?: ReadListener) {
    this.#onRead = onRead;
    this.#tree = tree;
  }

  /**
   * Runs a handler or query on a state, and returns what it returns.
   *
   * @throws PlainDataError when it has changed a built-in object; and whatever it throws.
   */
  run<Value>(
    state: Container,
    use: (view: never, input: never, context: never) => Value,
    input?: unknown,
    context?: unknown,
  ): Value {
    const run = () => use(this.view(state) as never, noticeData(input) as never, context as never);
    return isCloning ? guardBuiltIns(run) : cloningDrafts(() => guardBuiltIns(run));
  }

  view(container: Container, depth = 1, parent?: Place, key?: Key): object {
    const draft = this.#draft(container, depth);
    draft.parent = parent;
    draft.key ??= key;
    return draft.proxy;
  }

  copied(original: object, copy: unknown): void {
    const draft = draftOf(original);
    if (draft?.depth !== undefined) this.#origins = (this.#origins ?? new Map()).set(copy, draft);
  }

  viewNew(value: unknown): unknown {
    return isNewContainer(value) ? this.#draft(value, undefined).proxy : value;
  }

  receive(value: unknown): unknown {
    if (typeof value !== 'object' || value === null) return value;
    const draft = draftOf(value);
    if (draft !== undefined) return draft.depth === undefined ? draft.base : value;
    this.#protect(value, protectedDepthMax);
    return value;
  }

  checkReadable(container?: Container, key?: Key): void {
    if (container !== undefined) this.#onRead?.(container, key);
    if (this.#isOpen) return;
    throw new StateAccessError(
      'the state was used after its handler had returned: return what you need from the handler instead of keeping a reference',
    );
  }

  checkWritable(): void {
    this.checkReadable();
    if (this.#tree === undefined)
      throw new StateAccessError('a query changed the state: only commands and timers can change it');
  }

  /**
   * Ends the transaction and returns its changes, which the caller applies or drops.
   *
   * @throws PlainDataError when the handler wrote anything but plain data. Nothing has changed then.
   */
  settle(): Edits {
    const edits: Edit[] = [];
    // Copying can create drafts of further containers. They are visited too, and have no changes.
    for (const draft of this.#drafts) {
      const changes = draft.settle();
      if (changes?.length) edits.push({ draft, changes });
    }
    return { drafts: edits, origins: this.#origins };
  }

  /** Ends the transaction. If the handler kept a proxy, using that proxy now throws. */
  close(): void {
    this.#isOpen = false;
    if (this.#dictionaries === undefined) return;
    for (const object of this.#dictionaries) Reflect.setPrototypeOf(object, Object.prototype);
    if (storing === this) storing = undefined;
  }

  /**
   * Protects the empty objects in a stored value. The value of `(state.counts[day] ??= {})` is the new object and not
   * its proxy, and the handler goes on to use it with keys from its input.
   */
  #protect(value: unknown, depth: number): void {
    if (typeof value !== 'object' || value === null || depth === 0) return;
    if (Object.getPrototypeOf(value) !== Object.prototype || draftOf(value) !== undefined) return;
    let isEmpty = true;
    for (const name in value) {
      isEmpty = false;
      this.#protect(Reflect.get(value, name), depth - 1);
    }
    if (!isEmpty || !Reflect.setPrototypeOf(value, dictionary)) return;
    this.#dictionaries ??= [];
    this.#dictionaries.push(value);
    storing = this;
  }

  #draft(base: Container, depth: number | undefined): Draft {
    const known = this.#draftsByBase?.get(base);
    if (known !== undefined) return known;
    if (this.#draftsByBase === undefined)
      for (const each of this.#drafts) if (each.container === base) return each;
    const current = this.#tree?.current(base) ?? base;
    let draft: Draft;
    if (Array.isArray(base)) {
      this.checkReadable(base);
      draft = new ListDraft(base, current as unknown[], this, depth);
    } else if (base instanceof Map || base instanceof Set)
      draft = new CollectionDraft(base, current as Keyed, this, depth);
    else draft = new ObjectDraft(base, current as Keyed, this, depth);
    this.#drafts.push(draft);
    if (this.#drafts.length === draftsListMax)
      this.#draftsByBase = new Map(this.#drafts.map((each) => [each.container, each]));
    else this.#draftsByBase?.set(base, draft);
    return draft;
  }
}

/** Number of drafts up to which a list is faster than a map. */
const draftsListMax = 8;

/** Number of levels of a stored value that are searched for empty objects. The limit also ends cycles. */
const protectedDepthMax = 3;

/** The transaction that has protected an empty object last. */
let storing: Transaction | undefined;

/** The prototype of a protected object. It has no properties, and checks each key that is added to the object. */
const dictionary: object = new Proxy(Object.create(null), {
  // For `instanceof Object`. Properties are looked up in the target, so nothing is inherited.
  getPrototypeOf: () => Object.prototype,
  set(_target, name, given: unknown, object: object) {
    const key = typeof name === 'string' ? checkName(name) : name;
    const value = storing?.receive(given) ?? given;
    return Reflect.defineProperty(object, key, {
      value,
      writable: true,
      enumerable: true,
      configurable: true,
    });
  },
});

let isCloning = false;

/** Replaces `structuredClone`, which refuses proxies, while some work runs. Several handlers can share one call. */
export function cloningDrafts<Value>(work: () => Value): Value {
  const native = globalThis.structuredClone;
  const wasCloning = isCloning;
  isCloning = true;
  const clone: typeof native = (value, options) => {
    try {
      return native(value, options);
    } catch (error) {
      if (!isCloning) throw error;
      return copyPlain(value, 'the argument of structuredClone') as typeof value;
    }
  };
  const restore = replaceGlobal(globalThis, 'structuredClone', clone);
  try {
    return work();
  } finally {
    restore();
    isCloning = wasCloning;
  }
}

/** Returns the draft behind a proxy; `undefined` for other objects. */
function draftOf(value: object): Draft | undefined {
  return (value as { readonly [draftKey]?: Draft })[draftKey];
}

/** Returns whether a stored value needs a proxy. Instances of classes get none: they are refused at the end. */
function isNewContainer(value: unknown): value is Container {
  if (typeof value !== 'object' || value === null || draftOf(value) !== undefined) return false;
  if (Array.isArray(value) || value instanceof Map || value instanceof Set) return true;
  return isPlainPrototype(Object.getPrototypeOf(value));
}
