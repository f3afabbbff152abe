/**
 * Writes the changes of transactions in the format of `changes.ts`. A large new value is described by what it shares with
 * the state, so that filtering a list, moving a subtree or spreading an object stays small in the log.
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

/** Size up to which a value is written as it is, in bytes. */
const literalBytesMax = 512;
/** Number of members from which a new container is worth an index of a container that it does not replace. */
const indexedMembersMin = 256;
/** Number of old elements that are compared with a new one before the index is used. */
const lookahead = 4;
/** Depth from which a changed value is written as it is. A recipe nests three times as deep, and the codec is recursive. */
const recipeDepthMax = 32;

/** A container that has a number in the entry. */
interface Opened {
  readonly number: number;
  /** Its last change, and the number of tokens up to the end of that. */
  last: Change | undefined;
  end: number;
}

/** The changes of one entry. */
export class ChangeWriter {
  /** The changes for the log, and their approximate size in bytes. */
  readonly tokens: unknown[] = [];
  bytes = 0;
  /** The same changes by reference, for the leader's own tree. */
  readonly changes: Change[] = [];
  readonly #tree: WorkingTree;
  readonly #opened = new Map<Container, Opened>();
  /** Number of tokens up to the last recipe, which may read what they have written. */
  #readTokens = 0;
  #origins: Edits['origins'];
  /** Positions of the elements or keys of containers, before the transaction that is being written. */
  #indexes: Map<Container, Map<unknown, number>> | undefined;

  constructor(tree: WorkingTree, root: Keyed) {
    this.#tree = tree;
    this.#opened.set(root, { number: 0, last: undefined, end: 0 });
  }

  /**
   * Writes the changes of a transaction on the root or on its `state`, and adds them to the working tree.
   *
   * @param bytes - Size of what the transaction adds to the entry besides these changes.
   * @returns The sum if it is above `bytesMax`. Nothing has changed then.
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
    // A counter that several commands change is written once.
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

  /** A handler may have moved an element before it looked at it, so its position is checked. */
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

  /** Describes a value that takes the place of a member of `parent`. Returns `undefined` if it shares nothing. */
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

  /** @param removed - The elements that a splice removes, with their positions. Those that it puts back are moved. */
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
      } else if (source && !isMoved && element !== undefined) {
        for (let at = expected; at < expected + lookahead && position === undefined; at++)
          if (this.#isSame(this.#childAt(source, at), element)) position = at;
        if (!isContainer(element)) position ??= (removed ?? this.#indexOf(source)).get(element);
      }
      if (from && position !== undefined) this.#extendRun(pieces, from, position, isMoved);
      else pieces.push([0, this.#describe(element, source, expected, depth + 1) ?? ['value', element]]);
      if (position !== undefined && from?.container === source?.container) expected = position + 1;
    }
    return pieces.some(isShared) ? ['list', pieces] : undefined;
  }

  #describeKeyed(keyed: Keyed, replaced: Place | undefined, depth: number): Recipe | undefined {
    const keys = [...keysOf(keyed)];
    // The members may have been spread from a container in another place.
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

/** Returns the lengths of the common ends of two texts or byte arrays, and what the new one has between them. */
function sharedEnds(old: unknown, value: unknown): [number, string | Uint8Array, number] | undefined {
  const areTexts = typeof old === 'string' && typeof value === 'string';
  if (!areTexts && !(old instanceof Uint8Array && value instanceof Uint8Array)) return undefined;
  const most = Math.min(old.length, value.length);
  let head = 0;
  let tail = 0;
  while (head < most && old[head] === value[head]) head++;
  while (head + tail < most && old.at(-1 - tail) === value.at(-1 - tail)) tail++;
  // Half of a surrogate pair cannot be encoded.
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
