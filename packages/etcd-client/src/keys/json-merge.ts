/**
 * Applies the changes that an update has made to a value to its stored JSON text, and keeps the rest of that text. The
 * update's function does not see all that is stored: a schema removes and converts fields, and `JSON.parse` rounds long
 * numbers. So this is a three-way merge of the *stored* value, the value *before* the function, and the value *after* it.
 */

import { originsOf, unclearOrigin } from './array-origins.js';
import { sourcesOf } from './array-sources.js';
import {
  type Fields,
  fieldsOf,
  hasHidden,
  idOf,
  isEqual,
  parse,
  positionsBy,
  type Tree,
  textOf,
} from './json-tree.js';

/**
 * For each object of the value after the function, its number in the value before, if it is the very same object.
 * Objects are numbered in the order in which they begin in the text. With -1, an object is treated as new.
 */
export type Identities = readonly (number | undefined)[];

/** The earlier forms of a part of the value. A new part has none. */
interface Past {
  readonly stored?: Tree | undefined;
  readonly before?: Tree | undefined;
}

/** The earlier forms of an object. */
interface ObjectPast extends Past {
  readonly before: Fields;
}

/**
 * Returns the JSON text to store. Where `before` and `after` agree, it has what is stored. That includes the fields that
 * neither has. All arguments must be valid JSON.
 *
 * @throws InvalidArgumentError when it is unclear to which object some hidden fields belong.
 */
export function mergeJson(
  stored: string,
  before: string,
  after: string,
  identities: Identities = [],
): string {
  if (stored === before) return after;
  const trees = { stored: parse(stored), before: parse(before), after: parse(after) };
  const earlier = [...objectsOf(trees.before, trees.stored)];
  const pasts = new Map<Tree, Past>();
  for (const [at, { before: object }] of [...objectsOf(trees.after)].entries()) {
    const number = identities[at];
    if (number !== undefined) pasts.set(object, earlier[number] ?? {});
  }
  const merger = new Merger(pasts, trees.before);
  const merged = merger.merge(trees, trees.after);
  merger.demandNoStrayCopy(earlier);
  return textOf(merged);
}

/** Returns for each object of `before`, in the order of the text, whether it has a stored form. */
export function whichAreStored(stored: string, before: string): boolean[] {
  return Array.from(objectsOf(parse(before), parse(stored)), (past) => past.stored !== undefined);
}

/** Yields each object of a tree with its stored form, in the order of the text. */
function* objectsOf(tree: Tree, stored?: Tree): Generator<ObjectPast> {
  if (tree instanceof Map) {
    yield { before: tree, stored };
    for (const [name, value] of tree)
      yield* objectsOf(value, stored instanceof Map ? stored.get(name) : undefined);
  } else if (Array.isArray(tree)) {
    const sources = Array.isArray(stored) ? sourcesOf(stored, tree) : [];
    for (const [at, element] of tree.entries()) yield* objectsOf(element, sources[at]);
  }
}

/** One three-way merge. */
class Merger {
  /** The earlier forms of the objects that the function has kept, wherever it has put them. */
  readonly #pasts: ReadonlyMap<Tree, Past>;
  readonly #root: Tree;
  /** The objects of `before` that the function has kept. */
  readonly #kept: ReadonlySet<Tree | undefined>;
  /** The objects of `before` whose hidden fields are in the result. */
  readonly #continued = new Set<Tree>();
  /** The objects of `after` that have got no hidden fields. */
  readonly #created: Fields[] = [];

  constructor(pasts: ReadonlyMap<Tree, Past>, root: Tree) {
    this.#pasts = pasts;
    this.#root = root;
    this.#kept = new Set(Array.from(pasts.values(), ({ before }) => before));
  }

