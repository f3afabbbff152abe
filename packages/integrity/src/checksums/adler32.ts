/**
 * Adler-32 (RFC 1950 section 8.2): the sum of the bytes and the sum of those sums, both modulo 65521. It is cheap and
 * detects reordering. But for inputs below about 128 bytes the second sum does not use all of its 16 bits, so errors in
 * short inputs are missed more often than a good 32-bit checksum would miss them.
 */
import { checkContinuation, checkLengthOfB, checkWord } from './crc-combination.js';

const modulus = 65_521;

/**
 * Number of bytes to add between modulo reductions. Even if every byte is 255, both sums stay below 2^31, so V8 can use
 * machine integers.
 */
const blockBytes = 3800;

/**
 * Returns the Adler-32 checksum of some bytes.
 *
 * @param data - The bytes. Neither changed nor kept.
 * @param previous - Adler-32 of the preceding bytes, to continue from. Default 1, the checksum of no bytes.
 * @returns An integer from 0 to 2^32 - 1.
 * @throws InvalidArgumentError when `data` is not a `Uint8Array` or `previous` is not an unsigned 32-bit integer.
 *
 * @example
 * ```ts
 * adler32(new TextEncoder().encode('Wikipedia')); // 0x11e60398
 * ```
 */
export function adler32(data: Uint8Array, previous = 1): number {
  checkContinuation(data, previous);
  let sum = previous & 0xffff;
  let sumOfSums = previous >>> 16;
  for (let start = 0; start < data.length; start += blockBytes) {
    const end = Math.min(start + blockBytes, data.length);
    for (let position = start; position < end; position++) {
      sum += data[position] ?? 0;
      sumOfSums += sum;
    }
    sum %= modulus;
    sumOfSums %= modulus;
  }
  return ((sumOfSums << 16) | sum) >>> 0;
}

/**
 * Returns the Adler-32 of two concatenated parts, from the checksums of the parts.
 *
 * @param a - Adler-32 of the first part.
 * @param b - Adler-32 of the second part.
 * @param lengthOfB - Length of the second part in bytes, from 0 to 2^53 - 1.
 * @returns An integer from 0 to 2^32 - 1.
 * @throws InvalidArgumentError when a checksum is not an unsigned 32-bit integer, or the length is out of range.
 */
export function combineAdler32(a: number, b: number, lengthOfB: number): number {
  checkWord('a', a);
  checkWord('b', b);
  checkLengthOfB(lengthOfB);
  // `b` was computed with an initial byte sum of 1. After the first part, the initial value would be the byte sum of
  // `a`. The difference between the two enters the sum of sums once for each byte of the second part.
  const difference = (a & 0xffff) + modulus - 1;
  const sum = ((b & 0xffff) + difference) % modulus;
  const moved = ((lengthOfB % modulus) * (difference % modulus)) % modulus;
  const sumOfSums = ((a >>> 16) + (b >>> 16) + moved) % modulus;
  return ((sumOfSums << 16) | sum) >>> 0;
}
