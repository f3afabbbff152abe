/**
 * Decodes keys in URLs, and encodes values in JSON. Keys and values are bytes, not text: percent-decoding (RFC 3986 §2.1) yields
 * bytes, so `%FF` is a valid key, and JSON documents contain base64 in addition to text.
 */
import { isUtf8 } from 'node:buffer';
import { InvalidArgumentError } from '@synod/core';

/**
 * Decodes a key from the raw path of a request.
 *
 * @param segment - The part of the path that is the key, exactly as in the request line.
 * @throws InvalidArgumentError for an empty key or a `%` without two hexadecimal digits.
 */
export function decodeKey(segment: string): Uint8Array {
  const key = percentDecode(segment, 'key');
  if (key.length > 0) return key;
  throw new InvalidArgumentError('the key is empty: add it to the path after /v1/kv/, as in /v1/kv/colour');
}

/**
 * Percent-decodes text to bytes.
 *
 * @param text - ASCII text with `%XX` for bytes.
 * @param subject - Name of the value, for error messages.
 * @throws InvalidArgumentError for a `%` without two hexadecimal digits.
 */
export function percentDecode(text: string, subject: string): Uint8Array {
  const decodeByte = (_: string, digits: string, position: number): string => {
    if (/^[0-9A-Fa-f]{2}$/.test(digits)) return String.fromCharCode(Number.parseInt(digits, 16));
    throw new InvalidArgumentError(
      `the ${subject} has "%${digits}" at position ${position}: write a byte as % and two hexadecimal digits, and % itself as %25`,
    );
  };
  // With latin1, each character is one byte.
  const decoded = Buffer.from(text)
    .toString('latin1')
    .replace(/%(.{0,2})/gs, decodeByte);
  return new Uint8Array(Buffer.from(decoded, 'latin1'));
}

/** Decodes UTF-8. Returns `undefined` when the bytes are not well-formed. */
export function textOf(bytes: Uint8Array): string | undefined {
  return isUtf8(bytes) ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString() : undefined;
}

/** Encodes bytes as base64. */
export function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64');
}

/**
 * Decodes base64, with or without padding.
 *
 * @param subject - Name of the value, for error messages.
 * @throws InvalidArgumentError when the text is not valid base64.
 */
export function bytesOfBase64(text: string, subject: string): Uint8Array {
  if (!/^[A-Za-z0-9+/_-]*={0,2}$/.test(text) || text.replace(/=+$/, '').length % 4 === 1)
    throw new InvalidArgumentError(`${subject} is not base64`);
  return Buffer.from(text, 'base64');
}
