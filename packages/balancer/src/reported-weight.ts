/**
 * Weights from the load that endpoints report, by the formula of gRPC's weighted round robin (gRFC A58): requests per
 * second divided by utilization, with a penalty for errors.
 */
import { describeValue, InvalidArgumentError } from '@synod/core';
import { weightLeast, weightMost } from './endpoint.js';
import { isNumber } from './value-checks.js';

/** Load that an endpoint reports. */
export interface LoadReport {
  /** Requests per second. */
  readonly perSecond: number;
  /** Errors per second among these requests. Default 0. */
  readonly errorsPerSecond?: number;
  /** Utilization, 0 to 1; above 1 when the endpoint is overloaded. */
  readonly utilization: number;
}

/**
 * Computes the weight of an endpoint: q / (u + e / q · penalty).
 *
 * @param report - q requests and e errors per second, utilization u.
 * @param errorPenalty - Factor of the error rate, 0 or more. Default 1.
 * @returns The weight; `undefined` when the report has no requests or no utilization.
 * @throws InvalidArgumentError when a number is negative or not finite.
 */
export function reportedWeight(report: LoadReport, errorPenalty = 1): number | undefined {
  const { perSecond, errorsPerSecond = 0, utilization } = report;
  for (const [name, value] of Object.entries({ perSecond, errorsPerSecond, utilization, errorPenalty })) {
    if (!isNumber(value, 0)) {
      throw new InvalidArgumentError(
        `${name} is ${describeValue(value)}: it must be a finite number, 0 or greater`,
      );
    }
  }
  if (perSecond === 0 || utilization === 0) return undefined;
  const weight = perSecond / (utilization + (errorsPerSecond / perSecond) * errorPenalty);
  return Math.min(weightMost, Math.max(weightLeast, weight));
}

/**
 * Fills in missing weights, so that the endpoints can be passed to `update`. A missing weight becomes the mean of the
 * others. With fewer than two known weights, all become 1.
 *
 * @param weights - Results of {@link reportedWeight}, in the order of the endpoints.
 */
export function fillWeights(weights: readonly (number | undefined)[]): readonly number[] {
  const known = weights.filter((weight) => weight !== undefined);
  if (known.length < 2) return weights.map(() => 1);
  const mean = known.reduce((sum, weight) => sum + weight, 0) / known.length;
  return weights.map((weight) => weight ?? mean);
}
