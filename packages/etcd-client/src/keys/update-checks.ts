/**
 * Refuses an update that changes a field which is not read as it is stored. The function of an update gets the schema's
 * output, but its result is stored as the schema's input. Where these differ, nothing says which of them it has meant.
 */
import { InvalidArgumentError } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';
import {
  contains,
  covers,
  type Fields,
  isEqual,
  isRounded,
  isScalar,
  mapParts,
  numbersOf,
  partOf,
  partsOf,
  restrictedTo,
  type Tree,
  withFields,
} from './json-tree.js';
import { foreignValue, testsMax } from './normal-form.js';

/** The top-level fields of a schema's output, as they are and as JSON. */
export interface Reading {
  readonly values: Record<string, unknown>;
  readonly fields: Fields;
}

/** The top-level fields of a value at each step of an update. */
export interface Update {
  readonly stored: Fields;
  /** The schema's output for `stored`. */
  readonly output: Fields;
  /** What the function got. */
  readonly given: Fields;
  /** What the function returned, as JSON. */
  readonly result: Fields;
  /** What the function returned, as it is. */
  readonly returned: Record<string, unknown>;
  /** The names of the fields in which `given` and `result` differ. */
  readonly changed: readonly string[];
  /** Returns the schema's output, or `undefined` if the schema refuses the value. */
  read(fields: Tree): Promise<Reading | undefined>;
}

/** Refuses a change that would replace stored data which the function has not seen. */
export function demandSeen({ stored, given, changed }: Update): void {
  for (const name of changed) {
    const own = partOf(stored, name);
    const shown = partOf(given, name);
    if (isScalar(own) ? !isRounded(own) : contains(shown, own)) continue;
    // The schema may show the field under another name.
    if (shown === undefined && Object.values(given).some((each) => contains(each, own))) continue;
    throw refusal(
      name,
      'holds data that the schema converts, sorts or filters, or a number that JSON.parse rounds',
    );
  }
}

/**
 * Refuses a change that the schema does not read as the function has returned it.
 *
 * @param merged - The fields to store.
 * @param back - The schema's output for them. If it refuses them, the caller reports that.
 */
export async function demandReadBack(
  update: Update,
  merged: Fields,
  back: Reading | undefined,
): Promise<void> {
  const { stored, output, given, result, returned, changed } = update;
  // A value of another type than the schema's output, such as a text for a date, can only be meant as input.
  const isInput = (name: string) =>
    back !== undefined &&
    returned[name] === result[name] &&
    typeof returned[name] !== typeof back.values[name];
  const written = changed.filter((name) => Object.hasOwn(result, name) && !isInput(name));
  const converted = written.filter(
    (name) =>
      kindOf(result[name]) === kindOf(partOf(output, name)) && !contains(partOf(stored, name), output[name]),
  );
  await demandStable(update, stored, converted, output);
  if (back === undefined) return;
  const differing = written.filter((name) => !contains(result[name], partOf(back.fields, name)));
  for (const name of differing)
    if (losesNumber(partOf(given, name), result[name], partOf(back.fields, name)))
      throw refusal(name, isConverted);
  const normalized = differing.filter((name) => hasOtherScalar(result[name], partOf(back.fields, name)));
  await demandStable(update, merged, normalized, back.fields);
  await demandEffect(update, merged, back.fields);
  await demandRemoval(update, merged, back.fields);
}

const isConverted = 'is converted by the schema, so the new value could be converted twice';

/** Refuses fields whose output the schema would convert again. Trimming a text, for example, is harmless. */
async function demandStable({ read }: Update, value: Fields, names: string[], output: Fields): Promise<void> {
  if (names.length === 0) return;
  const again = await read(withFields(value, names, output));
  const unstable = names.find((name) => !isEqual(partOf(again?.fields, name), output[name]));
  if (unstable !== undefined) throw refusal(unstable, isConverted);
}

/**
 * Returns whether a number that the function has added is not read back. Even a stable conversion is not harmless here:
 * a schema that converts seconds to milliseconds and caps them looks like one that only caps.
 */
function losesNumber(given: Tree | undefined, result: Tree | undefined, back: Tree | undefined): boolean {
  const before = numbersOf(given);
  const after = numbersOf(back);
  return numbersOf(result)
    .entries()
    .some(([path, numbers]) => {
      const added = numbers.difference(before.get(path) ?? new Set());
      return !added.isSubsetOf(after.get(path) ?? added);
    });
}

