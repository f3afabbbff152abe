/** Copies an input that is sent later. `structuredClone` would refuse the proxies of Vue and Svelte. */
import { InvalidArgumentError } from '@synod/core';
import { compactCopy } from '@synod/core/toolkit';

/** No server accepts a deeper value. */
const depthMax = 500;

/**
 * Returns a deep copy. Values that the transport cannot send are left as they are, so that it refuses them.
 *
 * @throws InvalidArgumentError when the value contains itself.
 */
export function copyInput(value: unknown, depth = 0): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (depth > depthMax)
    throw new InvalidArgumentError(`the input contains itself, or has more than ${depthMax} levels`);
  const copy = (member: unknown) => copyInput(member, depth + 1);
  if (Array.isArray(value)) return value.map(copy);
  if (value instanceof Map) return new Map(Array.from(value, ([key, member]) => [copy(key), copy(member)]));
  if (value instanceof Set) return new Set(Array.from(value, copy));
  if (value instanceof Date) return new Date(value.getTime());
  if (value instanceof Uint8Array) return new Uint8Array(value);
  if (value instanceof ArrayBuffer || ArrayBuffer.isView(value)) return structuredClone(value);
  const prototype = Object.getPrototypeOf(value);
  if (prototype !== null && Object.getPrototypeOf(prototype) !== null) return value;
  const record = compactCopy(value as Record<string, unknown>);
  for (const name of Object.keys(record)) record[name] = copy(record[name]);
  return record;
}
