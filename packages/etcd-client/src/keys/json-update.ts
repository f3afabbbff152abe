/**
 * The rule of `update` for JSON values. Its function gets the schema's output, but its result is stored as the schema's
 * input. So it may change a top-level field only if the schema converts neither the stored value nor the new one. The
 * other fields stay as stored. Any other value than an object counts as one field without a name.
 */
import { InvalidArgumentError } from '@synod/core';
import { compactCopy, describeValue } from '@synod/core/toolkit';
import { mutableCopy } from './frozen-copy.js';
import { describeAsJson, isPlainObject, toJsonText } from './json-data.js';
import { agrees, contains, fieldOf, isEqual, isFields, parseExactly } from './json-tree.js';

const withoutSchema = 'update the stored form through client.keys(prefix) without a schema';

/** An update of a stored value. */
export interface JsonUpdate {
  /** What the update's function gets. It may change this in place. */
  readonly old: unknown;
  /**
   * Combines the function's result with the stored value.
   *
   * @throws InvalidArgumentError when the result is not JSON data, or changes a field that is not read as it is stored.
   */
  merge(result: unknown): Merged;
}

/** The new value of an update. */
interface Merged {
  /** The text to store. */
  readonly text: string;
  /** The text of the function's result. */
  readonly returned: string;
  /** Takes the schema's output for `text`, and throws unless it has the changed fields as they were returned. */
  demandReadBack(output: unknown): void;
}

/** A value as it is stored, as the function got it, and as the function returned it: all as JSON. */
interface Versions<Form = unknown> {
  readonly stored: Form;
  readonly given: Form;
  readonly result: Form;
}

/**
 * Prepares an update.
 *
 * @param source - The stored text, or `undefined` if the key does not exist.
 * @param decoded - What `get` returns for that text.
 * @param remedyForLoss - The advice for a part of the result that JSON cannot represent.
 */
export function beginUpdate(
  source: string | undefined,
  decoded: unknown,
  remedyForLoss?: string,
): JsonUpdate {
  const stored = source ?? '{}';
  const outputText = source === undefined ? stored : describeAsJson(decoded);
  // In the usual case the function sees exactly what is stored, so there is nothing to merge.
  const seesAll = stored === outputText;
  // The function may change a copy in place, but not a default or a fallback, which the schema uses for other keys too.
  const old = seesAll
    ? decoded
    : withUnlisted(mutableCopy(decoded), JSON.parse(outputText), JSON.parse(stored));
  const given = seesAll ? stored : describeAsJson(old);
  return {
    old,
    merge(value) {
      const texts = { stored, given, result: toJsonText(value, remedyForLoss) };
      const text = seesAll ? texts.result : JSON.stringify(merge(treesOf(texts, parseExactly)));
      return {
        text,
        returned: texts.result,
        demandReadBack(output) {
          // A schema omits an unlisted field. One that it sets to `undefined` is converted, or read under another name.
          const read = describeAsJson(output, { keepsUndefined: true });
          // A schema gets rounded numbers, so this comparison rounds them too.
          if (read !== texts.result) demandReadBack(treesOf(texts, JSON.parse), JSON.parse(read));
        },
      };
    },
  };
}

/**
 * Returns a schema's output with the stored fields that it omits from nested objects, so that copies carry them. A
 * top-level field gets them only if the schema has done nothing else to it: otherwise they may be renamed or moved.
 */
function withUnlisted(output: unknown, outputTree: unknown, stored: unknown): unknown {
  const filled = (part: unknown, name?: string) =>
    contains(fieldOf(stored, name), fieldOf(outputTree, name))
      ? withMissing(part, fieldOf(stored, name))
      : part;
  if (!isFields(stored) || !isFields(outputTree)) return filled(output);
  if (!isPlainObject(output)) return output;
  return Object.fromEntries(Object.entries(output).map(([name, part]) => [name, filled(part, name)]));
}

/** Returns `output` with the fields that only `stored` has, at any depth. */
function withMissing(output: unknown, stored: unknown): unknown {
  if (Array.isArray(output) && Array.isArray(stored))
    return output.map((each, at) => withMissing(each, stored[at]));
  if (!isPlainObject(output) || !isFields(stored)) return output;
  const all = compactCopy({ ...output, ...stored });
  for (const name of Object.keys(output)) all[name] = withMissing(output[name], fieldOf(stored, name));
  return all;
}

function treesOf({ stored, given, result }: Versions<string>, parse: (text: string) => unknown): Versions {
  return { stored: parse(stored), given: parse(given), result: parse(result) };
}

/** Returns the tree to store. Refuses a change that would replace stored data which the function has not seen. */
function merge(versions: Versions): unknown {
  const { stored, given, result } = versions;
  if (isFields(stored) && isFields(given) && !isFields(result)) return result;
  let merged = stored;
  const fields: [string, unknown][] = [];
  for (const name of changedFields(versions)) {
    if (!contains(fieldOf(given, name), fieldOf(stored, name)))
      throw refusal(
        name,
        'is not read as it is stored, for example because the schema trims or converts it',
        `${withoutSchema}, or as 'text' if JSON.parse rounds a number in it`,
      );
    if (name === undefined) merged = result;
    else fields.push([name, fieldOf(result, name)]);
  }
  // A removed field becomes `undefined`, which `JSON.stringify` leaves out.
  return isFields(merged) ? { ...merged, ...Object.fromEntries(fields) } : merged;
}

function demandReadBack(versions: Versions, read: unknown): void {
  const { stored, given, result } = versions;
  const hasUnseen =
    isFields(stored) && Object.keys(stored).some((name) => fieldOf(given, name) === undefined);
  for (const name of changedFields(versions)) {
    const before = fieldOf(given, name);
    const after = fieldOf(read, name);
    if (!agrees(fieldOf(result, name), after))
      throw refusal(
        name,
        'would not be read as it was returned',
        `if the schema only trims a text or changes its case, do that in your function, and otherwise ${withoutSchema}`,
      );
    // The schema may read this field from a stored one with another name, which the update leaves as it is.
    if (hasUnseen && fieldOf(stored, name) === undefined && before !== undefined && isEqual(before, after))
      throw refusal(
        name,
        'is not stored, and its change would have no effect',
        `${withoutSchema}, or return it unchanged`,
      );
  }
}

/** Returns the names of the top-level fields that the function has changed. `undefined` stands for the whole value. */
function changedFields({ stored, given, result }: Versions): (string | undefined)[] {
  const names =
    isFields(stored) && isFields(given) && isFields(result)
      ? Object.keys({ ...given, ...result })
      : [undefined];
  return names.filter((name) => !isEqual(fieldOf(given, name), fieldOf(result, name)));
}

function refusal(name: string | undefined, reason: string, remedy: string): InvalidArgumentError {
  const place = name === undefined ? 'the value' : `the field ${describeValue(name)}`;
  return new InvalidArgumentError(`update has written nothing, because ${place} ${reason}: ${remedy}`);
}
