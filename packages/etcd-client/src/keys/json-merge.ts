/**
 * Applies the changes that an update has made to a value to its stored JSON text, and keeps the rest of that text. The
 * update's function does not see all that is stored: a schema removes and converts fields, and `JSON.parse` rounds long
 * numbers. So this is a three-way merge of the *stored* value, the value *before* the function, and the value *after* it.
 */

import { InvalidArgumentError } from '@synod/core';

/** A JSON value in which each scalar is still its source text. */
type Tree = string | Tree[] | Fields;
type Fields = Map<string, Tree>;

/**
 * For each object of the value after the function, its number in the value before, if it is the very same object.
 * Objects are numbered in the order in which they begin in the text.
 */
export type Identities = readonly (number | undefined)[];

/** The earlier forms of the objects that the function has kept, wherever it has put them. */
const pasts = new WeakMap<object, { readonly stored: Tree | undefined; readonly before: Tree }>();
const pastOf = (tree: Tree) => (tree instanceof Map ? pasts.get(tree) : undefined);

/** Matches a string, with the colon after it if it is a name, or another scalar. */
const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"(\s*:)?|[^\s,:[\]{}"]+/g;

/**
 * Returns the JSON text to store. Where `before` and `after` agree, it has what is stored. That includes the fields that
 * neither has. All arguments must be valid JSON.
 *
 * @throws InvalidArgumentError when it is unclear to which element of an array some hidden fields belong.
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
  for (const [at, [object]] of [...objectsOf(trees.after)].entries()) {
    const past = earlier[identities[at] ?? -1];
    if (past !== undefined) pasts.set(object, { before: past[0], stored: past[1] });
  }
  return textOf(merge(trees.stored, trees.before, trees.after));
}

/** Yields each object of a tree with its stored form, in the order of the text. */
function* objectsOf(tree: Tree, stored?: Tree): Generator<[Fields, Tree | undefined]> {
  if (tree instanceof Map) {
    yield [tree, stored];
    for (const [name, value] of tree)
      yield* objectsOf(value, stored instanceof Map ? stored.get(name) : undefined);
  } else if (Array.isArray(tree)) {
    const sources = Array.isArray(stored) ? sourcesOf(stored, tree) : [];
    for (const [at, element] of tree.entries()) yield* objectsOf(element, sources[at]);
  }
}

/**
 * Like {@link mergeJson}, but checks that the schema reads the result as the update meant it. It may not if it converts
 * an older form of the value, or makes up a default. More of `after` is then stored.
 *
 * @param read - Returns the schema's output for a text as JSON, or `undefined` if the schema refuses the text.
 */
export async function mergeChecked(
  stored: string,
  before: string,
  after: string,
  read: (text: string) => Promise<string | undefined>,
  identities: Identities = [],
): Promise<string> {
  const readsAs = async (text: string, wanted: string) => {
    const output = await read(text);
    return output !== undefined && isEqual(parse(output), parse(wanted));
  };
  const merged = mergeJson(stored, before, after, identities);
  // If the schema would convert its own output again, `after` is no better than the merged text.
  if (merged === after || (await readsAs(merged, after)) || !(await readsAs(before, before))) return merged;
  const wanted = await read(after);
  if (wanted === undefined || (await readsAs(merged, wanted))) return merged;
  const completed = textOf(withFieldsOf(parse(merged), parse(after)));
  const output = await read(completed);
  // An object may have moved to where the schema lists or forbids its hidden fields. That must not cost all others.
  const fallBack = () => {
    const from = pathsOf(parse(before));
    const to = pathsOf(parse(after));
    const staying = identities.map((number, at) => (from[number ?? -1] === to[at] ? number : undefined));
    const hasMoves = staying.some((number, at) => number !== identities[at]);
    return hasMoves ? mergeChecked(stored, before, after, read, staying) : after;
  };
  if (output === undefined) return fallBack();
  // A default such as a random id differs at each reading. Then only the fields that `after` has can be compared.
  const isRepeatable = await readsAs(after, wanted);
  const compared = (text: string) => (isRepeatable ? parse(text) : withoutHidden(parse(text), parse(after)));
  return isEqual(compared(output), compared(wanted)) ? completed : fallBack();
}

