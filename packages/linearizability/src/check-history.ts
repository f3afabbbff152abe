/** Entry point: checks a history against a model. */
import { describeValue, InvalidArgumentError, parseArray, parseFunctions, parseObject } from '@synod/core';
import type { CheckResult } from './check-result.js';
import type { Model } from './model.js';
import { checkInterval, type Operation } from './operation.js';
import { type Limits, PartitionScheduler, type TimeLimit } from './partition-scheduler.js';

/** Limits of a check. When a limit is reached, the verdict is `unknown`. */
export interface CheckOptions {
  /** Approximate maximum number of operations to try, over all partitions, 1 or more. Default: no limit. */
  readonly stepsMax?: number;
  /**
   * Approximate maximum memory of all searches together, in bytes, 1 or more. When this limit is exceeded, the largest
   * search is abandoned and the others continue. Default 512 MiB.
   */
  readonly memoryBytesMax?: number;
  /** Time limit, checked at least a few hundred times per second. Default: none. */
  readonly timeLimit?: TimeLimit;
}

const defaultMemoryBytesMax = 512 * 1024 * 1024;

/**
 * Decides whether a history is linearizable: whether every operation could have taken effect at a single moment between
 * its call and its answer (Herlihy and Wing 1990).
 *
 * The problem is NP-complete: the run time can grow exponentially with the number of concurrent operations in one
 * partition, but seldom with the length of the history.
 *
 * @typeParam State - State of one partition of the model.
 * @typeParam Input - Arguments of an operation.
 * @typeParam Output - Answer of an operation.
 * @param model - The behaviour of a correct object.
 * @param operations - The history, in any order. Leave out operations that definitely had no effect.
 * @param options - Limits.
 * @returns The verdict, with a linearization or with the operation at which linearization fails.
 * @throws InvalidArgumentError when an operation ends before it starts, a limit is out of range, or the model violates
 * its contract.
 * @example A read returns the old value after a write was acknowledged.
 * ```ts
 * const result = checkHistory(register(0), [
 *   { process: 'a', input: { type: 'write', value: 1 }, output: undefined, calledAt: 0, returnedAt: 1 },
 *   { process: 'b', input: { type: 'read' }, output: 0, calledAt: 2, returnedAt: 3 },
 * ]);
 * result.verdict; // 'not linearizable'
 * result.failure?.operation.process; // 'b'
 * ```
 */
export function checkHistory<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
  options: CheckOptions = {},
): CheckResult<Input, Output> {
  parseFunctions(model, 'model', ['init', 'step']);
  parseObject(options, 'options');
  for (const [position, operation] of parseArray(operations, 'operations').entries())
    checkInterval(operation, position);
  const scheduler = new PartitionScheduler(model, operations, limitsOf(options));
  scheduler.run();
  return scheduler.result();
}

function limitsOf(options: CheckOptions): Limits {
  const { stepsMax = Number.POSITIVE_INFINITY, memoryBytesMax = defaultMemoryBytesMax, timeLimit } = options;
  for (const [name, value] of Object.entries({ stepsMax, memoryBytesMax })) {
    if (!(typeof value === 'number' && value >= 1))
      throw new InvalidArgumentError(`${name} is ${describeValue(value)}: it must be 1 or more`);
  }
  if (timeLimit !== undefined && Number.isNaN(timeLimit.endsAt)) {
    throw new InvalidArgumentError("timeLimit.endsAt is NaN: it must be a time on the time limit's clock");
  }
  return { stepsMax, memoryBytesMax, timeLimit };
}
