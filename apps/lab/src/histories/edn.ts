/** Values in EDN (github.com/edn-format/edn), the notation in which Jepsen writes histories. */
import { DecodeError } from '@synod/core';
import { describeThrown, shorten } from '@synod/core/toolkit';
import type { RegisterValue } from '@synod/linearizability';
import { type EDNVal, parseEDNString, toEDNString } from 'edn-data';

/** Any value. A keyword is `{ key }`, a vector is an array, and a map is `{ map }` with a list of entries. */
export type EdnValue = EDNVal;

/**
 * Returns all values in a text. A comment has none.
 *
 * @throws DecodeError when the text is not EDN.
 */
export function parseEdn(text: string): readonly EdnValue[] {
  try {
    // The parser returns only the first value. The final keyword shows that no stray bracket has ended the vector early.
    const values = parseEDNString(`[${text}\n:end-of-text]`);
    if (Array.isArray(values) && keywordOf(values.at(-1)) === 'end-of-text') return values.slice(0, -1);
  } catch (error) {
    // The parser reports a stray bracket with a TypeError of its own code.
    if (!(error instanceof TypeError))
      throw new DecodeError(`"${shorten(text, 60)}" is not valid EDN (${describeThrown(error)})`);
  }
  throw new DecodeError(`"${shorten(text, 60)}" is not valid EDN, because its brackets do not match`);
}

/** Returns the name of a keyword without its colon, and `undefined` for any other value. */
export function keywordOf(value: EdnValue | undefined): string | undefined {
  return typeof value === 'object' && value !== null && 'key' in value ? value.key : undefined;
}

/**
 * Returns a single value in a form that the models can compare. A keyword becomes a string with its colon.
 *
 * @param subject - What the value is, for the error message.
 * @throws DecodeError when it is missing or no single value, or could be mistaken for another one.
 */
export function scalarOf(value: EdnValue | undefined, subject: string): RegisterValue {
  if (value === undefined) throw new DecodeError(`${subject} is missing`);
  if (typeof value === 'number' && Math.abs(value) > Number.MAX_SAFE_INTEGER)
    throw new DecodeError(`${subject} is too large to be compared exactly: write it as a string`);
  const keyword = keywordOf(value);
  const scalar = keyword === undefined ? value : `:${keyword}`;
  if (typeof scalar === 'string' && scalar.includes('\ufffd'))
    throw new DecodeError(`${subject} is not encoded in UTF-8: save the file as UTF-8`);
  if (scalar === null || (typeof scalar !== 'object' && typeof scalar !== 'bigint')) return scalar;
  const advice = Array.isArray(value) ? '. For pairs of key and value, give each key a file of its own' : '';
  throw new DecodeError(
    `${subject} is ${shorten(toEDNString(value), 40)}; it must be a number, a string in quotes, a keyword, a boolean or nil${advice}`,
  );
}
