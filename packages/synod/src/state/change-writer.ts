/**
 * Encodes the changes of transactions for a log entry, as the list of tokens that `changes.ts` defines. The tokens
 * refer to a container (an object, map, set or array) by a number, which an `open` operation assigns.
 *
 * A large new value can be written as a recipe: instructions to build it from data that is already in the state. This
 * keeps the entry small when a command filters a list, moves a subtree or spreads an object.
 */
import { operations, type Piece, type Recipe } from './changes.js';
import {
  type Container,
  childAt,
  isContainer,
  type Key,
  type Keyed,
  keysOf,
  membersOf,
  valueAt,
} from './container.js';
import type { Place } from './draft.js';
import { isSameValue, plainSize } from './plain-data.js';
import type { Change } from './state-tree.js';
import type { Edits } from './transaction.js';
import type { WorkingTree } from './working-tree.js';

/**
 * A value of up to this many bytes is written in full, without a recipe. The exception is a splice that removes
 * containers from an array and inserts them again, as in sorting. It gets a recipe at any size.
 */
const literalBytesMax = 512;
/**
 * If a new container has at least this many keys, the writer checks whether it was copied from elsewhere in the state,
 * as in `a = { ...b }`. For fewer keys, it is not worth indexing the keys of `b`.
 */
const indexedMembersMin = 256;
/**
 * When a new array replaces an old one, the writer searches the old array for elements whose origin it does not know.
 * It first tries this many positions, starting just after the previous match.
 */
const lookahead = 4;
/**
 * Nesting depth from which values are written in full. Each level of a value takes three levels of arrays in a recipe,
 * so a deep recipe could overflow the stack of the recursive codec.
 */
const recipeDepthMax = 32;

/** A container that has been assigned a number in this log entry. */
interface Opened {
  readonly number: number;
  /** The container's last change. `end` is the length of `tokens` just after that change was written. */
  last: Change | undefined;
  end: number;
}

/** The changes of one entry. */
export class ChangeWriter {
  /** The changes for the log, and their approximate size in bytes. */
  readonly tokens: unknown[] = [];
  bytes = 0;
  /** The same changes with direct references to their containers. The leader applies these to its own state. */
  readonly changes: Change[] = [];
  readonly #tree: WorkingTree;
  readonly #opened = new Map<Container, Opened>();
  /** Length of `tokens` after the last recipe. The recipe may depend on earlier tokens, so they must not change. */
  #readTokens = 0;
  #origins: Edits['origins'];
  /** For each container, caches the positions that its elements or keys had before the current transaction. */
  #indexes: Map<Container, Map<unknown, number>> | undefined;

  constructor(tree: WorkingTree, root: Keyed) {
    this.#tree = tree;
    this.#opened.set(root, { number: 0, last: undefined, end: 0 });
  }

  /**
   * Appends a transaction's changes to `tokens`, and adds them to the working tree (the leader's uncommitted state).
   * The transaction must have run on `root` or on `root.state`.
   *
   * @param bytes - Size of what the transaction adds to the entry besides these changes.
   * @returns `undefined` on success. If `bytes` plus the size of the changes exceeds `bytesMax`, returns that total and
   * writes none of the changes.
   */
  write({ drafts, origins }: Edits, bytes = 0, bytesMax = Number.POSITIVE_INFINITY): number | undefined {
    this.#origins = origins;
    this.#indexes = undefined;
    let recipes: Map<Change, Recipe> | undefined;
    let total = bytes;
    for (const { draft, changes } of drafts) {
      this.#numberOf(draft);
      for (const change of changes) {
        if (change.type === 'delete' && draft.isCleared) continue;
        const isSplice = change.type === 'splice';
        const recipe = isSplice
          ? this.#describeSplice(draft, change)
          : this.#describe(change.value, draft, change.key);
        total += plainSize(isSplice ? change.count : change.key) + plainSize(recipe ?? change.value);
        if (recipe) recipes = (recipes ?? new Map()).set(change, recipe);
      }
    }
    if (total > bytesMax) return total;
    this.bytes += total;
    if (recipes)
      for (const recipe of recipes.values()) this.#readTokens = this.tokens.push(operations.build, recipe);
    for (const { draft, changes } of drafts) {
      const opened = this.#opened.get(draft.container) as Opened;
      if (draft.isCleared) this.tokens.push(operations.clear, opened.number);
      for (const change of changes) this.#add(opened, change, recipes?.has(change), draft.isCleared);
    }
    return undefined;
  }

