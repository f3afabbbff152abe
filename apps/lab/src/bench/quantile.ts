/**
 * Returns the median of some values. For an even number of values this is the upper of the two middle ones; for none it
 * is 0.
 *
 * @param values - The values, in any order.
 */
export function median(values: readonly number[]): number {
  return quantile(values, 0.5);
}

/**
 * Returns a quantile of some values; 0 for none.
 *
 * @param values - The values, in any order.
 * @param share - The fraction of values below the quantile, from 0 to 1.
 */
export function quantile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((left, right) => left - right);
  return sorted[Math.min(Math.floor(sorted.length * share), sorted.length - 1)] ?? 0;
}
