/**
 * Draft of an array: the proxy through which a handler reads and changes it. The array is copied at the first change.
 */
import { readOnly } from './built-ins.js';
import { isCopied } from './container.js';
import { type DraftOwner, type Edit, StateAccessError } from './draft-owner.js';
import { baseKey, PlainTraps, proxyTarget } from './keyed-draft.js';
import { copyPlain, isSameData } from './plain-data.js';
import type { StateTree } from './state-tree.js';

/**
 * Maximum number of elements that one assignment adds. A huge array index in a command's input could otherwise use up
 * the memory of all nodes.
 */
const growthMax = 100_000;

/** An object that the handler has put into the array, as opposed to an object that was already in the state. */
class Inserted {
  readonly value: unknown;

  constructor(value: unknown) {
    this.value = value;
  }
}

const target = proxyTarget<unknown[]>([]);

/** Key under which the proxy of an array returns its draft. */
const draftKey = Symbol('draft');

/** Proxy handler of an array, with its changes. */
export class ListDraft extends PlainTraps implements ProxyHandler<unknown[]>, Edit {
  readonly proxy: object = new Proxy(target, this);
  readonly #base: unknown[];
  readonly #owner: DraftOwner;
  /**
   * Nesting depth of this array's elements; `undefined` for an array that the handler has stored. Such an array is
   * changed directly, because the handler may still have a reference to it.
   */
  readonly #depth: number | undefined;
  #changed: unknown[] | undefined;
  /** Number of objects that were inserted. Some may have been removed again. */
  #inserted = 0;
  /** Whether a date or byte array was read. */
  #hasCopies = false;

  constructor(base: unknown[], owner: DraftOwner, depth: number | undefined) {
    super();
    this.#base = base;
    this.#owner = owner;
    this.#depth = depth;
  }

  get(_target: unknown[], name: string | symbol): unknown {
    if (name === draftKey) return this;
    if (name === baseKey) return this.#base;
    this.#owner.checkReadable(this.#base);
    if (name === 'length') return this.#list.length;
    const position = positionOf(name);
    if (position !== undefined) return this.#view(this.#list[position]);
    const method = fastMethods.get(name);
    if (method !== undefined) return method;
    if (name === '__proto__') return undefined;
    // The other array methods read and write through this proxy.
    return readOnly(Reflect.get(Array.prototype, name));
  }

  set(_target: unknown[], name: string | symbol, value: unknown): boolean {
    const list = this.#writable();
    const position = positionOf(name);
    const length = name === 'length' ? Number(value) : position;
    if (length === undefined) return false;
    if (length > list.length + growthMax)
      throw new StateAccessError(
        `an array of ${list.length} elements was extended to ${length}: at most ${growthMax} can be added at once, so use a Map`,
      );
    // Fill the gap with `undefined`, because a snapshot cannot represent the holes of a sparse array.
    while (list.length < length) list.push(undefined);
    if (position === undefined) list.length = length;
    else list[position] = this.insert(value);
    return true;
  }

  has(_target: unknown[], name: string | symbol): boolean {
    const position = positionOf(name);
    return position === undefined ? name in Array.prototype : position < this.#list.length;
  }

  deleteProperty(_target: unknown[], name: string | symbol): boolean {
    const position = positionOf(name);
    const list = this.#writable();
    if (position !== undefined && position < list.length) list[position] = undefined;
    return true;
  }