  #add(opened: Opened, change: Change, isBuilt = false, isCleared = false): void {
    const { tokens } = this;
    const { number, last, end } = opened;
    // If the container's last change also set this key to a number, overwrite that token. A counter that several
    // commands increment is then written only once. Tokens before the last recipe must not be overwritten.
    if (setsNumber(change) && setsNumber(last) && last.key === change.key && end > this.#readTokens) {
      tokens[end - 1] = last.value = change.value;
      return;
    }
    if (change.type === 'splice')
      tokens.push(
        isBuilt ? operations.spliceBuilt : operations.splice,
        number,
        change.position,
        change.count,
      );
    else if (change.type === 'set')
      tokens.push(isBuilt ? operations.setBuilt : operations.set, number, change.key);
    else if (!isCleared) tokens.push(operations.delete, number, change.key);
    if (!isBuilt && change.type !== 'delete') tokens.push(change.value);
    opened.last = change;
    opened.end = tokens.length;
    this.changes.push(change);
    this.#tree.add(change);
  }

  /** Returns the number of a container, and opens it if it has none yet. */
  #numberOf(place: Place): number {
    const { container, parent } = place;
    const known = this.#opened.get(container);
    if (known !== undefined) return known.number;
    if (parent === undefined) this.tokens.push(operations.open, 0, 'state');
    else this.tokens.push(operations.open, this.#numberOf(parent), this.#keyIn(parent, place));
    return this.#opened.set(container, { number: this.#opened.size, last: undefined, end: 0 }).size - 1;
  }

  /**
   * Returns a container's key or position in `parent` before the transaction. In an array, the recorded `key` can be
   * wrong, because the command may have moved the element before reading it. The position is then looked up.
   */
  #keyIn(parent: Place, { container, key }: Place): Key {
    if (!Array.isArray(parent.container) || this.#childAt(parent, key) === container) return key;
    return this.#indexOf(parent).get(container);
  }

  #describeSplice(place: Place, { position, count, value }: Change & { type: 'splice' }): Recipe | undefined {
    if (value.length === 0) return undefined;
    const removed = new Map<unknown, number>();
    for (let at = position; at < position + count; at++) removed.set(this.#childAt(place, at), at);
    const hasMoves = count > 0 && value.some((element) => isContainer(element) && removed.has(element));
    if (!hasMoves && plainSize(value) <= literalBytesMax) return undefined;
    return this.#describeList(value, place, 0, position, removed);
  }

  /** Returns a recipe for the new `value` of `key` in `parent`, or `undefined` if it is to be written in full. */
  #describe(value: unknown, parent: Place | undefined, key: Key, depth = 0): Recipe | undefined {
    if (depth >= recipeDepthMax || plainSize(value) <= literalBytesMax) return undefined;
    const old = parent && this.#childAt(parent, key);
    if (!isContainer(value)) {
      const ends = sharedEnds(old, value);
      return parent && ends && ['ends', this.#numberOf(parent), key, ...ends];
    }
    const replaced =
      isContainer(old) && typeOf(old) === typeOf(value) ? { container: old, parent, key } : undefined;
    const source = this.#origins?.get(value) ?? replaced;
    if (source === undefined && this.#origins === undefined) return undefined;
    return Array.isArray(value)
      ? this.#describeList(value, source, depth)
      : this.#describeKeyed(value, source, depth);
  }

  /**
   * Returns a recipe for a new array, or `undefined` if the array shares nothing with the state.
   *
   * @param removed - The elements that a splice removes, with their positions. If `list` contains one of these
   * containers again, the recipe moves it instead of copying it.
   */
  #describeList(
    list: readonly unknown[],
    source: Place | undefined,
    depth: number,
    first = 0,
    removed?: ReadonlyMap<unknown, number>,
  ): Recipe | undefined {
    const pieces: Piece[] = [];
    let expected = first;
    for (const element of list) {
      const origin = this.#origins?.get(element);
      const isMoved = isContainer(element) && removed?.has(element) === true;
      let from = source;
      let position = isMoved ? removed?.get(element) : undefined;
      if (
        origin?.parent &&
        Array.isArray(origin.parent.container) &&
        this.#isSame(origin.container, element)
      ) {
        from = origin.parent;
        position = Number(this.#keyIn(origin.parent, origin));
      } else if (source && !isMoved && element !== undefined)
        position = this.#find(element, source, expected, removed);
      if (from && position !== undefined) this.#extendRun(pieces, from, position, isMoved);
      else pieces.push([0, this.#describe(element, source, expected, depth + 1) ?? ['value', element]]);
      if (position !== undefined && from?.container === source?.container) expected = position + 1;
    }
    return pieces.some(isShared) ? ['list', pieces] : undefined;
  }

  /** Returns a position of an element in an old array, and prefers one at or just after `expected`. */
  #find(
    element: unknown,
    source: Place,
    expected: number,
    removed?: ReadonlyMap<unknown, number>,
  ): number | undefined {
    // If the old array has been indexed already, one lookup shows that a string is new, and saves the comparisons.
    if (typeof element === 'string' && this.#indexes?.get(source.container)?.has(element) === false)
      return undefined;
    for (let at = expected; at < expected + lookahead; at++)
      if (this.#isSame(this.#childAt(source, at), element)) return at;
    return isContainer(element) ? undefined : (removed ?? this.#indexOf(source)).get(element);
  }

  #describeKeyed(keyed: Keyed, replaced: Place | undefined, depth: number): Recipe | undefined {
    const keys = [...keysOf(keyed)];
    // `keyed` may be a copy of a container elsewhere in the state, as in `a = { ...b }`. To find `b`, take one value as
    // a sample (that of the middle key), and look up the container from which it was copied.
    const sample =
      keys.length < indexedMembersMin
        ? undefined
        : this.#origins?.get(valueAt(keyed, keys[keys.length >> 1]));
    const source = sample?.parent && !Array.isArray(sample.parent.container) ? sample.parent : replaced;
    const pieces: Piece[] = [];
    for (const key of keys) {
      const value = valueAt(keyed, key);
      const position = source && this.#indexOf(source).get(key);
      const parent = position === undefined ? undefined : source;
      if (parent && this.#isSame(this.#childAt(parent, key), value))
        this.#extendRun(pieces, parent, Number(position), false);
      else pieces.push([key, this.#describe(value, parent, key, depth + 1) ?? ['value', value]]);
    }
    return pieces.some(isShared) ? [typeOf(keyed), pieces] : undefined;
  }

  #extendRun(pieces: Piece[], source: Place, position: number, isMoved: boolean): void {
    const number = this.#numberOf(source);
    const last = pieces.at(-1);
    if (last?.length === 4 && last[0] === number && last[1] + last[2] === position && last[3] === isMoved)
      last[2]++;
    else pieces.push([number, position, 1, isMoved]);
  }

  /** Returns whether a value of the working tree equals a new one, including the order of keys. */
  #isSame(old: unknown, value: unknown): boolean {
    if (!isContainer(old) || !isContainer(value)) return isSameValue(old, value);
    if (typeOf(old) !== typeOf(value)) return false;
    const current = this.#tree.current(old);
    const members = membersOf(current);
    const others = membersOf(value);
    const isSameMember = (member: unknown, at: number) =>
      Array.isArray(value)
        ? this.#isSame(member, others[at])
        : member === others[at] &&
          this.#isSame(childAt(current, member as Key), valueAt(value, member as Key));
    return members.length === others.length && members.every(isSameMember);
  }

  #childAt({ container }: Place, key: Key): unknown {
    return childAt(this.#tree.current(container), key);
  }

  #indexOf({ container }: Place): ReadonlyMap<unknown, number> {
    this.#indexes ??= new Map();
    const index =
      this.#indexes.get(container) ??
      new Map(membersOf(this.#tree.current(container)).map((member, at) => [member, at]));
    this.#indexes.set(container, index);
    return index;
  }
}

/**
 * Compares two strings or byte arrays. Returns the length of their common prefix, the middle part of `value`, and the
 * length of their common suffix. Returns `undefined` if they share neither a prefix nor a suffix.
 */
function sharedEnds(old: unknown, value: unknown): [number, string | Uint8Array, number] | undefined {
  const areTexts = typeof old === 'string' && typeof value === 'string';
  if (!areTexts && !(old instanceof Uint8Array && value instanceof Uint8Array)) return undefined;
  const most = Math.min(old.length, value.length);
  let head = 0;
  let tail = 0;
  while (head < most && old[head] === value[head]) head++;
  while (head + tail < most && old.at(-1 - tail) === value.at(-1 - tail)) tail++;
  // Do not cut inside a surrogate pair, because half of a pair cannot be encoded.
  const splitsPair = (at: number) => typeof value === 'string' && (value.codePointAt(at - 1) ?? 0) > 0xffff;
  if (splitsPair(head)) head--;
  if (splitsPair(value.length - tail)) tail--;
  return head + tail === 0 ? undefined : [head, value.slice(head, value.length - tail), tail];
}

function setsNumber(change: Change | undefined): change is Change & { key: Key; value: number } {
  return typeof change?.value === 'number';
}

function isShared(piece: Piece): boolean {
  return piece.length === 4 || piece[1][0] !== 'value';
}

function typeOf(container: Container): 'list' | 'map' | 'set' | 'object' {
  if (Array.isArray(container)) return 'list';
  if (container instanceof Map) return 'map';
  return container instanceof Set ? 'set' : 'object';
}
