/**
 * A 64-bit hash of a state, as two words of 32 bits. Uses the mixing functions of MurmurHash3 (Appleby, public
 * domain), one lane for each word.
 */

import { mixBits } from '@synod/core/toolkit';
/** Returns the hash of a sequence of integers, of which only the lower 32 bits are used. */
export function hashOf(words: ArrayLike<number>): { readonly low: number; readonly high: number } {
  let low = 0x2545f491;
  let high = 0x9e3779b9 | 0;
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? 0;
    const lane = rotate(low ^ Math.imul(rotate(Math.imul(word, 0xcc9e2d51), 15), 0x1b873593), 13);
    low = (Math.imul(lane, 5) + 0xe6546b64) | 0;
    high ^= Math.imul(rotate(Math.imul(word ^ 0x5bd1e995, 0x239b961b), 17), 0xab0e9789);
    high = (Math.imul(rotate(high, 15) + lane, 5) + 0x561ccd1b) | 0;
  }
  low = ((low ^ words.length) + (high ^ words.length)) | 0;
  high = mixBits(((high ^ words.length) + low) | 0);
  low = (mixBits(low) + high) | 0;
  return { low, high: (high + low) | 0 };
}

function rotate(word: number, bits: number): number {
  return (word << bits) | (word >>> (32 - bits));
}
