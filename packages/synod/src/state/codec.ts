/** Encodes plain data as MessagePack. */
import { DecodeError } from '@synod/core';
import { Packr } from 'msgpackr';

const packr = new Packr({
  moreTypes: true,
  useBigIntExtension: true,
  copyBuffers: true,
  // Otherwise an object with the keys "constructor" and "toJSON" cannot be encoded.
  useToJSON: false,
});

/**
 * Encodes a value.
 *
 * @param value - Plain data.
 */
export function encode(value: unknown): Uint8Array {
  return packr.pack(value);
}

/**
 * Decodes a value.
 *
 * @param bytes - Ends with the bytes from {@link encode}.
 * @param start - Position at which these begin.
 * @throws DecodeError when they are damaged.
 */
export function decode(bytes: Uint8Array, start = 0): unknown {
  try {
    return packr.unpack(bytes, { start, end: bytes.length });
  } catch (cause) {
    throw new DecodeError(cause instanceof Error ? cause.message : 'malformed MessagePack');
  }
}