  ownKeys(): string[] {
    return [...Object.keys([...this.#list]), 'length'];
  }

  getOwnPropertyDescriptor(_target: unknown[], name: string | symbol): PropertyDescriptor | undefined {
    if (name === 'length')
      return { value: this.#list.length, writable: true, enumerable: false, configurable: false };
    const position = positionOf(name);
    if (position === undefined || position >= this.#list.length) return undefined;
    return { value: this.#view(this.#list[position]), writable: true, enumerable: true, configurable: true };
  }

  /** Returns the element to store for a value of the handler. */
  insert(value: unknown): unknown {
    if (typeof value !== 'object' || value === null) return copyPlain(value, 'a new element');
    const stored = this.#owner.receive(value);
    this.#inserted++;
    return this.#depth === undefined ? stored : new Inserted(stored);
  }

  /** Runs a search method. It also finds an object that the handler has stored, although the array shows its proxy. */
  search(name: 'includes' | 'indexOf' | 'lastIndexOf', [value, ...rest]: readonly unknown[]): unknown {
    const isObject = typeof value === 'object' && value !== null;
    const seen = isObject ? this.#owner.viewNew(value) : value;
    return Reflect.apply(Array.prototype[name], this.proxy, [seen, ...rest]);
  }

  /** Runs an array method on the copy and returns its result. */
  run(change: (list: unknown[]) => unknown): unknown {
    return this.#view(change(this.#writable()));
  }

  /** Removes and inserts elements, and returns the removed ones. */
  splice(args: readonly unknown[]): unknown[] {
    const list = this.#writable();
    const [start, count, ...inserted] = args;
    if (args.length === 0) return [];
    const most = args.length === 1 ? list.length : Number(count);
    return list
      .splice(Number(start), most, ...inserted.map((value) => this.insert(value)))
      .map((element) => this.#view(element));
  }

  sort(compare: (left: unknown, right: unknown) => number): void {
    const list = this.#writable();
    const pairs = list.map((element) => ({ element, view: this.#view(element) }));
    pairs.sort((left, right) => {
      if (left.view === undefined || right.view === undefined)
        return Number(left.view === undefined) - Number(right.view === undefined);
      return compare(left.view, right.view);
    });
    for (const [position, { element }] of pairs.entries()) list[position] = element;
  }

  settle(): boolean {
    if (this.#hasCopies)
      for (const [position, element] of this.#list.entries()) {
        const copy = this.#owner.changedCopy(element);
        if (copy !== undefined) this.#writable()[position] = this.insert(copy);
      }
    const list = this.#changed;
    if (list === undefined) return false;
    // From the end, where most elements are inserted.
    for (let position = list.length - 1; position >= 0 && this.#inserted > 0; position--) {
      const element = list[position];
      if (!(element instanceof Inserted)) continue;
      list[position] = copyPlain(element.value, 'the state', this.#depth);
      this.#inserted--;
    }
    return true;
  }

  equals(other: Edit | undefined): boolean {
    if (!(other instanceof ListDraft) || other.#base !== this.#base) return false;
    const [own, others, old] = [this.#list, other.#list, new Set(this.#base)];
    // An old element is compared by identity, because it may have changes of its own.
    const isSame = (element: unknown, at: number) =>
      old.has(element) ? Object.is(element, others[at]) : isSameData(element, others[at]);
    return own.length === others.length && own.every(isSame);
  }

  applyTo(tree: StateTree): void {
    if (this.#changed !== undefined) tree.replaceElements(this.#base, this.#changed);
  }

  get #list(): readonly unknown[] {
    return this.#changed ?? this.#base;
  }

  #view(element: unknown): unknown {
    if (this.#depth === undefined) return this.#owner.viewNew(element);
    if (element instanceof Inserted) return this.#owner.viewNew(element.value);
    this.#hasCopies ||= isCopied(element);
    return this.#owner.view(element, this.#depth);
  }

  #writable(): unknown[] {
    this.#owner.checkWritable();
    if (this.#depth === undefined) return this.#base;
    this.#changed ??= [...this.#base];
    return this.#changed;
  }
}

type Method = (draft: ListDraft, args: readonly unknown[]) => unknown;

/** The searches, and the methods that would be slow through the proxy because they move many elements. */
const methods: Readonly<Record<string, Method>> = {
  includes: (draft, args) => draft.search('includes', args),
  indexOf: (draft, args) => draft.search('indexOf', args),
  lastIndexOf: (draft, args) => draft.search('lastIndexOf', args),
  push: (draft, args) => draft.run((list) => list.push(...args.map((value) => draft.insert(value)))),
  unshift: (draft, args) => draft.run((list) => list.unshift(...args.map((value) => draft.insert(value)))),
  pop: (draft) => draft.run((list) => list.pop()),
  shift: (draft) => draft.run((list) => list.shift()),
  splice: (draft, args) => draft.splice(args),
  reverse: (draft) => {
    draft.run((list) => void list.reverse());
    return draft.proxy;
  },
  sort: (draft, [compare = byText]) => {
    if (typeof compare !== 'function')
      throw new StateAccessError('the argument of sort is not a function: pass a comparison function');
    draft.sort((left, right) => Number(Reflect.apply(compare, undefined, [left, right])));
    return draft.proxy;
  },
};

const fastMethods = new Map<string | symbol, unknown>(
  Object.entries(methods).map(([name, method]) => [
    name,
    readOnly(function (this: { readonly [draftKey]: ListDraft }, ...args: unknown[]) {
      return method(this[draftKey], args);
    }),
  ]),
);

/** The default order of `Array.prototype.sort`. */
function byText(left: unknown, right: unknown): number {
  const [first, second] = [String(left), String(right)];
  if (first === second) return 0;
  return first < second ? -1 : 1;
}

function positionOf(name: string | symbol): number | undefined {
  if (typeof name === 'symbol') return undefined;
  const position = Number(name);
  return Number.isInteger(position) && position >= 0 && String(position) === name ? position : undefined;
}
