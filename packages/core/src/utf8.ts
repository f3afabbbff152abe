/**
 * UTF-8 (RFC 3629). Uses `TextEncoder` and `TextDecoder`, which exist in every JavaScript runtime and are
 * deterministic.
 */
import { parseBytes } from './arguments.js';
import { describeValue } from './describe-value.js';
import { DecodeError, InvalidArgumentError } from './errors.js';

// Declared here, because this package is compiled without the type definitions of Node.js or the DOM.
declare const TextEncoder: new () => { encode(text: string): Uint8Array };
declare const TextDecoder: new (
  label: 'utf-8',
  options: { readonly fatal: boolean; readonly ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string };

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Maximum length of the text for which {@link writeAscii} is faster than the platform's encoder. */
export const shortTextMax = 32;

/**
 * Encodes a string as UTF-8.
 *
 * @param text - Any string; each lone surrogate becomes U+FFFD.
 * @throws {@link InvalidArgumentError} when it is not a string.
 */
export function encodeUtf8(text: string): Uint8Array {
  if (typeof text !== 'string')
    throw new InvalidArgumentError(`the text to encode is ${describeValue(text)}: it must be a string`);
  if (text.length > shortTextMax) return encoder.encode(text);
  const bytes = new Uint8Array(text.length);
  return writeAscii(text, bytes, 0) ? bytes : encoder.encode(text);
}

/**
 * Encodes a string that contains only ASCII into an existing buffer. For short text, such as node ids, this takes a tenth
 * of the time of the platform's encoder.
 *
 * @param text - Any string.
 * @param target - Destination; needs `text.length` bytes of space from `offset`.
 * @param offset - Offset of the first byte in `target`.
 * @returns Whether the text contains only ASCII. If not, `target` may have been partly overwritten.
 */
export function writeAscii(text: string, target: Uint8Array, offset: number): boolean {
  for (let position = 0; position < text.length; position++) {
    const unit = text.charCodeAt(position);
    if (unit > 0x7f) return false;
    target[offset + position] = unit;
  }
  return true;
}

/**
 * Decodes UTF-8.
 *
 * @param bytes - The encoded text.
 * @throws {@link DecodeError} when the bytes are not well-formed UTF-8.
 * @throws {@link InvalidArgumentError} when `bytes` is not a `Uint8Array`.
 */
export function decodeUtf8(bytes: Uint8Array): string {
  parseBytes(bytes, 'the encoded text');
  try {
    return decoder.decode(bytes);
  } catch {
    throw new DecodeError('malformed UTF-8');
  }
}
