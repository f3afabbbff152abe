/** Encodes the inputs and results of typed calls as JSON. No bytes stand for `undefined`. */
import { decodeUtf8, encodeUtf8 } from '@synod/core';
import { describeValue } from '@synod/core/toolkit';

/**
 * Encodes a value.
 *
 * @throws TypeError if the value would arrive as something else than its type says, as a `Date`, a `Map` or `NaN` would.
 */
export function encodeValue(value: unknown): Uint8Array {
  if (value === undefined) return new Uint8Array(0);
  // First, because it refuses cycles.
  const text = JSON.stringify(value);
  checkUnchanged(value, '');
  return encodeUtf8(text);
}

/**
 * Decodes a value.
 *
 * @throws DecodeError or SyntaxError if the bytes are not JSON.
 */
export function decodeValue(bytes: Uint8Array): unknown {
  return bytes.length === 0 ? undefined : JSON.parse(decodeUtf8(bytes));
}

/** Returns whether a value is an object literal of any realm, or has no prototype. */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function checkUnchanged(value: unknown, field: string): void {
  if (value === null || typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value))
    return;
  if (Array.isArray(value)) {
    for (const element of value) checkUnchanged(element, field);
  } else if (isPlainObject(value)) {
    // JSON omits a property that is undefined, so it is still undefined on arrival.
    for (const key of Object.keys(value)) if (value[key] !== undefined) checkUnchanged(value[key], key);
  } else {
    const place = field === '' ? '' : ` in ${describeValue(field)}`;
    throw new TypeError(`JSON cannot represent ${describeValue(value)}${place}: convert it first`);
  }
}