/** Returns whether a scalar is read as another value of its type. */
function hasOtherScalar(result: Tree | undefined, back: Tree | undefined): boolean {
  if (isScalar(result)) return result !== back && kindOf(result) === kindOf(back);
  return Iterator.from(partsOf(result)).some(([key, part]) => hasOtherScalar(part, partOf(back, key)));
}

/**
 * Refuses a change to a field that the schema derives from others. Such a change has no effect. But neither has a space
 * that the schema trims, so a foreign value in that place shows whether the schema reads it.
 */
async function demandEffect(update: Update, merged: Fields, back: Fields): Promise<void> {
  const { stored, given, changed, read } = update;
  const places = new Map<string, { holders: Set<Tree>; fields: Set<string> }>();
  for (const field of changed) {
    /** Notes the innermost fields without effect, by their names. Returns whether there is one. */
    const visit = (
      holder: Tree,
      key: string | number,
      old: Tree | undefined,
      now: Tree | undefined,
    ): boolean => {
      const part = partOf(holder, key);
      if (part === undefined || old === undefined || now === undefined || isEqual(part, old)) return false;
      let isNoted = false;
      for (const [inner] of partsOf(part))
        isNoted = visit(part, inner, partOf(old, inner), partOf(now, inner)) || isNoted;
      // A change to unknown fields has no effect either.
      const isReadBack = contains(part, now) && (holder !== merged || Object.hasOwn(stored, field));
      if (isNoted || typeof key === 'number' || isReadBack || !contains(old, now)) return isNoted;
      const place = places.get(key) ?? { holders: new Set(), fields: new Set() };
      places.set(key, { holders: place.holders.add(holder), fields: place.fields.add(field) });
      return true;
    };
    visit(merged, field, partOf(given, field), partOf(back, field));
  }
  for (const [at, [name, { holders, fields }]] of [...places].entries()) {
    const [field = name] = fields;
    if (at === testsMax) throw refusal(field, 'is one of many fields whose change the schema undoes');
    const withForeign = (tree: Tree): Tree =>
      mapParts(tree, (part, key) => (key === name && holders.has(tree) ? foreignValue : withForeign(part)));
    const tested = await read(withForeign(merged));
    if (fields.values().every((each) => isEqual(partOf(tested?.fields, each), back[each])))
      throw refusal(field, 'has a change that the schema does not read');
  }
}

/** Refuses the removal of a field that the schema reads from a stored field with another name. A default may return. */
async function demandRemoval(
  { given, result, changed, read }: Update,
  merged: Fields,
  back: Fields,
): Promise<void> {
  const restored = changed.filter((name) =>
    isRestored(partOf(given, name), partOf(result, name), partOf(back, name)),
  );
  if (restored.length === 0) return;
  const restoredFields = new Set<string | number>(restored);
  const isAtTop = restored.some((name) => !Object.hasOwn(result, name));
  const known = mapParts(merged, (part, name) => {
    if (restoredFields.has(name)) return restrictedTo(part, partOf(back, name));
    return isAtTop && partOf(result, name) === undefined ? undefined : part;
  });
  if (isEqual(known, merged)) return;
  const tested = await read(known);
  const renamed = restored.find((name) => !covers(partOf(tested?.fields, name), back[name]));
  if (renamed !== undefined) throw refusal(renamed, 'has a removal that the schema undoes');
}

/** Returns whether a field that the function has removed is read again, at any depth. */
function isRestored(given: Tree | undefined, result: Tree | undefined, back: Tree | undefined): boolean {
  if (given === undefined || back === undefined) return false;
  if (result === undefined) return true;
  return Iterator.from(partsOf(back)).some(([key, part]) =>
    isRestored(partOf(given, key), partOf(result, key), part),
  );
}

function kindOf(tree: Tree | undefined): string {
  if (tree === null) return 'null';
  return Array.isArray(tree) ? 'array' : typeof tree;
}

function refusal(name: string, reason: string): InvalidArgumentError {
  return new InvalidArgumentError(
    `update has written nothing, because ${name === '' ? 'the value' : `the field ${describeValue(name)}`} ${reason}: update the stored form through client.keys(prefix) without a schema, or through client.keys(prefix, 'text') to keep long numbers`,
  );
}
