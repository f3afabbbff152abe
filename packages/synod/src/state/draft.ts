/**
 * What all drafts share. A draft is the handler of a proxy that stands for one container of the state. It records a
 * handler's changes without applying them.
 */
import { SynodError } from '@synod/core';
import { type Container, isContainer, type Key } from './container.js';
import { type CopyListener, isSameValue } from './plain-data.js';
import type { Change } from './state-tree.js';

/** Where a container is in the state. */
export interface Place {
  readonly container: Container;
  /** `undefined` for the container on which a transaction runs. */
  readonly parent: Place | undefined;
  /** Its key in the parent, or the position at which it was seen. */
  readonly key: Key;
}

/** The transaction, as its drafts see it. */
export interface DraftOwner extends CopyListener {
  /** Returns the proxy of a container of the state, whose values have the given nesting depth. */
  view(container: Container, depth: number, parent: Place, key: Key): object;
  /** Returns the value that a handler sees in place of a value that it has stored itself. */
  viewNew(value: unknown): unknown;
  /** Prepares a value that a handler stores, and returns what to store. */
  receive(value: unknown): unknown;
  /** Returns the draft of a container, if the handler has seen that container. */
  find(container: unknown): Draft | undefined;
  /** Must be called at each read. Without a key, the read depends on the whole container. Throws after the end. */
  checkReadable(container: Container, key?: Key): void;
  /** Throws if the state cannot be changed. */
  checkWritable(): void;
}

/** The state was changed by a query, or used after its handler had returned. Code `STATE_ACCESS`. */
export class StateAccessError extends SynodError {
  /** @param message - What was attempted, and what to do instead. */
  constructor(message: string) {
    super({ code: 'STATE_ACCESS', message });
  }
}

/** Key under which a proxy returns its draft. */
export const draftKey = Symbol('draft');

/** Returns the draft behind a proxy; `undefined` for other values. */
export function draftOf(value: unknown): Draft | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  return (value as { readonly [draftKey]?: Draft })[draftKey];
}

/** Returns a property that the proxies of a type inherit. `__proto__` is missing, so that it is refused as a key. */
export function inherited(prototype: object, name: string | symbol): unknown {
  return name === '__proto__' ? undefined : Reflect.get(prototype, name);
}

/** A container with the changes of one handler. */
export abstract class Draft<Base extends Container = Container> implements Place {
  abstract readonly proxy: object;
  // `declare` omits the definitions of these fields, which are slow in a class that has several subclasses.
  declare readonly container: Base;
  declare parent: Place | undefined;
  declare key: Key;
  /** Whether the new content of its array contains it already. Any further occurrence is a copy. */
  declare isReused: boolean;
  /** The content of the container in the working view. */
  declare readonly base: Base;
  /**
   * Nesting depth of this container's values; `undefined` for a container that the handler has stored. Such a container
   * is changed directly, because the handler may still have a reference to it.
   */
  declare readonly depth: number | undefined;
  declare protected readonly owner: DraftOwner;
  /** Dates and byte arrays cannot have proxies, so the handler gets copies. They are kept by their originals. */
  declare protected copies: Map<unknown, { readonly key: Key; readonly copy: Date | Uint8Array }> | undefined;

  constructor(container: Base, base: Base, owner: DraftOwner, depth: number | undefined) {
    this.container = container;
    this.parent = undefined;
    this.key = undefined;
    this.isReused = false;
    this.base = base;
    this.owner = owner;
    this.depth = depth;
    this.copies = undefined;
  }

  /** Returns the changes, with values to which nothing else refers. All positions are those from before the changes. */
  abstract settle(): readonly Change[] | undefined;
  /** Whether the changes delete all old keys of a map or set. */
  abstract readonly isCleared: boolean;

  defineProperty(): never {
    throw new StateAccessError('the state was changed by defineProperty: assign the value instead');
  }

  preventExtensions(): boolean {
    return false;
  }

  setPrototypeOf(): boolean {
    return false;
  }

  /** Returns what a handler sees in place of a value of the base. */
  protected view(value: unknown, key: Key, position = key): unknown {
    if (typeof value !== 'object' || value === null) return value;
    if (this.depth === undefined) return this.owner.viewNew(value);
    if (isContainer(value)) return this.owner.view(value, this.depth + 1, this, position);
    const copy =
      this.copies?.get(value)?.copy ??
      (value instanceof Date ? new Date(value) : new Uint8Array(value as Uint8Array));
    this.copies = (this.copies ?? new Map()).set(value, { key, copy });
    return copy;
  }

  /**
   * Tries to store a value by editing the container that it replaces. After `list = list.filter(…)` or
   * `byId = { ...byId, added }`, the unchanged records then need not be copied, compared and hashed.
   *
   * @returns Whether the old container stays, and gets the content of the value when its draft is settled.
   */
  protected storeInPlace(old: unknown, value: unknown): boolean {
    if (!isContainer(old) || !isContainer(value)) return false;
    const draft = this.owner.find(old);
    if (draft === undefined) return false;
    if (draftOf(value) !== undefined) return value === draft.proxy;
    return Object.getPrototypeOf(value) === Object.getPrototypeOf(old) && draft.replaceContent(value);
  }

  /**
   * Makes {@link Draft.settle} return the changes that lead to the content of a new container of the same type. The proxy
   * keeps its content, because the handler may have stored it elsewhere.
   *
   * @returns `false` if the two have too little in common.
   */
  protected abstract replaceContent(value: Container): boolean;

  /** Returns the handler's copy of a date or byte array, if the handler has changed it in place. */
  protected changedCopy(original: unknown): object | undefined {
    const copy = this.copies?.get(original)?.copy;
    return copy === undefined || isSameValue(copy, original) ? undefined : copy;
  }
}

/** Turns a function of a draft into a method of its proxy. */
export function draftMethod<Type extends Draft>(run: (draft: Type, args: never[]) => unknown): unknown {
  return function (this: { readonly [draftKey]: Type }, ...args: never[]) {
    return run(this[draftKey], args);
  };
}

/** Returns a container with the keys and values that a proxy currently shows. */
export function shallowCopy(proxy: object): object {
  if (proxy instanceof Map) return new Map(proxy);
  if (proxy instanceof Set) return new Set(proxy);
  return Array.isArray(proxy) ? [...proxy] : { ...proxy };
}

/**
 * Prepares an empty container as the target of all proxies of its type. `console.log` bypasses the traps and asks the
 * target, so the real container would print values that the handler has already changed.
 */
export function proxyTarget(empty: object): object {
  return Object.defineProperty(empty, Symbol.for('nodejs.util.inspect.custom'), {
    configurable: true,
    value(this: object) {
      return shallowCopy(this);
    },
  });
}
