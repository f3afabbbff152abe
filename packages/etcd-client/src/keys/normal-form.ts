/**
 * What a write with a schema stores. Its input alone is not enough: each read would generate another default id or
 * time. So the input gets the defaults and normalized values of the schema's output, if it is then read as that output.
 */
import { notJson } from './json-data.js';
import {
  addField,
  contains,
  covers,
  isEqual,
  isFields,
  isRounded,
  isScalar,
  mapParts,
  numbersOf,
  parseExactly,
  partOf,
  partsOf,
  pathTo,
  restrictedTo,
  type Tree,
} from './json-tree.js';

/** Returns the schema's output for a value, or `undefined` if the schema refuses the value. */
export type Read = (value: Tree) => Promise<Tree | undefined>;

/** A value in place of a field, which shows whether the schema reads that field. */
export const foreignValue: Tree = [{}];
/** The most fields that one write tests with {@link foreignValue}. Each test validates the whole value. */
export const testsMax = 32;

/**
 * Returns a value that the schema reads as `output`, and that has every field and element of `input`.
 *
 * @param output - The schema's output for `input`.
 * @param mayChange - Says which top-level fields may get normalized values. The others only get their defaults.
 */
export async function normalForm(
  input: Tree,
  output: Tree,
  read: Read,
  mayChange = (_name: string | number) => true,
): Promise<Tree> {
  if (contains(input, output)) return input;
  let refused: Tree | undefined;
  for await (const candidate of candidatesFor(input, output, read, mayChange)) {
    if (isEqual(candidate, input)) break;
    if (!isEqual(candidate, refused) && isEqual(await read(candidate), output)) return candidate;
    refused = candidate;
  }
  return input;
}

/** Yields forms that take less and less from `output`, because the schema may convert a part of it again. */
async function* candidatesFor(
  input: Tree,
  output: Tree,
  read: Read,
  mayChange: (name: string | number) => boolean,
): AsyncGenerator<Tree> {
  const defaults = await namesOfDefaults(input, output, read);
  for (const textsOnly of [false, true]) {
    const normalized = isFields(input)
      ? mapParts(input, (part, name) =>
          mayChange(name) ? withScalars(part, partOf(output, name), textsOnly) : part,
        )
      : withScalars(input, output, textsOnly);
    // Another number may have another unit or fewer digits, and reading it back proves nothing: a schema that converts
    // seconds to milliseconds and caps them reads its cap as its cap. So only a number that it derives may be replaced.
    const tested = textsOnly ? normalized : withoutOtherNumbers(normalized, input);
    if (isEqual(tested, normalized) || isEqual(await read(withAdded(tested, output, defaults)), output))
      yield withAdded(normalized, output, defaults);
  }
  yield withAdded(input, output, defaults);
  const stable = new Set<string>();
  for (const name of [...defaults].slice(0, testsMax))
    if (hasSameValues(name, await read(withAdded(input, output, new Set([name]))), output)) stable.add(name);
  yield withAdded(input, output, stable);
}

/** Returns `normalized` with {@link foreignValue} for the numbers of each path at which `input` has other numbers. */
function withoutOtherNumbers(normalized: Tree, input: Tree): Tree {
  if (
    contains(normalized, input, (one, other) => one === other || spelledNumber(one) === spelledNumber(other))
  )
    return normalized;
  const given = numbersOf(input, spelledNumber);
  const kept = numbersOf(normalized, spelledNumber);
  const changed = new Set<string>();
  for (const [path, numbers] of given)
    if (numbers.symmetricDifference(kept.get(path) ?? new Set()).size > 0) changed.add(path);
  const visit = (tree: Tree, path: string): Tree =>
    typeof tree === 'number' && changed.has(path)
      ? foreignValue
      : mapParts(tree, (part, key) => visit(part, pathTo(path, key)));
  return visit(normalized, '');
}

