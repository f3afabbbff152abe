/**
 * Draft of an array: the proxy through which a handler reads and changes it. The array is copied at the first change.
 */
import { isCopied } from './container.js';
import { type DraftOwner, type Edit, StateAccessError } from './draft-owner.js';
import { PlainTraps } from './keyed-draft.js';
import { copyPlain } from './plain-data.js';
import type { StateTree } from './state-tree.js';

/**
 * Maximum number of elements that one assignment adds. A huge array index in a command's input could otherwise use up
 * the memory of all nodes.
 */
const growthMax = 100_000;

/** An object that the handler has put into the array, as opposed to an object that was already in the state. */
class Inserted {
  readonly value: object;

  constructor(value: object) {
    this.value = value;
  }
}

/** Proxy handler of an array, with its changes. */
export class ListDraft extends PlainTraps implements ProxyHandler<unknown[]>, Edit {
  readonly #base: unknown[];
  readonly #owner: DraftOwner;
  /** Nesting depth of this array's elements. */
  readonly #depth: number;
  #changed: unknown[] | undefined;
  /** Whether a date or byte array was read. */
  #hasCopies = false;

  constructor(base: unknown[], owner: DraftOwner, depth: number) {
    super();
    this.#base = base;
    this.#owner = owner;
    this.#depth = depth;
  }

  get(_target: unknown[], name: string | symbol, proxy: unknown): unknown {
    this.#owner.checkReadable(this.#base);
    if (name === 'length') return this.#list.length;
    const position = positionOf(name);
    if (position !== undefined) return this.#view(this.#list[position]);
    const method = fastMethods.get(name);
    if (method !== undefined) return (...args: unknown[]) => method(this, args, proxy);
    // Hide `__proto__`. Otherwise a handler that uses its input as an index could be made to pollute a global
    // prototype.
    if (name === '__proto__') return undefined;
    // The other array methods read and write through this proxy.
    return Reflect.get(Array.prototype, name);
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
    else list[position] = insert(value);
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
    return list.splice(Number(start), most, ...inserted.map(insert)).map((element) => this.#view(element));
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
        if (copy !== undefined) this.#writable()[position] = new Inserted(copy);
      }
    const list = this.#changed;
    if (list === undefined) return false;
    for (const [position, element] of list.entries())
      if (element instanceof Inserted) list[position] = copyPlain(element.value, 'the state', this.#depth);
    return true;
  }

  summary(): unknown {
    return this.#changed;
  }

  applyTo(tree: StateTree): void {
    if (this.#changed !== undefined) tree.replaceElements(this.#base, this.#changed);
  }

  get #list(): readonly unknown[] {
    return this.#changed ?? this.#base;
  }

  #view(element: unknown): unknown {
    this.#hasCopies ||= isCopied(element);
    return element instanceof Inserted ? element.value : this.#owner.view(element, this.#depth);
  }

  #writable(): unknown[] {
    this.#owner.checkWritable();
    this.#changed ??= [...this.#base];
    return this.#changed;
  }
}

/** Methods that would be slow through the proxy, because they move many elements. */
const fastMethods = new Map<
  string | symbol,
  (draft: ListDraft, args: readonly unknown[], proxy: unknown) => unknown
>([
  ['push', (draft, args) => draft.run((list) => list.push(...args.map(insert)))],
  ['unshift', (draft, args) => draft.run((list) => list.unshift(...args.map(insert)))],
  ['pop', (draft) => draft.run((list) => list.pop())],
  ['shift', (draft) => draft.run((list) => list.shift())],
  ['splice', (draft, args) => draft.splice(args)],
  [
    'reverse',
    (draft, _args, proxy) => {
      draft.run((list) => void list.reverse());
      return proxy;
    },
  ],
  [
    'sort',
    (draft, [compare = byText], proxy) => {
      if (typeof compare !== 'function')
        throw new StateAccessError('the argument of sort is not a function: pass a comparison function');
      draft.sort((left, right) => Number(Reflect.apply(compare, undefined, [left, right])));
      return proxy;
    },
  ],
]);

function insert(value: unknown): unknown {
  return typeof value === 'object' && value !== null
    ? new Inserted(value)
    : copyPlain(value, 'a new element');
}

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
