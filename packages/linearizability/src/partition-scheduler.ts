/**
 * Searches the partitions of a history (Horn and Kroening, "Faster linearizability checking via P-compositionality",
 * 2015) in round-robin order, with a limited number of steps per turn. This way, a hard partition does not delay
 * finding an easy counterexample in another partition. The first partition without a linearization decides the check.
 */
import { invariant } from '@synod/core';
import type { CheckResult, Failure, Limit, PartitionReport, Verdict } from './check-result.js';
import type { Model } from './model.js';
import type { Operation } from './operation.js';
import { PartitionSearch, type SearchOptions } from './partition-search.js';
import { Transitions } from './transitions.js';

/** Time limit, on a clock that the caller supplies. */
export interface TimeLimit {
  /** Returns the current time, such as `() => performance.now()`. */
  readonly now: () => number;
  /** The check ends when `now()` reaches this time. */
  readonly endsAt: number;
}

/** Limits of a check. */
export interface Limits {
  readonly stepsMax: number;
  readonly memoryBytesMax: number;
  readonly timeLimit: TimeLimit | undefined;
}

interface Partition<State, Input, Output> {
  readonly key: string | number | undefined;
  readonly operations: Operation<Input, Output>[];
  /** Number of operations tried for this partition. */
  steps: number;
  /** Present from the first turn until the search has ended. */
  work?: RunningSearch<State, Input, Output> | undefined;
  /** Present after the search has ended. */
  report?: PartitionReport<Input, Output>;
}

interface RunningSearch<State, Input, Output> {
  readonly transitions: Transitions<State, Input, Output>;
  readonly search: PartitionSearch<State, Input, Output>;
}

const sliceSteps = 1024;
const narrowingStepsMin = 65_536;

/** One check, from the first turn to the result. */
export class PartitionScheduler<State, Input, Output> {
  readonly #model: Model<State, Input, Output>;
  readonly #limits: Limits;
  readonly #partitions: readonly Partition<State, Input, Output>[];
  #failure: Failure<Input, Output> | undefined;
  #limit: Limit | undefined;
  #steps = 0;
  #bytes = 0;

  constructor(
    model: Model<State, Input, Output>,
    operations: readonly Operation<Input, Output>[],
    limits: Limits,
  ) {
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
    const partitions = this.#partitions.map(
      (each) => each.report ?? reportOf(each, 'unknown', each.work?.search),
    );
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

  #turn(partition: Partition<State, Input, Output>): void {
    const bytesBefore = bytesOf(partition);
    partition.work ??= this.#beginWork(partition);
    const { search } = partition.work;
    this.#slice(partition, search);
    this.#bytes += bytesOf(partition) - bytesBefore;
    if (search.end === 'linearizable') this.#settle(partition, 'linearizable', search);
    else if (search.end === 'not linearizable') this.#fail(partition, partition.work);
    else if (this.#bytes > this.#limits.memoryBytesMax) {
      this.#limit = 'memory';
      const largest = this.#largest(partition);
      this.#settle(largest, 'unknown', largest.work?.search);
    }
  }

  #beginWork(partition: Partition<State, Input, Output>): RunningSearch<State, Input, Output> {
    const transitions = new Transitions(this.#model);
    return { transitions, search: this.#begin(partition, transitions, {}) };
  }

  #begin(
    partition: Partition<State, Input, Output>,
    transitions: Transitions<State, Input, Output>,
    options: SearchOptions,
  ): PartitionSearch<State, Input, Output> {
    const search = new PartitionSearch(partition.operations, transitions, options);
    this.#count(partition, search.steps);
    return search;
  }

  #slice(partition: Partition<State, Input, Output>, search: PartitionSearch<State, Input, Output>): void {
    const before = search.steps;
    search.run(Math.min(sliceSteps, this.#limits.stepsMax - this.#steps));
    this.#count(partition, search.steps - before);
  }

  #count(partition: Partition<State, Input, Output>, steps: number): void {
    partition.steps += steps;
    this.#steps += steps;
  }

  #largest(partition: Partition<State, Input, Output>): Partition<State, Input, Output> {
    let largest = partition;
    for (const other of this.#partitions) if (bytesOf(other) > bytesOf(largest)) largest = other;
    return largest;
  }

  /**
   * Records that a partition has no linearization, and finds the first operation that cannot be explained. Look-ahead
   * prunes paths before they reach this operation, so a search that used look-ahead does not identify it. In that case
   * the search is repeated on prefixes of the history that grow by one answer at a time. These repetitions are limited
   * to about as many steps as the first search took.
   */
  #fail(
    partition: Partition<State, Input, Output>,
    { search, transitions }: RunningSearch<State, Input, Output>,
  ): void {
    let best = search;
    let isFirst = !search.hasLookedAhead;
    const stop = this.#steps + search.steps + narrowingStepsMin;
    const mayGoOn = () => this.#steps < stop && !this.#isOver();
    while (!isFirst && mayGoOn()) {
      const next = this.#begin(partition, transitions, { goal: best.explained + 1 });
      while (next.end === undefined && mayGoOn()) this.#slice(partition, next);
      if (next.end === 'linearizable') best = next;
      else if (next.end === 'not linearizable') isFirst = true;
    }
    this.#settle(partition, 'not linearizable', best);
    const operation = partition.operations[best.firstUnexplained()];
    invariant(
      operation !== undefined && partition.report !== undefined,
      'a failed search must have an unexplained answer',
    );
    this.#failure = { partition: partition.report, operation, isFirst };
  }

  #settle(
    partition: Partition<State, Input, Output>,
    verdict: Verdict,
    search: PartitionSearch<State, Input, Output> | undefined,
  ): void {
    this.#bytes -= bytesOf(partition);
    partition.report = reportOf(partition, verdict, search);
    partition.work = undefined;
  }
}

function partitionsOf<State, Input, Output>(
  model: Model<State, Input, Output>,
  operations: readonly Operation<Input, Output>[],
): Partition<State, Input, Output>[] {
  const byKey = new Map<string | number | undefined, Partition<State, Input, Output>>();
  for (const operation of operations) {
    const key = model.partitionKey?.(operation.input);
    const known = byKey.get(key);
    if (known === undefined) byKey.set(key, { key, operations: [operation], steps: 0 });
    else known.operations.push(operation);
  }
  return [...byKey.values()];
}

function bytesOf<State, Input, Output>({ work }: Partition<State, Input, Output>): number {
  return work === undefined ? 0 : work.search.bytes + work.transitions.bytes;
}

function reportOf<State, Input, Output>(
  { key, operations, steps }: Partition<State, Input, Output>,
  verdict: Verdict,
  search: PartitionSearch<State, Input, Output> | undefined,
): PartitionReport<Input, Output> {
  const order = search?.order() ?? [];
  const linearization = order.flatMap((place) => operations[place] ?? []);
  return { key, operations, verdict, stepsTaken: steps, linearization };
}
