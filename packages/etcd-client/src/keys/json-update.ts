/**
 * The rule of `update` for JSON values. Its function gets the schema's output, with the stored fields that the schema
 * omits from nested objects, so that copies carry them. Each top-level field that the function changes is stored as
 * returned, and the others stay as stored. Any other value than an object counts as one field without a name.
 */
import { mutableCopy } from './frozen-copy.js';
import { describeAsJson, isPlainObject, toJsonText } from './json-data.js';
import {
  contains,
  type Fields,
  isEqual,
  isFields,
  parseExactly,
  partOf,
  type Tree,
  withFields,
} from './json-tree.js';
import { normalForm } from './normal-form.js';
import { demandReadBack, demandSeen, type Reading, type Update } from './update-checks.js';

/** Returns the schema's output for a JSON text, or `undefined` if the schema refuses the text. */
export type Validate = (text: string) => Promise<{ readonly value: unknown } | undefined>;

/** An update of a stored value. */
export interface JsonUpdate {
  /** What the update's function gets. It may change this in place. */
  readonly old: unknown;
  /**
   * Returns the text to store for the function's result. That text can be invalid for the schema.
   *
   * @throws InvalidArgumentError when the result is not JSON data, or changes a field that is not read as it is stored.
   */
  textFor(result: unknown): Promise<string>;
}

/**
 * Prepares an update of a stored text.
 *
 * @param decoded - What `get` returns for that text.
 * @param validate - The schema, if there is one.
 */
export async function beginUpdate(
  source: string,
  decoded: unknown,
  validate?: Validate,
): Promise<JsonUpdate> {
  const outputText = describeAsJson(decoded);
  // The function may change a copy in place, but not a default or a fallback, which the schema uses for other keys too.
  const plan = () => planUpdate(source, mutableCopy(decoded), outputText, validate);
  if (source !== outputText) return await plan();
  // In the usual case the function sees exactly what is stored, and its result is read exactly as it is returned.
  return {
    old: decoded,
    async textFor(result) {
      const text = toJsonText(result);
      if (validate === undefined || describeAsJson((await validate(text))?.value) === text) return text;
      return await (await plan()).textFor(result);
    },
  };
}

async function planUpdate(
  source: string,
  decoded: unknown,
  outputText: string,
  validate: Validate = async (text) => ({ value: JSON.parse(text) }),
): Promise<JsonUpdate> {
  const [storedTree, outputTree]: [Tree, Tree] = [parseExactly(source), JSON.parse(outputText)];
  const isObject = isFields(storedTree) && isFields(outputTree);
  const fieldsOf = <Value>(value: Value) => (isObject ? Object(value) : { '': value });
  const textOf = (fields: Tree) => JSON.stringify(isObject ? fields : partOf(fields, ''));
  const read = async (fields: Tree): Promise<Reading | undefined> => {
    const valid = await validate(textOf(fields));
    return (
      valid && { values: fieldsOf(valid.value), fields: fieldsOf(JSON.parse(describeAsJson(valid.value))) }
    );
  };
  const [stored, output]: [Fields, Fields] = [fieldsOf(storedTree), fieldsOf(outputTree)];
  const { old, given } = await withUnknownFields(fieldsOf(decoded), fieldsOf(JSON.parse(source)), {
    stored,
    output,
    read,
  });
  return {
    old: isObject ? old : old[''],
    async textFor(value) {
      const text = toJsonText(value);
      const tree = parseExactly(text);
      if (isObject && !isFields(tree)) return text;
      const result: Fields = fieldsOf(tree);
      const names = Object.keys({ ...given, ...result });
      const changed = names.filter((name) => !isEqual(partOf(given, name), partOf(result, name)));
      return textOf(await merge({ stored, output, given, result, returned: fieldsOf(value), changed, read }));
    },
  };
}

/**
 * Returns what the function gets, as values and as JSON. A top-level field gets its unknown fields only if it then has
 * all that is stored, in the same places. That is not so if the schema has converted, sorted or filtered a part of it.
 */
async function withUnknownFields(
  decoded: Record<string, unknown>,
  parsed: Record<string, unknown>,
  { stored, output, read }: Pick<Update, 'stored' | 'output' | 'read'>,
): Promise<{ old: Record<string, unknown>; given: Fields }> {
  if (!isPlainObject(decoded)) return { old: decoded, given: output };
  const partial = Object.keys(output).filter((name) => !contains(output[name], partOf(stored, name)));
  const values = Object.fromEntries(partial.map((name) => [name, withOmitted(decoded[name], parsed[name])]));
  const filled: Tree = JSON.parse(describeAsJson(values));
  let names = partial.filter((name) => contains(partOf(filled, name), stored[name]));
  // What looks like a default beside an unknown field can also come from sorting objects that have different fields.
  if (names.some((name) => !contains(stored[name], output[name]))) {
    const again = await read(withFields(stored, names, filled));
    names = names.filter(
      (name) => contains(stored[name], output[name]) || isEqual(partOf(again?.fields, name), output[name]),
    );
  }
  if (names.length === 0) return { old: decoded, given: output };
  const old = { ...decoded, ...Object.fromEntries(names.map((name) => [name, values[name]])) };
  return { old, given: withFields(output, names, filled) };
}

/** Returns a schema's output with the fields that it has omitted from `stored`, at any depth. */
function withOmitted(output: unknown, stored: unknown): unknown {
  if (Array.isArray(output) && Array.isArray(stored))
    return output.map((each, at) => withOmitted(each, stored[at]));
  if (!isPlainObject(output) || !isPlainObject(stored)) return output;
  const all = { ...output, ...stored, ...output };
  for (const name of Object.keys(output))
    if (typeof output[name] === 'object' && Object.hasOwn(stored, name))
      all[name] = withOmitted(output[name], stored[name]);
  return all;
}

/** Returns the fields to store. */
async function merge(update: Update): Promise<Tree> {
  const { stored, result, changed, read } = update;
  demandSeen(update);
  const { merged, back } = await withNeededDefaults(withFields(stored, changed, result), update);
  await demandReadBack(update, merged, back);
  if (back === undefined) return merged;
  const isChanged = new Set<string | number>(changed);
  const readFields = async (fields: Tree) => (await read(fields))?.fields;
  return await normalForm(merged, back.fields, readFields, (name) => isChanged.has(name));
}

/**
 * Also stores the fields that the function has passed on but that only the schema supplied, if the result is otherwise
 * not read as it was returned. So a generated id stays the one that the function has seen.
 */
async function withNeededDefaults(
  merged: Fields,
  { stored, given, result, changed, read }: Update,
): Promise<{ merged: Fields; back: Reading | undefined }> {
  const back = await read(merged);
  const isChanged = new Set(changed);
  const supplied = Object.keys(result).filter((name) => {
    const own = partOf(stored, name);
    const shown = partOf(given, name);
    return !isChanged.has(name) && !contains(own, shown) && contains(shown, own);
  });
  const misreadIn = (reading: Reading | undefined) =>
    new Set(
      Object.keys(result).filter((name) => !reading || !contains(result[name], partOf(reading.fields, name))),
    );
  const misread = supplied.length === 0 ? new Set() : misreadIn(back);
  if (misread.size === 0) return { merged, back };
  const completed = withFields(merged, supplied, result);
  const again = await read(completed);
  const remaining = misreadIn(again);
  const isBetter = remaining.size < misread.size && remaining.isSubsetOf(misread);
  return isBetter ? { merged: completed, back: again } : { merged, back };
}
