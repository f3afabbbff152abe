/** Finds the stored element behind each element of an array that a schema has read. */

import { fieldsOf, idOf, positionsBy, type Tree } from './json-tree.js';

/** Returns the stored element for each element of `before`. A schema may have sorted or filtered the array. */
export function sourcesOf(stored: readonly Tree[], before: readonly Tree[]): readonly Tree[] {
  if (stored.length === before.length && before.every((element, at) => isReadAs(stored[at], element)))
    return stored;
  const byScalar = positionsBy(stored, (element) =>
    scalarsOf(element).map(({ path, value }) => path + value),
  );
  const byPath = positionsBy(stored, (element) => scalarsOf(element).map(({ path }) => path));
  // Each list is searched from its end, where a used position is cheap to remove.
  const all = [...stored.keys()].reverse();
  for (const positions of byScalar.values()) positions.reverse();
  const used = new Set<number | undefined>();
  const search = (positions: number[], element: Tree) => {
    while (used.has(positions.at(-1))) positions.pop();
    for (let next = positions.length - 1; next >= 0; next--) {
      const at = positions[next] ?? -1;
      if (!used.has(at) && isReadAs(stored[at], element)) return at;
    }
    return undefined;
  };
  const sources: Tree[] = [];
  for (const element of before) {
    // A stored element can lack a field to which the schema gives a default, so only common fields narrow the search.
    const fewest = scalarsOf(element)
      .filter(({ path }) => byPath.get(path)?.length === stored.length)
      .map(({ path, value }) => byScalar.get(path + value) ?? [])
      .reduce((one, other) => (other.length < one.length ? other : one), all);
    const at = search(fewest, element);
    const source = stored[at ?? -1];
    if (source === undefined) return convertedSourcesOf(stored, before);
    used.add(at);
    sources.push(source);
  }
  return sources;
}

/** Returns each scalar of a tree with its path, as `JSON.parse` reads it. */
function scalarsOf(tree: Tree, path = ''): { path: string; value: string }[] {
  if (typeof tree === 'string') return [{ path, value: `=${JSON.parse(tree)}` }];
  return [...tree.entries()].flatMap(([name, value]) => scalarsOf(value, `${path}/${JSON.stringify(name)}`));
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
