/**
 * Entry point: checks a history against a model. The history is split into independent partitions, such as one per key,
 * and each partition has its own search for a valid order.
 */

import { InvalidArgumentError } from '@synod/core';
import { describeValue, invariant, parseArray, parseFunctions, parseKnown } from '@synod/core/toolkit';
import type { CheckResult, Failure, Limit, PartitionReport, Verdict } from './check-result.js';
import { checkInterval, type Operation } from './history.js';
import type { AnyModel, Model } from './model.js';
import { PartitionSearch, type SearchOptions } from './partition-search.js';
import { Transitions } from './transitions.js';

/** Limits of a check. When a limit is reached, the verdict is `unknown`. */
export interface CheckOptions {
  /** Approximate maximum number of operations to try, over all partitions, 1 or more. Default: no limit. */
  readonly stepsMax?: number | undefined;
  /**
   * Approximate maximum memory of all searches together, in bytes, 1 or more. When this limit is exceeded, the largest
   * search is abandoned and the others continue. Default 512 MiB.
   */
  readonly memoryBytesMax?: number | undefined;
  /** Time limit, checked at least a few hundred times per second. Default: none. */
  readonly timeLimit?: TimeLimit | undefined;
}

/** Time limit, on a clock that the caller supplies. */
export interface TimeLimit {
  /** Returns the current time, such as `() => performance.now()`. */
  readonly now: () => number;
  /** The check ends when `now()` reaches this time. */
  readonly endsAt: number;
}

/** Limits of a check. */
interface Limits {
  readonly stepsMax: number;
  readonly memoryBytesMax: number;
  readonly timeLimit: TimeLimit | undefined;
}

interface Partition<Input = unknown, Output = unknown> {
  readonly key: string | number | undefined;
  readonly operations: Operation<Input, Output>[];
  /** Number of operations tried for this partition. */
  steps: number;
  /** Present while the partition's search is in progress. */
  search?: PartitionSearch | undefined;
  /** Present after the search has ended. */
  report?: PartitionReport<Input, Output>;
}

const defaultMemoryBytesMax = 512 * 1024 * 1024;

const sliceSteps = 1024;
const narrowingStepsMin = 65_536;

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
  parseKnown(options, 'options', ['stepsMax', 'memoryBytesMax', 'timeLimit']);
  parseFunctions(model, 'model', ['init', 'step']);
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

/**
 * Searches the partitions of a history (Horn and Kroening, "Faster linearizability checking via P-compositionality",
 * 2015) in round-robin order, with a limited number of steps per turn. This way, a hard partition does not delay
 * finding an easy counterexample in another partition. The first partition without a linearization decides the check.
 */
class PartitionScheduler<Input, Output> {
  readonly #model: AnyModel;
  readonly #limits: Limits;
  readonly #partitions: readonly Partition<Input, Output>[];
  #failure: Failure<Input, Output> | undefined;
  #limit: Limit | undefined;
  #steps = 0;
  #bytes = 0;

  constructor(model: AnyModel, operations: readonly Operation<Input, Output>[], limits: Limits) {
    this.#model = model;
    this.#limits = limits;
    this.#partitions = partitionsOf(model, operations);
  }

