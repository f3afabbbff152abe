/** Writes through a schema, without a store. */
import { parseFormat } from '../src/keys/formats.js';

type Format = Parameters<typeof parseFormat>[0];

/** Returns the text that `update` stores for a stored text, or rejects as `update` does. */
export async function updatedText<Old>(
  schema: Format,
  stored: string,
  change: (old: Old) => unknown,
): Promise<string> {
  const format = parseFormat(schema);
  const bytes = Buffer.from(stored);
  const edit = await format.edit?.(bytes, await format.decode(bytes));
  if (edit === undefined) throw new Error('the format is not JSON');
  const result = await edit.encode(change(edit.old as Old));
  await format.decode(result);
  return Buffer.from(result).toString();
}

/** Like {@link updatedText}, for values. */
export async function updated<Old>(
  schema: Format,
  stored: unknown,
  change: (old: Old) => unknown,
): Promise<unknown> {
  return JSON.parse(await updatedText(schema, JSON.stringify(stored), change));
}

/** Returns the value that `put` stores. */
export async function written(schema: Format, value: unknown): Promise<unknown> {
  const format = parseFormat(schema);
  const input = format.encode(value);
  const bytes = (await format.complete?.(input, await format.decode(input))) ?? input;
  return JSON.parse(Buffer.from(bytes).toString());
}

/** Returns a copy of a JSON value without the fields that have this name, at any depth. */
export function without<Value>(name: string, value: Value): Value {
  return JSON.parse(JSON.stringify(value, (key, part) => (key === name ? undefined : part)));
}