  /**
   * Merges a part.
   *
   * @param here - What was in its place, which matters unless the part is an object that the function has kept.
   * @param isSame - Whether the part is the same record as `here`. Otherwise it gets no hidden fields.
   */
  merge(here: Past, after: Tree, isSame = true): Tree {
    const own = this.#pasts.get(after);
    const { stored, before } = own ?? here;
    const inherits = own !== undefined || (isSame && this.#isSameRecord(here, after));
    const isUnchanged = stored !== undefined && isEqual(before, after) && this.#isUnmoved(before, after);
    // Another record gets its parts one by one where possible, so that it gets no elements that the schema filters out.
    if (isUnchanged && (inherits || !(hasHidden(stored, before) || hasKnownParts(stored, before)))) {
      for (const each of objectsOf(before ?? '')) this.#continued.add(each.before);
      return stored;
    }
    if (typeof after === 'string') return isEqual(before, after) ? (stored ?? after) : after;
    if (Array.isArray(after))
      return Array.isArray(stored) && Array.isArray(before)
        ? this.#mergeElements(stored, before, after, inherits)
        : after.map((element) => this.merge({}, element));
    const hasPast = stored instanceof Map && before instanceof Map;
    if (hasPast && inherits) this.#continued.add(before);
    else if (own === undefined) this.#created.push(after);
    return hasPast
      ? this.#mergeFields(stored, before, after, inherits)
      : this.#mergeFields(new Map(), new Map(), after, false);
  }

  /** Refuses a new object that looks like a copy of an object from another place, whose hidden fields would be lost. */
  demandNoStrayCopy(earlier: readonly ObjectPast[]): void {
    if (this.#created.length === 0) return;
    const byId = positionsBy(
      earlier.map(({ before }) => before),
      (object) => [idOf(object) ?? ''],
    );
    // A first field such as a type identifies nothing if several objects have it.
    const markOf = (object: Fields) => {
      const id = idOf(object);
      return id !== undefined && (object.has('id') || byId.get(id)?.length === 1) ? id : textOf(object);
    };
    const lost = earlier.filter(
      ({ stored, before }) => !this.#continued.has(before) && hasHidden(stored, before),
    );
    // A part without an id goes with its record. New records often have equal parts.
    const parts = new Set<Tree>();
    for (const { before: record } of lost)
      if (record.has('id'))
        for (const { before } of objectsOf(record)) if (!before.has('id')) parts.add(before);
    const byMark = new Map(
      lost.filter(({ before }) => !parts.has(before)).map(({ before }) => [markOf(before), before]),
    );
    for (const object of this.#created) {
      const original = byMark.get(markOf(object));
      if (original?.size && [...original.keys()].every((name) => object.has(name)))
        throw unclearOrigin('an object in a new place');
    }
  }

  /** Returns whether a new object continues the one in its place. The value as a whole always does. */
  #isSameRecord({ stored, before }: Past, after: Tree): boolean {
    if (!(before instanceof Map && after instanceof Map) || before === this.#root) return true;
    if (before.has('id') && after.has('id')) return isEqual(before.get('id'), after.get('id') ?? '');
    // If the original lives on elsewhere, its place can hold a copy or a successor.
    const isCopy = () => isEqual(before, after) || fieldsOf(after).includes(idOf(before) ?? '');
    if (this.#kept.has(before) && !isCopy() && hasHidden(stored, before))
      throw unclearOrigin('an object in the place of a moved one');
    return true;
  }

  /** Returns whether no object has moved between two equal trees. Objects that look equal can differ in hidden fields. */
  #isUnmoved(before: Tree | undefined, after: Tree): boolean {
    if (typeof after === 'string') return true;
    if (Array.isArray(after))
      return Array.isArray(before) && after.every((each, at) => this.#isUnmoved(before[at], each));
    return (
      before instanceof Map &&
      (this.#pasts.get(after) ?? { before }).before === before &&
      [...after].every(([name, value]) => this.#isUnmoved(before.get(name), value))
    );
  }

  /** Returns whether an element has hidden fields, apart from those of the kept objects in a nested array. */
  #needsOrigin(stored: Tree | undefined, before: Tree | undefined): boolean {
    if (!(Array.isArray(stored) && Array.isArray(before))) return hasHidden(stored, before);
    const sources = sourcesOf(stored, before);
    return before.some((each, at) => !this.#kept.has(each) && this.#needsOrigin(sources[at], each));
  }

  #mergeElements(stored: Tree[], before: Tree[], after: Tree[], inherits: boolean): Tree[] {
    const sources = sourcesOf(stored, before);
    const positions = new Map<Tree | undefined, number>(before.map((element, at) => [element, at]));
    const origins = originsOf({
      before,
      after,
      identical: after.map((element) => {
        const past = this.#pasts.get(element);
        return past && (positions.get(past.before) ?? -1);
      }),
      hasHidden: (at) => inherits && this.#needsOrigin(sources[at], before[at]),
    });
    return after.map((element, position) => {
      const { at = -1, isSame = false } = origins[position] ?? {};
      return this.merge({ stored: sources[at], before: before[at] }, element, inherits && isSame);
    });
  }

  #mergeFields(stored: Fields, before: Fields, after: Fields, inherits: boolean): Fields {
    const merged: Fields = new Map();
    for (const [name, value] of after) {
      const here = { stored: stored.get(name), before: before.get(name) };
      // A field that the schema has added, such as a default, is stored only if the function has changed it.
      if (stored.has(name) || !isEqual(here.before, value))
        merged.set(name, this.merge(here, value, inherits));
    }
    // A field that the schema only spells differently is not hidden: the function can remove it, and any copy keeps it.
    const added = [...before.keys()].filter((name) => !stored.has(name));
    const removed = new Set(added.filter((name) => !after.has(name)).map(lettersOf));
    const unchanged = new Set(added.filter((name) => after.has(name) && !merged.has(name)).map(lettersOf));
    for (const [name, value] of stored) {
      if (before.has(name) || after.has(name)) continue;
      if (inherits ? !removed.has(lettersOf(name)) : unchanged.has(lettersOf(name))) merged.set(name, value);
    }
    return merged;
  }
}

/** Returns whether each part of `before` can be related to a part of `stored`. */
function hasKnownParts(stored: Tree, before: Tree | undefined): boolean {
  if (Array.isArray(stored) && Array.isArray(before))
    return sourcesOf(stored, before).length === before.length;
  return stored instanceof Map && before instanceof Map;
}

function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[\s_-]/g, '');
}