/** Returns the number that a scalar or its text spells. A number with too many digits is `NaN`, which equals no output. */
function spelledNumber(scalar: Tree): number | undefined {
  if (typeof scalar === 'number') return scalar;
  const text = typeof scalar === 'string' ? scalar : JSON.stringify(scalar);
  if (!/^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i.test(text)) return undefined;
  return isRounded(parseExactly(text)) ? Number.NaN : Number(text);
}

/** Returns the names of the fields that the schema has added and also reads. It derives the other added fields. */
async function namesOfDefaults(input: Tree, output: Tree, read: Read): Promise<Set<string>> {
  const added = new Set<string>();
  addNames(input, output, added);
  if (added.size === 0) return added;
  // A field that comes from an omitted field has been renamed.
  const known = covers(output, input) ? undefined : await read(restrictedTo(input, output));
  if (known !== undefined) {
    const renamed = new Set<string>();
    addNames(known, output, renamed);
    for (const name of renamed) added.delete(name);
  }
  // A part of the value is not enough for this test: any row or field can decide whether the schema reads another.
  for (const name of [...added].slice(0, testsMax)) {
    const tested = withAdded(input, output, new Set([name]), foreignValue);
    if (hasSameValues(name, await read(tested), output)) added.delete(name);
  }
  return added;
}

/** Collects the names of the fields that `output` has and `input` lacks, at any depth. */
function addNames(input: Tree, output: Tree | undefined, names: Set<string>): void {
  if (!isAligned(input, output)) return;
  for (const [key, part] of partsOf(output)) {
    const given = partOf(input, key);
    if (given !== undefined) addNames(given, part, names);
    else if (!names.has(String(key)) && !JSON.stringify(part).includes(JSON.stringify(notJson)))
      names.add(String(key));
  }
}

/** Adds the fields of `output` that have one of these names and that `input` lacks, at any depth. */
function withAdded(input: Tree, output: Tree | undefined, names: ReadonlySet<string>, value?: Tree): Tree {
  if (names.size === 0 || !isAligned(input, output)) return input;
  const copy = mapParts(input, (part, key) => withAdded(part, partOf(output, key), names, value));
  if (!isFields(copy) || !isFields(output)) return copy;
  for (const name of Object.keys(output))
    if (names.has(name) && !Object.hasOwn(copy, name)) addField(copy, name, value ?? output[name] ?? null);
  return copy;
}

/** Replaces scalars of `input` by those that `output` has in their places. */
function withScalars(input: Tree, output: Tree | undefined, textsOnly: boolean): Tree {
  if (contains(output, input)) return input;
  if (isScalar(input)) {
    if (!isScalar(output) || output === notJson) return input;
    return textsOnly && (typeof input !== 'string' || typeof output !== 'string') ? input : output;
  }
  if (!isAligned(input, output)) return input;
  // The schema may have sorted the elements. If two differ and one has omitted fields, these could end up in the other.
  if (Array.isArray(input) && !covers(output, input)) {
    const differing = input
      .map((element, at) => [element, partOf(output, at)] as const)
      .filter(([element, read]) => !contains(read, restrictedTo(element, read)));
    if (differing.length > 1 && differing.some(([element, read]) => !covers(read, element))) return input;
  }
  return mapParts(input, (part, key) => withScalars(part, partOf(output, key), textsOnly));
}

/** Returns whether two trees are both objects, or arrays of one length. */
function isAligned(one: Tree, other: Tree | undefined): boolean {
  if (!Array.isArray(one)) return isFields(one) && isFields(other);
  return Array.isArray(other) && one.length === other.length;
}

/** Returns whether two trees have the same values in all fields with this name. */
function hasSameValues(name: string, one: Tree | undefined, other: Tree): boolean {
  const collect = (tree: Tree | undefined, values: Tree[]) => {
    for (const [key, part] of partsOf(tree))
      if (key === name) values.push(part);
      else collect(part, values);
    return values;
  };
  return one !== undefined && isEqual(collect(one, []), collect(other, []));
}
