/** Writes through a schema, without a store. */
import { type KeysOptions, parseFormat } from '../src/keys/formats.js';

/** The second argument of `client.keys`. */
export type Format = Parameters<typeof parseFormat>[0];

/** Returns the text that `update` stores for a stored text, or rejects as `update` does. */
export async function updatedText<Old>(
  schema: Format,
  stored: string | undefined,
  change: (old: Old) => unknown,
  options?: KeysOptions,
): Promise<string> {
  const format = parseFormat(schema, options);
  const before = stored === undefined ? undefined : Buffer.from(stored);
  const edit = format.edit?.(before, before && (await format.decode(before)));
  if (edit === undefined) throw new Error('the format is not JSON');
  const changed = change(edit.old as Old);
  const { bytes, check } = edit.encode(changed);
  const decoded = await format.decode(bytes, changed);
  check?.(decoded);
  return Buffer.from(bytes).toString();
}

/** Like {@link updatedText}, for values. */
export async function updated<Old>(
  schema: Format,
  stored: unknown,
  change: (old: Old) => unknown,
  options?: KeysOptions,
): Promise<unknown> {
  return JSON.parse(await updatedText(schema, JSON.stringify(stored), change, options));
}

/** Returns the value that `put` stores, or rejects as `put` does. */
export async function written(schema: Format, value: unknown, options?: KeysOptions): Promise<unknown> {
  const format = parseFormat(schema, options);
  const bytes = format.encode(value);
  const decoded = await format.decode(bytes, value);
  format.check?.(bytes, decoded);
  return JSON.parse(Buffer.from(bytes).toString());
}

/** Returns what `get` returns for a stored value. */
export async function read(schema: Format, stored: unknown): Promise<unknown> {
  return await parseFormat(schema).decode(Buffer.from(JSON.stringify(stored)));
}

/** Returns a copy of a JSON value without the fields that have this name, at any depth. */
export function without<Value>(name: string, value: Value): Value {
  return JSON.parse(JSON.stringify(value, (key, part) => (key === name ? undefined : part)));
}
