/**
 * The success rate rule of Envoy's outlier detection and gRPC's proposal A50. It evaluates one interval at a time and
 * considers only endpoints that had enough requests in that interval.
 */
import type { Resolved } from '@synod/core/toolkit';

/** Outcomes of an endpoint's requests in one interval. */
interface IntervalCounts {
  /** Number of successful requests. */
  readonly successes: number;
  /** Number of failed requests. */
  readonly failures: number;
}

/** Settings of the success rate rule. */
export interface SuccessRateOptions {
  /** Number of standard deviations that a success rate may be below the mean. Default 1.9. */
  readonly deviationFactor?: number | undefined;
  /** Minimum number of endpoints with enough requests for the rule to apply. Default 5. */
  readonly endpointsMin?: number | undefined;
  /** Minimum number of requests in the interval for an endpoint to be considered. Default 100. */
  readonly requestsMin?: number | undefined;
}

/** {@link SuccessRateOptions} with the defaults filled in. */
export type SuccessRateSettings = Resolved<SuccessRateOptions>;

/**
 * Returns the success rate below which an endpoint is an outlier: the mean of all rates minus `deviationFactor`
 * standard deviations of the population (gRPC A50, "Success Rate Algorithm").
 *
 * @param all - Outcomes of each endpoint.
 * @returns A rate. It can be negative: then no endpoint is an outlier. `undefined` when too few endpoints had enough
 * requests.
 */
export function successRateBound(
  all: readonly IntervalCounts[],
  { deviationFactor, endpointsMin, requestsMin }: SuccessRateSettings,
): number | undefined {
  let count = 0;
  let sum = 0;
  let squares = 0;
  for (const { successes, failures } of all) {
    const requests = successes + failures;
    if (requests < requestsMin || requests === 0) continue;
    const rate = successes / requests;
    count++;
    sum += rate;
    squares += rate * rate;
  }
  if (count < endpointsMin || count === 0) return undefined;
  const mean = sum / count;
  const variance = Math.max(0, squares / count - mean * mean);
  return mean - deviationFactor * Math.sqrt(variance);
}

/**
 * Returns whether an endpoint is an outlier by its success rate.
 *
 * @param counts - Outcomes of the endpoint.
 * @param bound - Result of {@link successRateBound}.
 */
export function isBelowSuccessRate(
  { successes, failures }: IntervalCounts,
  bound: number,
  { requestsMin }: SuccessRateSettings,
): boolean {
  const requests = successes + failures;
  return requests >= requestsMin && requests > 0 && successes / requests < bound;
}
