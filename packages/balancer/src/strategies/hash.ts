/**
 * Hash functions for the strategies that map keys to endpoints: MurmurHash3 (Austin Appleby, 2011, public domain), 32
 * bits, seeded. Text is hashed as UTF-16 code units, two bytes each, little-endian. To hash a text together with a
 * number, the two are not concatenated, because ("a1", 1) and ("a", 11) would collide. Hashes are signed, because V8
 * allocates unsigned numbers above 2^31 on the heap.
 */

import { mixBits } from '@synod/core/toolkit';

const c1 = 0xcc9e2d51;
const c2 = 0x1b873593;

/**
 * Returns the hash of a string.
 *
 * @param seed - 32 bits. An attacker who does not know the seed cannot construct colliding keys.
 * @returns 32 bits, as a signed number.
 */
export function hashText(text: string, seed: number): number {
  let hash = seed | 0;
  const pairs = text.length >> 1;
  for (let pair = 0; pair < pairs; pair++) {
    hash ^= scramble(text.charCodeAt(2 * pair) | (text.charCodeAt(2 * pair + 1) << 16));
    hash = (Math.imul((hash << 13) | (hash >>> 19), 5) + 0xe6546b64) | 0;
  }
  if (text.length % 2 === 1) hash ^= scramble(text.charCodeAt(text.length - 1));
  return mixBits(hash ^ (2 * text.length));
}

/**
 * Returns the hash of a number.
 *
 * @param number - Only the lower 32 bits are used.
 * @param seed - 32 bits.
 * @returns 32 bits, as a signed number.
 */
export function hashNumber(number: number, seed: number): number {
  let hash = (seed | 0) ^ scramble(number | 0);
  hash = (Math.imul((hash << 13) | (hash >>> 19), 5) + 0xe6546b64) | 0;
  return mixBits(hash ^ 4);
}

/**
 * Returns the hash of a request's key.
 *
 * @param key - Text or a number.
 * @param seed - 32 bits.
 * @returns 32 bits, as a signed number.
 */
export function hashKey(key: string | number, seed: number): number {
  return typeof key === 'string' ? hashText(key, seed) : hashNumber(key, seed);
}

/** Two hashes of one endpoint. With tens of thousands of endpoints, a single 32-bit hash would sometimes collide. */
interface EndpointHash {
  readonly first: number;
  readonly second: number;
}

/**
 * Hashes the id of an endpoint.
 *
 * @param seed - 32 bits.
 */
export function hashEndpoint(id: string, seed: number): EndpointHash {
  return { first: hashText(id, seed), second: hashText(id, hashNumber(1, seed)) };
}

/**
 * Returns the hash of an endpoint combined with a number, such as a point on the ring or the hash of a key.
 *
 * @param number - 32 bits.
 * @returns 32 bits, as a signed number.
 */
export function hashPair(number: number, { first, second }: EndpointHash): number {
  return mixBits(hashNumber(number, first) ^ second);
}

function scramble(block: number): number {
  const mixed = Math.imul(block, c1);
  return Math.imul((mixed << 15) | (mixed >>> 17), c2);
}
