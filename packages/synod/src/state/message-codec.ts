/**
 * Encodes plain data for messages between nodes, which are never stored. Data with many short strings is sent as JSON,
 * and all other data as MessagePack. V8 writes and parses such strings faster than msgpackr does, and a parsed string
 * has its own memory, so it need not be copied before it becomes a part of the state.
 */
import { DecodeError, decodeUtf8 } from '@synod/core';
import { describeThrown, gapBytesOf } from '@synod/core/toolkit';
import { decode, encode, slicedLengthMin } from './codec.js';

/** JSON repeats keys and escapes characters, so a large message could exceed a limit that its MessagePack meets. */
const jsonBytesMax = 1024 * 1024;
/** The first byte of an array in JSON. In MessagePack, it is a number. */
const openingBracket = 0x5b;
/**
 * JSON writes half of a surrogate pair as an escape that starts with this text. Such a message is sent as MessagePack,
 * which replaces the half, so that a string decodes to the same value in every message.
 */
const loneSurrogate = '\\ud';

/** What JSON saves for a short string, in units of what it loses for any other value. */
const textGain = 4;
/** JSON loses one more unit for each such number of characters, because it looks for those that need an escape. */
const charactersPerUnit = 32;
/** A smaller gain does not pay for the calls of native code. */
const gainMin = 32;
const notJson = Number.NEGATIVE_INFINITY;

/** Encodes a list of plain data. */
export function encodeMessage(fields: readonly unknown[]): Uint8Array {
  if (gainOfJson(fields) < gainMin) return encode(fields);
  const json = JSON.stringify(fields);
  const bytes = Buffer.from(json);
  return bytes.length > jsonBytesMax || json.includes(loneSurrogate) ? encode(fields) : bytes;
}

/** Decodes the result of {@link encodeMessage}. Throws a DecodeError if the bytes are damaged. */
export function decodeMessage(bytes: Uint8Array): unknown {
  if (bytes[0] !== openingBracket) return decode(bytes);
  try {
    return JSON.parse(decodeUtf8(bytes));
  } catch (cause) {
    throw new DecodeError(describeThrown(cause));
  }
}

/**
 * Estimates the time that JSON saves. Returns `notJson` if JSON cannot represent the value, or if it contains an object
 * such as `{ 1000: 0 }`, which would take too much memory after `JSON.parse`.
 */
function gainOfJson(value: unknown): number {
  if (typeof value === 'string')
    return (value.length < slicedLengthMin ? 0 : textGain) - value.length / charactersPerUnit;
  if (typeof value === 'number') return Number.isFinite(value) ? -1 : notJson;
  if (value === null || typeof value === 'boolean') return 0;
  if (typeof value !== 'object' || 'toJSON' in value) return notJson;
  let gain = 0;
  if (Array.isArray(value)) {
    for (let at = 0; at < value.length && gain !== notJson; at++) gain += gainOfJson(value[at]);
    return gain;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) return notJson;
  const names = Object.keys(value);
  if (gapBytesOf(names) > 0) return notJson;
  for (const name of names)
    gain += gainOfJson((value as Readonly<Record<string, unknown>>)[name]) - name.length / charactersPerUnit;
  return gain;
}
