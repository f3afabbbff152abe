/** Parsed JSON values, and how to compare them. */
/// <reference lib="es2026.json" />

/** A JSON value. A number that JavaScript would write differently can be kept as its source text. */
export type Tree = Scalar | Tree[] | Fields;
type Scalar = string | number | boolean | null | RawJSON;
/** A JSON object. Read it with {@link partOf}, because a field can have a name such as `constructor`. */
export interface Fields {
  readonly [name: string]: Tree;
}

/** Returns the tree of a valid JSON text, from which `JSON.stringify` restores every number digit for digit. */
export function parseExactly(text: string): Tree {
  const tree: Tree = JSON.parse(text);
  // A reviver is several times slower, and is not needed for a text that JavaScript has written.
  if (JSON.stringify(tree) === text) return tree;
  return JSON.parse(text, (_name, value: unknown, { source }: { source?: string }) =>
    typeof value === 'number' && source !== undefined && source !== String(value)
      ? JSON.rawJSON(source)
      : value,
  );
}

/** Returns whether a tree is a JSON object. */
export function isFields(tree: Tree | undefined): tree is Fields {
  return typeof tree === 'object' && tree !== null && !Array.isArray(tree) && !isRaw(tree);
}

/** Returns whether a tree is neither an object nor an array. */
export function isScalar(tree: Tree | undefined): tree is Scalar {
  return tree !== undefined && (typeof tree !== 'object' || tree === null || isRaw(tree));
}

/** Returns a field of an object, or an element of an array. */
export function partOf(tree: Tree | undefined, key: string | number): Tree | undefined {
  if (typeof key === 'number') return Array.isArray(tree) ? tree[key] : undefined;
  return isFields(tree) && Object.hasOwn(tree, key) ? tree[key] : undefined;
}

/** Returns the fields of an object or the elements of an array, with their keys. */
export function partsOf(tree: Tree | undefined): Iterable<[string | number, Tree]> {
  if (Array.isArray(tree)) return tree.entries();
  return isFields(tree) ? Object.entries(tree) : [];
}

/** Returns a copy of an object or an array in which each part is replaced. A field that gets `undefined` is left out. */
export function mapParts(tree: Tree, replace: (part: Tree, key: string | number) => Tree | undefined): Tree {
  if (Array.isArray(tree)) return tree.map((part, at) => replace(part, at) ?? null);
  if (!isFields(tree)) return tree;
  const copy = { ...tree };
  for (const name of Object.keys(copy)) {
    const replaced = replace(copy[name] ?? null, name);
    if (replaced === undefined) delete copy[name];
    else copy[name] = replaced;
  }
  return copy;
}

/** Adds a field to a new object. An assignment would fail for an inherited name such as `__proto__`. */
export function addField(fields: Record<string, Tree>, name: string, value: Tree): void {
  if (name in fields)
    Object.defineProperty(fields, name, { value, enumerable: true, writable: true, configurable: true });
  else fields[name] = value;
}

/** Returns a copy of `fields` in which the named fields are as in `source`, or are missing as they are there. */
export function withFields(fields: Fields, names: readonly string[], source: Tree): Fields {
  const all = new Map(Object.entries(fields));
  for (const name of names) {
    const part = partOf(source, name);
    if (part === undefined) all.delete(name);
    else all.set(name, part);
  }
  return Object.fromEntries(all);
}

/** Returns a tree without the fields that `other` lacks in the same place, at any depth. */
export function restrictedTo(tree: Tree, other: Tree | undefined): Tree {
  return mapParts(tree, (part, key) => {
    const counterpart = partOf(other, key);
    if (counterpart !== undefined) return restrictedTo(part, counterpart);
    return isFields(tree) && isFields(other) ? undefined : part;
  });
}

/** Returns whether `whole` has all the data of `part` in the same places. Its objects may have further fields. */
export function contains(whole: Tree | undefined, part: Tree | undefined, isSame = isSameScalar): boolean {
  if (part === undefined || whole === part) return true;
  if (isScalar(part)) return isScalar(whole) && isSame(whole, part);
  if (Array.isArray(part))
    return (
      Array.isArray(whole) &&
      whole.length === part.length &&
      part.every((each, at) => contains(whole[at], each, isSame))
    );
  return (
    isFields(whole) &&
    Object.keys(part).every((name) => Object.hasOwn(whole, name) && contains(whole[name], part[name], isSame))
  );
}

/** Returns whether `whole` has all the fields and elements of `part`, whatever their values. */
export function covers(whole: Tree | undefined, part: Tree | undefined): boolean {
  return contains(whole, part, () => true);
}

/** Compares values, whatever the order of their fields. */
export function isEqual(one: Tree | undefined, other: Tree | undefined): boolean {
  return contains(one, other) && contains(other, one);
}

/** Returns the path of a part. That of the whole tree is empty. The elements of an array share a path, because it may be sorted. */
export function pathTo(holder: string, key: string | number): string {
  return holder + (typeof key === 'number' ? '[]' : JSON.stringify(key));
}

/**
 * Returns the numbers of a tree by their paths.
 *
 * @param numberOf - Returns the number that a scalar stands for. Anything but a number is ignored.
 */
export function numbersOf(
  tree: Tree | undefined,
  numberOf = (scalar: Tree): unknown => scalar,
): Map<string, Set<number>> {
  const found = new Map<string, Set<number>>();
  const visit = (part: Tree | undefined, path: string) => {
    const number = isScalar(part) ? numberOf(part) : undefined;
    if (typeof number === 'number') found.set(path, (found.get(path) ?? new Set<number>()).add(number));
    for (const [key, inner] of partsOf(part)) visit(inner, pathTo(path, key));
  };
  visit(tree, '');
  return found;
}

/** Returns whether a tree is a number that `JSON.parse` rounds. */
export function isRounded(tree: Tree | undefined): boolean {
  return isRaw(tree) && !isSameScalar(tree, Number(tree.rawJSON));
}

/** `1.0` is the same as `1`, but a long number is not the same as its rounded form. */
function isSameScalar(one: Scalar, other: Scalar): boolean {
  if (!isRaw(one) && !isRaw(other)) return one === other;
  const first = JSON.stringify(one);
  const second = JSON.stringify(other);
  const digitsOf = (text: string) => /[1-9](\d*[1-9])?/.exec(text.replace(/\.|e.*/gi, ''))?.[0];
  return Number(first) === Number(second) && digitsOf(first) === digitsOf(second);
}

function isRaw(tree: Tree | undefined): tree is RawJSON {
  // The test for the property is much faster than the call.
  return typeof tree === 'object' && tree !== null && 'rawJSON' in tree && JSON.isRawJSON(tree);
}
