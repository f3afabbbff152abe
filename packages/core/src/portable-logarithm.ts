/**
 * Natural logarithm that gives the same bits in every JavaScript engine, because it uses only exactly specified
 * operations. ECMAScript leaves the result of `Math.log` to each engine ("implementation-approximated", ECMA-262
 * §21.3.2), and a difference of one bit in a random delay changes a whole simulation run.
 *
 * The argument is split into m * 2^k, with m between 1/sqrt(2) and sqrt(2). With s = (m - 1) / (m + 1), ln m is 2
 * artanh s = 2 (s + s^3/3 + s^5/5 + ...). Since |s| < 0.172, the terms after the twelfth are below the rounding error.
 */

/** 1/23, 1/21 and so on down to 1/3, for Horner's method. */
const coefficients: readonly number[] = Array.from({ length: 11 }, (_, at) => 1 / (23 - 2 * at));

/**
 * Returns the natural logarithm, identical in every JavaScript engine.
 *
 * @param value - A number above 0 that is not subnormal.
 * @returns The logarithm, accurate to a few units in the last place.
 */
export function naturalLogarithm(value: number): number {
  let exponent = 0;
  let mantissa = value;
  // Multiplying by powers of two is exact.
  for (; mantissa > Math.SQRT2; mantissa /= 2) exponent++;
  for (; mantissa < Math.SQRT2 / 2; mantissa *= 2) exponent--;
  const s = (mantissa - 1) / (mantissa + 1);
  const square = s * s;
  let sum = 0;
  for (const coefficient of coefficients) sum = (sum + coefficient) * square;
  return exponent * Math.LN2 + 2 * (s + s * sum);
}
