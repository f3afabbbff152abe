import { describe, expect, it } from 'vitest';
import { isBelowSuccessRate, successRateBound } from './outlier-arithmetic.js';

const rule = { deviationFactor: 1.9, endpointsMin: 5, requestsMin: 100 };
const counts = (successes: number, failures: number) => ({ successes, failures });

describe('success rates', () => {
  it('have a lower bound at the mean minus 1.9 standard deviations of the population', () => {
    // The success rates are 1, 1, 1, 1 and 0.5: mean 0.9, standard deviation 0.2, bound 0.52.
    const all = [...Array.from({ length: 4 }, () => counts(100, 0)), counts(50, 50)];
    const bound = successRateBound(all, rule);
    expect(bound).toBeCloseTo(0.52, 12);
    expect(isBelowSuccessRate(counts(50, 50), bound ?? 0, rule)).toBe(true);
    expect(isBelowSuccessRate(counts(53, 47), bound ?? 0, rule)).toBe(false);
  });

  it('have no bound with too few endpoints with enough requests, and no outlier if all are equal', () => {
    const alike = Array.from({ length: 5 }, () => counts(60, 40));
    const bound = successRateBound(alike, rule);
    expect(bound).toBeCloseTo(0.6, 12);
    expect(isBelowSuccessRate(counts(60, 40), (bound ?? 0) - 1e-12, rule)).toBe(false);
    expect(successRateBound([...alike.slice(1), counts(99, 0)], rule)).toBeUndefined();
    expect(successRateBound([], { ...rule, endpointsMin: 0 })).toBeUndefined();
  });
});
