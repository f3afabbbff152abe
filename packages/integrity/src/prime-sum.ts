/**
 * A textbook checksum: the sum of the bytes modulo a prime. It detects most accidental changes, but ignores the order
 * of the bytes: it misses every swap, every inserted or removed zero byte, and about one in sixteen two-bit errors.
 * Synod's write-ahead log and network protocol therefore use CRC-32C instead.
 */
import { InvalidArgumentError } from '@synod/core';
import { parseBytes, parseInteger } from '@synod/core/toolkit';

const primeMax = 4_294_967_291; // the greatest prime below 2^32

/** The sum of this many bytes is below 2^31 even if every byte is 255, so V8 can use machine integers. */
const blockBytes = 0x80_0000;

/**
 * Caches the last modulus that passed the primality test. Callers usually use only one modulus, and the test takes
 * longer than summing a short input.
 */
let checkedPrime = 2;

/**
 * Returns the sum of the bytes modulo a prime: Σ data_i mod p. Exact for any length.
 *
 * @remarks Detects every change of a single byte when `p` is above 255, but no reordering. Use {@link crc32c} for data
 * that matters.
 *
 * @param data - The bytes. Neither changed nor kept.
 * @param p - The modulus: a prime from 2 to 4294967291, the largest prime below 2^32.
 * @param previous - Sum of the preceding bytes, to continue from: an integer from 0 to `p` - 1. Default 0, the sum of
 * no bytes.
 * @returns An integer from 0 to `p` - 1.
 * @throws InvalidArgumentError when `data` is not a `Uint8Array`, `p` is not a prime in that range, or `previous` is
 * not a sum modulo `p`.
 *
 * @example
 * ```ts
 * checksum(Uint8Array.of(250, 10), 251); // 9
 * ```
 */
export function checksum(data: Uint8Array, p: number, previous = 0): number {
  if (!(data instanceof Uint8Array) || data.length === 0) parseBytes(data, 'data');
  checkModulus(p);
  parseInteger(previous, 'previous', 0, p - 1);
  // The modulo operation is needed only at the end: even the longest possible array has a sum below 2^53.
  let sum = previous;
  for (let start = 0; start < data.length; start += blockBytes) {
    sum += sumOf(data, start, Math.min(start + blockBytes, data.length));
  }
  return sum % p;
}

function sumOf(data: Uint8Array, start: number, end: number): number {
  let sum = 0;
  for (let position = start; position < end; position++) sum += data[position] ?? 0;
  return sum;
}

function checkModulus(p: number): void {
  if (p === checkedPrime) return;
  if (!Number.isSafeInteger(p) || p < 2 || p > primeMax) {
    throw new InvalidArgumentError(`p is ${p}: it must be a prime from 2 to ${primeMax}`);
  }
  const divisor = smallestDivisor(p);
  if (divisor !== p)
    throw new InvalidArgumentError(`p is ${p}, which is divisible by ${divisor}: it must be a prime`);
  checkedPrime = p;
}

/**
 * Returns the smallest divisor above 1. Needs at most 2^15 trials, because a composite number below 2^32 has a divisor
 * below 2^16.
 */
function smallestDivisor(p: number): number {
  if (p % 2 === 0) return 2;
  for (let divisor = 3; divisor * divisor <= p; divisor += 2) {
    if (p % divisor === 0) return divisor;
  }
  return p;
}
