/** JSON values that keep the source text of their scalars, so that long numbers are not rounded. */

/** A JSON value in which each scalar is still its source text. */
export type Tree = string | Tree[] | Fields;
/** A JSON object. */
export type Fields = Map<string, Tree>;

/** Matches a string, with the colon after it if it is a name, or another scalar. */
const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"(\s*:)?|[^\s,:[\]{}"]+/g;

/** Returns the tree of a valid JSON text. */
export function parse(text: string): Tree {
  const quoted = text.replace(tokens, (token, colon) => (colon ? token : JSON.stringify(token)));
  return JSON.parse(quoted, (_name, value: string | object) =>
    typeof value === 'string' || Array.isArray(value) ? value : new Map(Object.entries(value)),
  );
}

/** Returns the JSON text of a tree. */
export function textOf(tree: Tree): string {
  if (typeof tree === 'string') return tree;
  return Array.isArray(tree) ? `[${tree.map(textOf).join()}]` : `{${fieldsOf(tree).join()}}`;
}

/** Returns the JSON text of each field of an object, with its name. Other values have no fields. */
export function fieldsOf(tree: Tree): string[] {
  if (!(tree instanceof Map)) return [];
  return Array.from(tree, ([name, value]) => `${JSON.stringify(name)}:${textOf(value)}`);
}

/** Compares values, whatever the order of their fields. */
export function isEqual(one: Tree | undefined, other: Tree): boolean {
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

/** Adds the fields that only `other` has, at any depth. */
export function withFieldsOf(tree: Tree, other: Tree | undefined): Tree {
  if (Array.isArray(tree) && Array.isArray(other))
    return tree.map((each, at) => withFieldsOf(each, other[at]));
  if (!(tree instanceof Map && other instanceof Map)) return tree;
  const fields = new Map(other);
  for (const [name, value] of tree) fields.set(name, withFieldsOf(value, other.get(name)));
  return fields;
}

/** Removes the fields that `read` lacks, at any depth. */
export function withoutHidden(tree: Tree, read: Tree | undefined): Tree {
  if (Array.isArray(tree) && Array.isArray(read))
    return tree.map((each, at) => withoutHidden(each, read[at]));
  if (!(tree instanceof Map && read instanceof Map)) return tree;
  const shown = [...tree].filter(([name]) => read.has(name));
  return new Map(shown.map(([name, value]) => [name, withoutHidden(value, read.get(name))]));
}

/** Returns whether `stored` has a field that `read` lacks, at any depth. */
export function hasHidden(stored: Tree | undefined, read: Tree | undefined): boolean {
  return stored !== undefined && !isEqual(withoutHidden(stored, read), stored);
}

/** Returns the field that identifies an object, with its value: `id`, or else the first if it is a string or an id. */
export function idOf(tree: Tree): string | undefined {
  if (!(tree instanceof Map)) return undefined;
  const [first = ''] = tree.keys();
  const name = tree.has('id') ? 'id' : first;
  const value = tree.get(name);
  const isId = typeof value === 'string' && (value.startsWith('"') || /(^id|Id|_id)$/.test(name));
  return isId ? `${JSON.stringify(name)}:${value}` : undefined;
}

/** Returns the positions of the elements that have each key. */
export function positionsBy(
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