  /** Searches until all partitions are decided, one has no linearization, or a limit is reached. */
  run(): void {
    let waiting = this.#partitions;
    while (waiting.length > 0) {
      for (const partition of waiting) {
        if (partition.report !== undefined) continue;
        if (this.#isOver()) return;
        this.#turn(partition);
        if (this.#failure !== undefined) return;
      }
      waiting = waiting.filter(({ report }) => report === undefined);
    }
  }

  /** Returns the result so far. */
  result(): CheckResult<Input, Output> {
    const partitions = this.#partitions.map((each) => each.report ?? reportOf(each, 'unknown'));
    const found = { stepsTaken: this.#steps, partitions };
    if (this.#failure !== undefined) return { verdict: 'not linearizable', ...found, failure: this.#failure };
    if (this.#limit !== undefined) return { verdict: 'unknown', ...found, limit: this.#limit };
    return { verdict: 'linearizable', ...found };
  }

  #isOver(): boolean {
    const { stepsMax, timeLimit } = this.#limits;
    if (this.#steps >= stepsMax) this.#limit = 'steps';
    else if (timeLimit !== undefined && timeLimit.now() >= timeLimit.endsAt) this.#limit = 'time';
    else return false;
    return true;
  }

  #turn(partition: Partition<Input, Output>): void {
    const bytesBefore = bytesOf(partition);
    partition.search ??= this.#begin(partition, new Transitions(this.#model));
    const { search } = partition;
    this.#slice(partition, search);
    this.#bytes += bytesOf(partition) - bytesBefore;
    if (search.end === 'linearizable') this.#settle(partition, 'linearizable');
    else if (search.end === 'not linearizable') this.#fail(partition, search);
    else if (this.#bytes > this.#limits.memoryBytesMax) {
      this.#limit = 'memory';
      const largest = this.#partitions.reduce(
        (one, other) => (bytesOf(other) > bytesOf(one) ? other : one),
        partition,
      );
      this.#settle(largest, 'unknown');
    }
  }

  #begin(partition: Partition, transitions: Transitions, options?: SearchOptions): PartitionSearch {
    const search = new PartitionSearch(partition.operations, transitions, options);
    this.#count(partition, search.steps);
    return search;
  }

  #slice(partition: Partition<Input, Output>, search: PartitionSearch): void {
    const before = search.steps;
    search.run(Math.min(sliceSteps, this.#limits.stepsMax - this.#steps));
    this.#count(partition, search.steps - before);
  }

  #count(partition: Partition, steps: number): void {
    partition.steps += steps;
    this.#steps += steps;
  }

  /**
   * Records that a partition has no linearization, and looks for the first operation whose answer no order can explain.
   *
   * A search that used look-ahead (`Model.mayFitLater`) may have abandoned paths before they reached that operation, so
   * the operation is not known yet. In that case the search is repeated. Each repetition must explain one more answer
   * than the previous one, until a repetition fails. Together, the repetitions may take as many steps as the first
   * search plus `narrowingStepsMin`.
   */
  #fail(partition: Partition<Input, Output>, search: PartitionSearch): void {
    let best = search;
    let isFirst = !search.hasLookedAhead;
    const stop = this.#steps + search.steps + narrowingStepsMin;
    const mayGoOn = () => this.#steps < stop && !this.#isOver();
    while (!isFirst && mayGoOn()) {
      const next = this.#begin(partition, search.transitions, { goal: best.explained + 1 });
      while (next.end === undefined && mayGoOn()) this.#slice(partition, next);
      if (next.end === 'linearizable') best = next;
      else if (next.end === 'not linearizable') isFirst = true;
    }
    const report = this.#settle(partition, 'not linearizable', best);
    const operation = partition.operations[best.firstUnexplained()];
    invariant(operation !== undefined, 'a failed search must have an unexplained answer');
    this.#failure = { partition: report, operation, isFirst };
  }

  #settle(partition: Partition<Input, Output>, verdict: Verdict, search = partition.search) {
    this.#bytes -= bytesOf(partition);
    partition.report = reportOf(partition, verdict, search);
    partition.search = undefined;
    return partition.report;
  }
}

function partitionsOf<Input, Output>(
  model: AnyModel,
  operations: readonly Operation<Input, Output>[],
): Partition<Input, Output>[] {
  const byKey = new Map<string | number | undefined, Partition<Input, Output>>();
  for (const operation of operations) {
    const key = model.partitionKey?.(operation.input);
    const known = byKey.get(key);
    if (known === undefined) byKey.set(key, { key, operations: [operation], steps: 0 });
    else known.operations.push(operation);
  }
  return [...byKey.values()];
}

function bytesOf({ search }: Partition): number {
  return search?.bytes ?? 0;
}

function reportOf<Input, Output>(
  partition: Partition<Input, Output>,
  verdict: Verdict,
  search = partition.search,
): PartitionReport<Input, Output> {
  const { key, operations, steps } = partition;
  const order = search?.order() ?? [];
  const linearization = order.flatMap((place) => operations[place] ?? []);
  return { key, operations, verdict, stepsTaken: steps, linearization };
}
