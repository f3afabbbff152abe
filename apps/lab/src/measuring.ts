/** CPU time and statistics that several experiments share. */

/**
 * Returns the median of some values. For an even number of values this is the upper of the two middle ones; for an
 * empty list it is 0.
 *
 * @param values - The values, in any order.
 */
export function median(values: readonly number[]): number {
  return quantile(values, 0.5);
}

/**
 * Returns a quantile of some values; 0 for an empty list.
 *
 * @param values - The values, in any order.
 * @param share - The fraction of values below the quantile, from 0 to 1.
 */
export function quantile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((left, right) => left - right);
  return sorted[Math.min(Math.floor(sorted.length * share), sorted.length - 1)] ?? 0;
}

/**
 * Returns the CPU time of this process in seconds, summed over all threads.
 *
 * @param since - An earlier result of `process.cpuUsage()`. Default: the start of the process.
 */
export function cpuSeconds(since?: NodeJS.CpuUsage): number {
  const { user, system } = process.cpuUsage(since);
  return (user + system) / 1_000_000;
}

/** Returns `part / whole`, or 0 if `whole` is 0. */
export function ratio(part: number, whole: number): number {
  return whole === 0 ? 0 : part / whole;
}

/** Returns {@link cpuSeconds} in milliseconds. */
export function processorMs(since?: NodeJS.CpuUsage): number {
  return cpuSeconds(since) * 1000;
}
