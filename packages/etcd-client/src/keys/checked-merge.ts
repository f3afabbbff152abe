/** Checks the result of a merge by letting the schema read it. */

import { InvalidArgumentError } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';
import { sourcesOf } from './array-sources.js';
import { type Identities, mergeJson } from './json-merge.js';
import { type Fields, isEqual, parse, type Tree, textOf, withFieldsOf, withoutHidden } from './json-tree.js';

/** Returns the schema's output for a text as JSON, or `undefined` if the schema refuses the text. */
type Read = (text: string) => Promise<string | undefined>;

/**
 * Like {@link mergeJson}, but checks that the schema reads the result as the update meant it.
 *
 * @throws InvalidArgumentError when the update has changed a field that exists only in the schema's output.
 */
export async function mergeChecked(
  stored: string,
  before: string,
  after: string,
  read: Read,
  identities: Identities = [],
): Promise<string> {
  const text = await chooseText(stored, before, after, read, identities);
  const output = await read(text);
  if (output === undefined || output === after) return text;
  const written = parse(text);
  const ignored = [...ignoredFields(written, parse(stored), parse(before), parse(output))];
  if (ignored.length === 0) return text;
  // A field may only have been set to its default, in the input's form. Then the schema notices another value there.
  for (const [object, name] of ignored) object.set(name, [['null']]);
  if ((await read(textOf(written))) !== output) return text;
  throw new InvalidArgumentError(
    `update has changed the field ${describeValue(ignored[0]?.[1])}, which the schema returns but does not read: change the field from which the schema derives it`,
  );
}

/**
 * Returns the merged text, unless the schema would misread it. That can happen if the schema converts an older form of
 * the value, or makes up a default. More of `after` is then stored.
 */
async function chooseText(
  stored: string,
  before: string,
  after: string,
  read: Read,
  identities: Identities,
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
    const staying = identities.map((number, at) =>
      number === undefined || from[number] === to[at] ? number : -1,
    );
    const hasMoves = staying.some((number, at) => number !== identities[at]);
    return hasMoves ? chooseText(stored, before, after, read, staying) : after;
  };
  if (output === undefined) return fallBack();
  // A default such as a random id differs at each reading. Then only the fields that `after` has can be compared.
  const isRepeatable = await readsAs(after, wanted);
  const compared = (text: string) => (isRepeatable ? parse(text) : withoutHidden(parse(text), parse(after)));
  return isEqual(compared(output), compared(wanted)) ? completed : fallBack();
}

/** Yields the fields of `written` that were not stored, and that the schema still reads as before their change. */
function* ignoredFields(
  written: Tree,
  stored: Tree | undefined,
  before: Tree | undefined,
  output: Tree | undefined,
): Generator<[Fields, string]> {
  if (Array.isArray(written) && Array.isArray(before) && Array.isArray(output)) {
    const sources = Array.isArray(stored) ? sourcesOf(stored, before) : [];
    for (const [at, element] of written.entries())
      yield* ignoredFields(element, sources[at], before[at], output[at]);
  }
  if (!(written instanceof Map && stored instanceof Map && before instanceof Map && output instanceof Map))
    return;
  for (const [name, value] of written) {
    const read = before.get(name);
    if (read === undefined || isEqual(read, value)) continue;
    if (!stored.has(name) && isEqual(output.get(name), read)) yield [written, name];
    else yield* ignoredFields(value, stored.get(name), read, output.get(name));
  }
}

/** Returns the path of each object of a tree, in the order of the text. The elements of an array share a path. */
function pathsOf(tree: Tree, path = ''): string[] {
  if (typeof tree === 'string') return [];
  if (Array.isArray(tree)) return tree.flatMap((element) => pathsOf(element, `${path}[]`));
  return [path, ...[...tree].flatMap(([name, value]) => pathsOf(value, path + JSON.stringify(name)))];
}