/** Returns the path of each object of a tree, in the order of the text. The elements of an array share a path. */
function pathsOf(tree: Tree, path = ''): string[] {
  if (typeof tree === 'string') return [];
  if (Array.isArray(tree)) return tree.flatMap((element) => pathsOf(element, `${path}[]`));
  return [path, ...[...tree].flatMap(([name, value]) => pathsOf(value, path + JSON.stringify(name)))];
}

/** Adds the fields that only `other` has, at any depth. */
function withFieldsOf(tree: Tree, other: Tree | undefined): Tree {
  if (Array.isArray(tree) && Array.isArray(other))
    return tree.map((each, at) => withFieldsOf(each, other[at]));
  if (!(tree instanceof Map && other instanceof Map)) return tree;
  const fields = new Map(other);
  for (const [name, value] of tree) fields.set(name, withFieldsOf(value, other.get(name)));
  return fields;
}

/** Removes the fields that `read` lacks, at any depth. */
function withoutHidden(tree: Tree, read: Tree | undefined): Tree {
  if (Array.isArray(tree) && Array.isArray(read))
    return tree.map((each, at) => withoutHidden(each, read[at]));
  if (!(tree instanceof Map && read instanceof Map)) return tree;
  const shown = [...tree].filter(([name]) => read.has(name));
  return new Map(shown.map(([name, value]) => [name, withoutHidden(value, read.get(name))]));
}

function parse(text: string): Tree {
  const quoted = text.replace(tokens, (token, colon) => (colon ? token : JSON.stringify(token)));
  return JSON.parse(quoted, (_name, value: string | object) =>
    typeof value === 'string' || Array.isArray(value) ? value : new Map(Object.entries(value)),
  );
}

/** Merges a part. `storedHere` and `beforeHere` were in its place, which matters unless it is an object with a past. */
function merge(storedHere: Tree | undefined, beforeHere: Tree | undefined, after: Tree): Tree {
  const { stored, before } = pastOf(after) ?? { stored: storedHere, before: beforeHere };
  if (stored === undefined || before === undefined) return mergeNew(after);
  if (isEqual(before, after) && isUnmoved(before, after)) return stored;
  if (stored instanceof Map && before instanceof Map && after instanceof Map)
    return mergeFields(stored, before, after);
  if (!Array.isArray(stored) || !Array.isArray(before) || !Array.isArray(after)) return mergeNew(after);
  const sources = sourcesOf(stored, before);
  const origins = originsOf(before, after);
  demandClearOrigins(sources, before, after, origins);
  return after.map((element, at) => {
    const origin = origins[at];
    if (origin === undefined || pastOf(element) !== undefined) return merge(undefined, undefined, element);
    const source = sources[origin];
    const read = before[origin];
    if (source === undefined || read === undefined) return mergeNew(element);
    // An element with another id may be another record, which must not get the hidden fields of this one.
    const id = idOf(read);
    const isSame = id === undefined || fieldsOf(element).includes(id);
    return merge(isSame ? source : withoutHidden(source, read), read, element);
  });
}

/** Merges a part that has no stored form. Objects that the function has moved into it keep their hidden fields. */
function mergeNew(after: Tree): Tree {
  if (typeof after === 'string') return after;
  if (Array.isArray(after)) return after.map((element) => merge(undefined, undefined, element));
  return new Map(Array.from(after, ([name, value]) => [name, merge(undefined, undefined, value)]));
}

/** Returns whether no object has moved between two equal trees. Objects that look equal can differ in hidden fields. */
function isUnmoved(before: Tree | undefined, after: Tree): boolean {
  if (typeof after === 'string') return true;
  if (Array.isArray(after))
    return Array.isArray(before) && after.every((each, at) => isUnmoved(before[at], each));
  return (
    before instanceof Map &&
    (pastOf(after)?.before ?? before) === before &&
    [...after].every(([name, value]) => isUnmoved(before.get(name), value))
  );
}

/**
 * Refuses an edit that could drop hidden fields or move them to another element. An edited object without an `id` is
 * unclear if the field that stands in for its id has changed, or if it shares a text with another changed element.
 * A new object without an id is unclear if it resembles both the element in its place and another one.
 */
