/** Sums up the samples of V8's profilers by function. */

import type { Runtime } from 'node:inspector';
import * as path from 'node:path';

/** A function and its share of the samples, excluding samples in the functions that it calls. */
export interface FunctionShare {
  readonly name: string;
  /** File and line in the built program; empty for parts of V8 such as its garbage collector. */
  readonly place: string;
  /** Sampled amount, in milliseconds or bytes. */
  readonly amount: number;
  readonly percent: number;
}

/** One sample, or several at the same node of the call tree. */
export interface Sampled {
  readonly frame: Runtime.CallFrame;
  readonly amount: number;
}

/**
 * Sums samples up by function.
 *
 * @param samples - The samples, in any order.
 * @param most - Maximum number of functions to return.
 * @returns The functions with the largest amounts, in descending order. Percentages refer to all samples.
 */
export function sharesByFunction(samples: Iterable<Sampled>, most: number): readonly FunctionShare[] {
  const sums = new Map<string, { readonly name: string; readonly place: string; amount: number }>();
  let total = 0;
  for (const { frame, amount } of samples) {
    // Ignore the start and stop of the profiler itself.
    if (frame.functionName === 'dispatch') continue;
    total += amount;
    const name = frame.functionName === '' ? '(anonymous)' : frame.functionName;
    const place = frame.url === '' ? '' : `${fileOf(frame.url)}:${frame.lineNumber + 1}`;
    const key = `${name} ${place}`;
    const known = sums.get(key);
    if (known === undefined) sums.set(key, { name, place, amount });
    else known.amount += amount;
  }
  return [...sums.values()]
    .sort((left, right) => right.amount - left.amount)
    .slice(0, most)
    .map((sum) => ({ ...sum, percent: (sum.amount / total) * 100 }));
}

/** Returns the last three parts of a path, which show the package. */
function fileOf(url: string): string {
  return url.split('/').slice(-3).join(path.posix.sep);
}
