/**
 * Lets a handler use ordinary assignments while the real state stays unchanged. The handler works on proxies that
 * remember what it writes. At the end the changes are either applied together or dropped, so a handler that throws
 * leaves no trace, not even in the order of keys.
 */
import { Prototypes } from './built-ins.js';
import { type Container, isContainer, type Key } from './container.js';
import { type DraftOwner, type Edit, type ReadListener, StateAccessError } from './draft-owner.js';
import { baseKey, KeyedChanges, keyedProxy } from './keyed-draft.js';
import { ListDraft } from './list-draft.js';
import { checkName, copyPlain } from './plain-data.js';

/** A container with its changes. */
interface Draft {
  readonly base: Container;
  readonly proxy: object;
  readonly changes: KeyedChanges | ListDraft;
  /** Whether the handler has stored the container, which is therefore not part of the state yet. */
  readonly isNew: boolean;
}

/** Changes of one handler, or the view of one query. */
export class Transaction implements DraftOwner {
  readonly #drafts: Draft[] = [];
  /** The drafts, indexed by container. Built only when there are many. */
  #draftsByBase: Map<Container, Draft> | undefined;
  /** The handler's copies of dates and byte arrays, which cannot be wrapped in proxies. */
  #copies: Map<unknown, Date | Uint8Array> | undefined;
  readonly #isReadOnly: boolean;
  readonly #onRead: ReadListener | undefined;
  #isOpen = true;
  /** The empty objects that the handler has stored. They inherit nothing until the transaction ends. */
  #dictionaries: object[] | undefined;
  /** Number of times that the state was accessed. */
  accesses = 0;

  /** @param isReadOnly - Whether writing throws. Default `false`. */
  constructor(isReadOnly = false, onRead?: ReadListener) {
    this.#onRead = onRead;
    this.#isReadOnly = isReadOnly;
  }

  /**
   * Runs a handler or query on a state, and returns what it returns.
   *
   * @throws PlainDataError when it has changed a global prototype; and whatever it throws.
   */
  run<Value>(state: Container, use: (view: unknown) => Value): Value {
    const prototypes = new Prototypes();
    const clone = globalThis.structuredClone;
    nativeClone = clone === cloneDrafts ? nativeClone : clone;
    globalThis.structuredClone = cloneDrafts;
    try {
      return use(this.view(state));
    } finally {
      globalThis.structuredClone = clone;
      prototypes.restore();
    }
  }

  view(value: unknown, depth = 0): unknown {
    if (typeof value !== 'object' || value === null) return value;
    if (isContainer(value)) return (this.#find(value) ?? this.#draft(value, depth + 1)).proxy;
    this.#copies ??= new Map();
    if (!this.#copies.has(value))
      this.#copies.set(value, value instanceof Date ? new Date(value) : new Uint8Array(value as Uint8Array));
    return this.#copies.get(value);
  }

  viewNew(value: unknown): unknown {
    if (!isNewContainer(value)) return value;
    return (this.#find(value) ?? this.#draft(value, undefined)).proxy;
  }

  receive(value: unknown): unknown {
    if (typeof value !== 'object' || value === null) return value;
    const base = baseOf(value);
    if (base !== undefined) return this.#find(base)?.isNew === true ? base : value;
    this.#protect(value, protectedDepthMax);
    return value;
  }

  changedCopy(value: unknown): object | undefined {
    const copy = this.#copies?.get(value);
    if (copy === undefined) return undefined;
    const isSame =
      copy instanceof Date
        ? Object.is(Number(copy), Number(value))
        : Buffer.compare(copy, value as Uint8Array) === 0;
    return isSame ? undefined : copy;
  }

  checkReadable(container?: Container, key?: Key): void {
    if (container !== undefined) this.#onRead?.(container, key);
    this.accesses++;
    if (this.#isOpen) return;
    throw new StateAccessError(
      'the state was used after its handler had returned: return what you need from the handler instead of keeping a reference',
    );
  }

  checkWritable(): void {
    this.checkReadable();
    if (this.#isReadOnly)
      throw new StateAccessError('a query changed the state: only commands and timers can change it');
  }

  /**
   * Ends the transaction and returns its changes, which the caller applies or drops.
   *
   * @throws PlainDataError when the handler wrote anything but plain data. Nothing has changed then.
   */
  settle(): readonly Edit[] {
    const edits: Edit[] = [];
    // Copying can create drafts of further containers. They are visited too, and have no changes.
    for (const { changes } of this.#drafts) if (changes.settle()) edits.push(changes);
    return edits;
  }

  /** Ends the transaction. If the handler kept a proxy, using that proxy now throws. */
  close(): void {
    this.#isOpen = false;
    if (this.#dictionaries === undefined) return;
    for (const object of this.#dictionaries) Reflect.setPrototypeOf(object, Object.prototype);
    if (storing === this) storing = undefined;
  }

  /** Lets the proxies of a transaction whose changes were dropped work again. */
  reopen(): void {
    this.#isOpen = true;
  }

  /**
   * Protects the empty objects in a stored value. The value of `(state.counts[day] ??= {})` is the new object and not
   * its proxy, and the handler goes on to use it with keys from its input.
   */
  #protect(value: unknown, depth: number): void {
    if (typeof value !== 'object' || value === null || depth === 0) return;
    if (Object.getPrototypeOf(value) !== Object.prototype || baseOf(value) !== undefined) return;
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

  #find(value: Container): Draft | undefined {
    if (this.#draftsByBase !== undefined) return this.#draftsByBase.get(value);
    for (const draft of this.#drafts) if (draft.base === value) return draft;
    return undefined;
  }

  #draft(base: Container, depth: number | undefined): Draft {
    const draft = draftOf(base, this, depth);
    if (Array.isArray(base)) this.checkReadable(base);
    this.#drafts.push(draft);
    if (this.#drafts.length === draftsListMax)
      this.#draftsByBase = new Map(this.#drafts.map((each) => [each.base, each]));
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

let nativeClone = globalThis.structuredClone;

/** Replaces `structuredClone` while a handler runs, because the native function refuses proxies. */
const cloneDrafts: typeof structuredClone = (value, options) => {
  try {
    return nativeClone(value, options);
  } catch {
    return copyPlain(value, 'the argument of structuredClone') as typeof value;
  }
};

function draftOf(base: Container, owner: DraftOwner, depth: number | undefined): Draft {
  const isNew = depth === undefined;
  if (Array.isArray(base)) {
    const changes = new ListDraft(base, owner, depth);
    return { base, proxy: changes.proxy, changes, isNew };
  }
  const changes = new KeyedChanges(base, owner, depth);
  return { base, proxy: keyedProxy(changes), changes, isNew };
}

/** Returns the container that a proxy stands for; `undefined` for other objects. */
function baseOf(value: object): Container | undefined {
  return (value as { readonly [baseKey]?: Container })[baseKey];
}

/** Returns whether a stored value needs a proxy. Instances of classes get none: they are refused at the end. */
function isNewContainer(value: unknown): value is Container {
  if (typeof value !== 'object' || value === null || baseOf(value) !== undefined) return false;
  if (Array.isArray(value) || value instanceof Map || value instanceof Set) return true;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}
