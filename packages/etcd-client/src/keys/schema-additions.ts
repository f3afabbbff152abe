/**
 * Finds what a schema adds to a written value. It is not stored, so a generated id or time would differ at each read.
 * No trial can tell a generated value from a constant: two calls of `Date.now` usually agree.
 */
import { isMap, isSet } from 'node:util/types';
import { describeValue } from '@synod/core/toolkit';

/** The first place where a schema's output has more than its input. */
interface Addition {
  readonly kind: keyof typeof advice;
  readonly path: readonly string[];
}

const advice = {
  field: (place: string) => `adds ${place}: if it is a default, pass that field`,
  null: (place: string) => `fills in the null of ${place}: pass a value there`,
  object: (place: string) => `turns ${place} into an object: if it accepts that object, pass it instead`,
  list: (place: string) => `changes the length of ${place}: pass a list whose length it keeps`,
};

/** Passing a value that equals the default would not help an update, which stores only what it changes. */
const adviceIfUnchanged = (place: string) =>
  `adds ${place}, which the stored value lacks and the update leaves unchanged: if it is a default, store it through client.keys(prefix) without a schema`;

/**
 * Returns why a write must be refused and what to do, or `undefined` if the schema has added nothing to the JSON text.
 *
 * @param isReturned - Whether `output` is what the function of an update has returned.
 */
export function describeAddition(text: string, output: unknown, isReturned = false): string | undefined {
  // The text is parsed again, because a schema may change its input in place.
  const addition = findAddition(JSON.parse(text), output);
  if (addition === undefined) return undefined;
  const { kind, path } = addition;
  const place = path.length === 0 ? 'the value' : `the field ${describeValue(path.join('.'))}`;
  const advise = isReturned && kind === 'field' ? adviceIfUnchanged : advice[kind];
  return `the schema ${advise(place)}. If the schema generates no ids or times, you can instead declare that with client.keys(prefix, schema, { isDeterministic: true })`;
}

function findAddition(input: unknown, output: unknown): Addition | undefined {
  if (input === output || output === undefined) return undefined;
  if (input === undefined) return { kind: 'field', path: [] };
  if (input === null) return { kind: 'null', path: [] };
  if (typeof input !== 'object') return hasFields(output) ? { kind: 'object', path: [] } : undefined;
  const parts = partsOf(output);
  if (typeof parts !== 'object' || parts === null) return undefined;
  if (Array.isArray(input) && Array.isArray(parts) && input.length !== parts.length)
    return { kind: 'list', path: [] };
  for (const name of Object.keys(parts)) {
    const given: unknown = Object.hasOwn(input, name) ? Reflect.get(input, name) : undefined;
    const inner = findAddition(given, Reflect.get(parts, name));
    if (inner !== undefined) return { kind: inner.kind, path: [name, ...inner.path] };
  }
  return undefined;
}

/** Returns whether an output is an object with fields, or a list of such objects. A date and bytes have none. */
function hasFields(output: unknown): boolean {
  if (ArrayBuffer.isView(output)) return false;
  const parts = partsOf(output);
  if (Array.isArray(parts)) return parts.some(hasFields);
  return typeof parts === 'object' && parts !== null && Object.keys(parts).length > 0;
}

/** Returns what shows the contents of an object as its fields or elements. */
function partsOf(output: unknown): unknown {
  if (typeof output !== 'object' || output === null) return output;
  if (Object.getPrototypeOf(output) === Object.prototype) return output;
  if (isMap(output)) return Object.fromEntries(output.entries().map(([key, part]) => [String(key), part]));
  if (isSet(output)) return [...output];
  return 'toJSON' in output && typeof output.toJSON === 'function' ? output.toJSON() : output;
}
