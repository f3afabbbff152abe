/**
 * Computes the CRC of two concatenated parts from the CRCs of the parts. The remainder of the first part is shifted by
 * the length of the second part. This shift is a multiplication by x^(8 length) modulo the generator. The power is
 * computed by repeated squaring, so any length needs at most 53 squarings and 53 other multiplications. Each takes 32
 * steps.
 */
import { InvalidArgumentError, parseBytes } from '@synod/core';

/**
 * Creates the combination function for a generator polynomial. Polynomials of degree below 32 are stored with the term
 * x^0 in the highest bit, because the register shifts right.
 *
 * @param reversedPolynomial - See `createTables`.
 * @returns A function that returns the CRC of `a` followed by `b`, from both CRCs and the length of `b` in bytes.
 */
export function createCombination(
  reversedPolynomial: number,
): (a: number, b: number, lengthOfB: number) => number {
  const one = 0x8000_0000;
  const xToThe8 = one >>> 8;

  const multiply = (first: number, second: number): number => {
    let product = 0;
    let shifted = second;
    for (let mask = one; mask !== 0; mask >>>= 1) {
      if ((first & mask) !== 0) product ^= shifted;
      shifted = (shifted >>> 1) ^ (shifted & 1 ? reversedPolynomial : 0);
    }
    return product >>> 0;
  };

  return (a, b, lengthOfB) => {
    checkWord('a', a);
    checkWord('b', b);
    checkLengthOfB(lengthOfB);
    let moved = a;
    let power = xToThe8;
    for (let left = lengthOfB; left > 0; left = Math.floor(left / 2)) {
      if (left % 2 === 1) moved = multiply(moved, power);
      power = multiply(power, power);
    }
    return (moved ^ b) >>> 0;
  };
}

/**
 * Checks that a value is an unsigned 32-bit integer.
 *
 * @param name - Name of the parameter, for the error message.
 * @param value - The value.
 * @throws InvalidArgumentError when it is not.
 */
export function checkWord(name: string, value: number): void {
  if (!Number.isInteger(value) || value < 0 || value > 0xffff_ffff) {
    throw new InvalidArgumentError(`${name} is ${value}: it must be an integer from 0 to 4294967295`);
  }
}

/**
 * Checks the arguments of a checksum that continues from an earlier one.
 *
 * @param data - The bytes.
 * @param previous - The checksum of the preceding bytes.
 * @throws InvalidArgumentError when `data` is not a `Uint8Array` or `previous` is not an unsigned 32-bit integer.
 */
export function checkContinuation(data: Uint8Array, previous: number): void {
  if (!(data instanceof Uint8Array)) parseBytes(data, 'data');
  if (previous >>> 0 !== previous) checkWord('previous', previous);
}

/**
 * Checks a length.
 *
 * @param lengthOfB - Length of the second part in bytes.
 * @throws InvalidArgumentError when it is not a non-negative safe integer.
 */
export function checkLengthOfB(lengthOfB: number): void {
  if (!Number.isSafeInteger(lengthOfB) || lengthOfB < 0) {
    throw new InvalidArgumentError(
      `lengthOfB is ${lengthOfB}: it must be the number of bytes in b, an integer from 0 to 2^53 - 1`,
    );
  }
}
