/** The encoding of a fingerprint in a hard state. */
import { type ByteReader, DecodeError, type Fingerprint } from '@synod/core';

/**
 * Reads a fingerprint that was written as a string. An empty string stands for none.
 *
 * @param subject - What the fingerprint identifies, for the error.
 */
export function readFingerprint(reader: ByteReader, subject: string): Fingerprint | undefined {
  const text = reader.string();
  if (text === '') return undefined;
  if (/^[0-9a-f]{16}$/.test(text)) return text;
  throw new DecodeError(`the record contains bytes that are not the fingerprint of ${subject}`);
}