function demandClearOrigins(
  sources: readonly Tree[],
  before: readonly Tree[],
  after: readonly Tree[],
  origins: readonly (number | undefined)[],
): void {
  const kept = new Set(after.map(textOf));
  const claimed = new Set(after.map((element) => pastOf(element)?.before));
  const textsOf = (tree: Tree) => fieldsOf(tree).filter((field) => field.endsWith('"'));
  const byText = positionsBy(before, (element) => (kept.has(textOf(element)) ? [] : textsOf(element)));
  const hasHidden = (at: number) => {
    const source = sources[at];
    return source !== undefined && !isEqual(withoutHidden(source, before[at]), source);
  };
  for (const [at, element] of after.entries()) {
    const origin = origins[at] ?? -1;
    const read = before[origin];
    if (!(read instanceof Map) || read.has('id') || pastOf(element) !== undefined) continue;
    const id = idOf(read);
    // A first field such as a type does not tell two elements apart if both have it.
    const isNameless = id === undefined || (before.length === after.length && id === idOf(before[at] ?? ''));
    const isContested =
      origin !== at && isNameless && !claimed.has(before[at]) && mayBeEdit(before[at], element);
    if (isContested && at < before.length && [origin, at].some(hasHidden)) throw unclearOrigin(at);
    if (isEqual(read, element)) continue;
    const rivals = textsOf(element).flatMap((field) => {
      const [only, other] = byText.get(field) ?? [];
      return only === undefined || only === origin || other !== undefined ? [] : [only];
    });
    const isClear = rivals.length === 0 && (id === undefined || fieldsOf(element).includes(id));
    if (!isClear && [origin, ...rivals].some(hasHidden)) throw unclearOrigin(at);
  }
}

function unclearOrigin(at: number): InvalidArgumentError {
  return new InvalidArgumentError(
    `update cannot tell from which stored element the element ${at} of an array comes, and the stored ones have fields ` +
      'that the schema does not list: change the elements in place, give them an id, or let the schema keep unknown fields, as z.looseObject does',
  );
}

function mergeFields(stored: Fields, before: Fields, after: Fields): Fields {
  const merged: Fields = new Map();
  for (const [name, value] of after) {
    // A field that the schema has added, such as a default, is stored only if the function has changed it.
    if (stored.has(name) || !isEqual(before.get(name), value))
      merged.set(name, merge(stored.get(name), before.get(name), value));
  }
  // A field that the schema only spells differently is not hidden, so the function can remove it.
  const removed = new Set(
    [...before.keys()].filter((name) => !stored.has(name) && !after.has(name)).map(lettersOf),
  );
  for (const [name, value] of stored)
    if (!before.has(name) && !after.has(name) && !removed.has(lettersOf(name))) merged.set(name, value);
  return merged;
}

function lettersOf(name: string): string {
  return name.toLowerCase().replace(/[\s_-]/g, '');
}

/** Returns the stored element for each element of `before`. A schema may have sorted or filtered the array. */
function sourcesOf(stored: readonly Tree[], before: readonly Tree[]): readonly Tree[] {
  const unused = new Set(stored.keys());
  const sources: Tree[] = [];
  for (const element of before) {
    const count = sources.length;
    for (const at of unused) {
      const source = stored[at];
      if (source === undefined || !isReadAs(source, element)) continue;
      sources.push(source);
      unused.delete(at);
      break;
    }
    if (sources.length === count) return convertedSourcesOf(stored, before);
  }
  return sources;
}

/** The schema converts elements, so only their ids relate them, or else their positions. */
function convertedSourcesOf(stored: readonly Tree[], before: readonly Tree[]): readonly Tree[] {
  const byField = positionsBy(stored, fieldsOf);
  const sources = before.flatMap((element) => {
    const [only, other] = byField.get(idOf(element) ?? '') ?? [];
    return only === undefined || other !== undefined ? [] : stored.slice(only, only + 1);
  });
  if (new Set(sources).size === before.length) return sources;
  return stored.length === before.length ? stored : [];
}

/** Returns the field that identifies an object, with its value: `id`, or else the first if it is a string or an id. */
function idOf(tree: Tree): string | undefined {
  if (!(tree instanceof Map)) return undefined;
  const [first = ''] = tree.keys();
  const name = tree.has('id') ? 'id' : first;
  const value = tree.get(name);
  const isId = typeof value === 'string' && (value.startsWith('"') || /(^id|Id|_id)$/.test(name));
  return isId ? `${JSON.stringify(name)}:${value}` : undefined;
}

