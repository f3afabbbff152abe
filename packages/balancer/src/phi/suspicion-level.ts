/**
 * The suspicion level phi: -log10 of the probability that a heartbeat still arrives after a given silence (Hayashibara,
 * Défago, Yared and Katayama, "The φ accrual failure detector", SRDS 2004, §4.2). If the intervals have the assumed
 * distribution, a suspicion is wrong with a probability of 10 % at phi 1, and of 1 % at phi 2. Two distributions are
 * supported; see {@link PhiForm}.
 */
import { naturalLogarithm, parseChoice, parseObject } from '@synod/core/toolkit';

/**
 * Assumed distribution of the intervals between heartbeats.
 *
 * - `normal`: the exact tail of a normal distribution, as in the paper.
 * - `exponential`: an exponential distribution, as in Cassandra. It uses only the mean, and reaches phi 8 after a
 *   silence of 18.4 times the mean.
 */
export type PhiForm = 'normal' | 'exponential';

/** Statistics of the intervals between a peer's heartbeats. */
export interface IntervalStatistics {
  /** Mean in milliseconds, above 0. */
  readonly meanMs: number;
  /** Standard deviation in milliseconds, above 0. */
  readonly deviationMs: number;
}

/** All values of {@link PhiForm}. */
export const phiForms: readonly PhiForm[] = ['normal', 'exponential'];

/**
 * Cutoff in standard deviations. Below it, the normal distribution is computed by a Taylor series; at or above it, by a
 * continued fraction.
 */
const tailFrom = 3;
const seriesTerms = 45;
const fractionTerms = 60;

/**
 * Number of terms of the Taylor series in `portableExponential`. The argument of the series is within ±ln(2) / 2, so
 * further terms are too small to change a double.
 */
const exponentialTerms = 16;

const halfLogarithmOfTwoPi = naturalLogarithm(2 * Math.PI) / 2;
const inverseRootOfTwoPi = 1 / Math.sqrt(2 * Math.PI);

/**
 * Returns the suspicion level after a silence.
 *
 * @param form - Assumed distribution of the intervals.
 * @param silenceMs - Time since the last heartbeat, minus the tolerated silence; may be negative.
 * @returns A finite number, at least 0.
 */
export function suspicionLevel(form: PhiForm, silenceMs: number, statistics: IntervalStatistics): number {
  const { meanMs, deviationMs } = parseObject(statistics, 'statistics');
  switch (parseChoice(form, 'form', phiForms)) {
    case 'normal':
      return phiOfNormal((silenceMs - meanMs) / deviationMs);
    case 'exponential':
      return Math.max(0, silenceMs) / meanMs / Math.LN10;
  }
}

/**
 * Returns phi for the exact tail of the normal distribution.
 *
 * @param deviations - Difference between the silence and the mean, in standard deviations.
 */
export function phiOfNormal(deviations: number): number {
  if (deviations >= tailFrom) return -logarithmOfTail(deviations) / Math.LN10;
  if (deviations > -tailFrom) return -naturalLogarithm(0.5 - centralArea(deviations)) / Math.LN10;
  return -naturalLogarithm(1 - portableExponential(logarithmOfTail(-deviations))) / Math.LN10;
}

/** Returns the natural logarithm of the area of the tail beyond y, for y ≥ 3, by Laplace's continued fraction. */
function logarithmOfTail(y: number): number {
  let fraction = y;
  for (let term = fractionTerms; term > 0; term--) fraction = y + term / fraction;
  return -(y * y) / 2 - halfLogarithmOfTwoPi - naturalLogarithm(fraction);
}

/** Integrates the normal density from 0 to y by its Taylor series. Requires |y| < 3. The result has the sign of y. */
function centralArea(y: number): number {
  let power = y;
  let sum = y;
  for (let term = 1; term < seriesTerms; term++) {
    power *= -(y * y) / (2 * term);
    sum += power / (2 * term + 1);
  }
  return sum * inverseRootOfTwoPi;
}

/**
 * Returns e to the given power. Like `naturalLogarithm`, it uses only operations that ECMAScript specifies exactly, so
 * the result is the same on every JavaScript engine. It splits `power` into r - k ln(2), where k is an integer and |r|
 * ≤ ln(2) / 2. It then computes e^r by a Taylor series, and halves the result k times.
 *
 * @param power - The exponent, at most 0.
 * @returns The result with a relative error below 1e-12; 0 where it would be a subnormal number.
 */
export function portableExponential(power: number): number {
  if (power < -700) return 0;
  const halvings = Math.round(-power / Math.LN2);
  const rest = power + halvings * Math.LN2;
  let result = 1;
  for (let term = exponentialTerms; term > 0; term--) result = 1 + (rest / term) * result;
  for (let halving = 0; halving < halvings; halving++) result /= 2;
  return result;
}
