/** Hashes the input of a call, so that an idempotency key can tell a repetition from another request. */
import { createHash } from 'node:crypto';
import { isDate } from 'node:util/types';

/** Returns 128 bits of a hash of plain data, whatever the order of its keys. The hashes are stored, so never change it. */
export function hashInput(input: unknown): string {
  return createHash('sha256').update(textOf(input)).digest().toString('base64url', 0, 16);
}

/** Returns a text that differs for all data that differ in more than the order of keys. */
function textOf(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value !== 'object' || value === null) return String(value);
  if (isDate(value)) return `Date(${value.getTime()})`;
  if (value instanceof Uint8Array) return `Bytes(${Buffer.from(value).toString('base64')})`;
  if (Array.isArray(value)) return `[${value.map(textOf).join()}]`;
  if (value instanceof Set) return `Set(${Array.from(value, textOf).sort().join()})`;
  const [type, entries] = value instanceof Map ? ['Map', [...value]] : ['Object', Object.entries(value)];
  return `${type}(${entries.map(textOf).sort().join()})`;
}