/** Returns whether `read` is `stored`, apart from rounding and from fields that only one of them has. */
function isReadAs(stored: Tree | undefined, read: Tree): boolean {
  if (typeof read === 'string')
    return typeof stored === 'string' && (stored === read || JSON.parse(stored) === JSON.parse(read));
  if (Array.isArray(read))
    return Array.isArray(stored) && read.every((element, at) => isReadAs(stored[at], element));
  return (
    stored instanceof Map &&
    [...read].every(([name, value]) => !stored.has(name) || isReadAs(stored.get(name), value))
  );
}

/** Returns the position in `before` of each element of `after`, or `undefined` for a new element. */
function originsOf(before: readonly Tree[], after: readonly Tree[]): (number | undefined)[] {
  const unused = new Set(before.keys());
  const take = (at: number | undefined) => (at !== undefined && unused.delete(at) ? at : undefined);
  const isInPlace = before.length === after.length;
  const positions = new Map<Tree | undefined, number>(before.map((element, at) => [element, at]));
  // An object with a past needs no guess, and no other element comes from it. One from elsewhere gets -1.
  const same = after.map((element) => {
    const past = pastOf(element);
    return past && (take(positions.get(past.before)) ?? -1);
  });
  const kept = after.map(
    (element, at) => same[at] ?? (isInPlace && isEqual(before[at], element) ? take(at) : undefined),
  );
  const byText = positionsBy(before, (element, at) => (unused.has(at) ? [textOf(element)] : []));
  const moved = after.map((element, at) => kept[at] ?? take(byText.get(textOf(element))?.shift()));
  // An edited element is recognized by its id, or else by the fields that it shares with only one element.
  const byId = positionsBy(before, (element) => [idOf(element) ?? '']);
  const named = after.map((element, at) => {
    const [only, other] = fieldsOf(element).flatMap((field) => byId.get(field)?.slice(0, 2) ?? []);
    return moved[at] ?? take(other === undefined ? only : undefined);
  });
  const byField = positionsBy(before, fieldsOf);
  const edited = after.map((element, at) => {
    if (named[at] !== undefined) return named[at];
    const votes = new Map<number, number>();
    for (const field of fieldsOf(element)) {
      const [only, other] = byField.get(field) ?? [];
      if (only !== undefined && other === undefined && unused.has(only))
        votes.set(only, (votes.get(only) ?? (only === at ? 0.5 : 0)) + 1);
    }
    return take([...votes].sort(([, left], [, right]) => right - left)[0]?.[0]);
  });
  return after.map((element, at) => edited[at] ?? (mayBeEdit(before[at], element) ? take(at) : undefined));
}

function positionsBy(
  elements: readonly Tree[],
  keysOf: (element: Tree, at: number) => readonly string[],
): Map<string, number[]> {
  const positions = new Map<string, number[]>();
  for (const [at, element] of elements.entries())
    for (const key of keysOf(element, at)) {
      const all = positions.get(key) ?? [];
      all.push(at);
      positions.set(key, all);
    }
  return positions;
}

/** An object whose several fields have all changed is a new element, which inherits nothing from the one that it replaces. */
function mayBeEdit(before: Tree | undefined, after: Tree): boolean {
  if (!(before instanceof Map && after instanceof Map) || before.size < 2) return true;
  return [...after].some(([name, value]) => isEqual(before.get(name), value));
}

/** Compares values, whatever the order of their fields. */
function isEqual(one: Tree | undefined, other: Tree): boolean {
  if (typeof other === 'string') return one === other;
  if (Array.isArray(other))
    return (
      Array.isArray(one) && one.length === other.length && other.every((each, at) => isEqual(one[at], each))
    );
  return (
    one instanceof Map &&
    one.size === other.size &&
    [...other].every(([name, value]) => isEqual(one.get(name), value))
  );
}

function textOf(tree: Tree): string {
  if (typeof tree === 'string') return tree;
  return Array.isArray(tree) ? `[${tree.map(textOf).join()}]` : `{${fieldsOf(tree).join()}}`;
}

function fieldsOf(tree: Tree): string[] {
  if (!(tree instanceof Map)) return [];
  return Array.from(tree, ([name, value]) => `${JSON.stringify(name)}:${textOf(value)}`);
}
