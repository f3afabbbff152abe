/** Result of a check: the verdict and the evidence for it. */
import type { Operation } from './history.js';

/**
 * Verdict on a history or on one of its partitions.
 *
 * - `linearizable`: an order exists that explains every answer; {@link PartitionReport.linearization} contains such an
 *   order.
 * - `not linearizable`: no such order exists.
 * - `unknown`: the search ended before it found the answer. Must not be treated as a pass.
 */
export type Verdict = 'linearizable' | 'not linearizable' | 'unknown';

/** Limit that ended a check early. */
export type Limit = 'steps' | 'time' | 'memory';

/**
 * Result for one partition: an independent part of the history, such as the operations on one key.
 *
 * @typeParam Input - Arguments of an operation.
 * @typeParam Output - Answer of an operation.
 */
export interface PartitionReport<Input, Output> {
  /** Key of the partition, from {@link Model.partitionKey}; `undefined` if the model has no partitions. */
  readonly key: string | number | undefined;
  /** Operations of the partition, in the order of the history. */
  readonly operations: readonly Operation<Input, Output>[];
  /**
   * Verdict on the partition. It is also `unknown` if the check stopped early because another partition is not
   * linearizable.
   */
  readonly verdict: Verdict;
  /** Number of operations that the search tried, including repeated attempts. */
  readonly stepsTaken: number;
  /**
   * Longest linearization that was found. For a linearizable partition it is complete: executing the operations on the
   * model in this order reproduces every recorded answer. It may omit operations with an unknown outcome, because they
   * may never have taken effect.
   */
  readonly linearization: readonly Operation<Input, Output>[];
}

/**
 * Place where linearization fails.
 *
 * @typeParam Input - Arguments of an operation.
 * @typeParam Output - Answer of an operation.
 */
export interface Failure<Input, Output> {
  /** Partition that has no linearization. */
  readonly partition: PartitionReport<Input, Output>;
  /**
   * The operation with the earliest answer that no order can explain together with all answers before it. Answers that
   * arrived later are taken into account too, if their operations were concurrent. If `isFirst` is `false`, this may be
   * an earlier operation instead.
   */
  readonly operation: Operation<Input, Output>;
  /**
   * Whether `operation` is known to be the first unexplained operation. `false` when finding that operation would have
   * taken much longer than reaching the verdict. The verdict is still correct, but a later operation could be the first
   * that cannot be explained.
   */
  readonly isFirst: boolean;
}

/**
 * The result of {@link checkHistory}.
 *
 * @typeParam Input - Arguments of an operation.
 * @typeParam Output - Answer of an operation.
 */
export interface CheckResult<Input, Output> {
  /** Verdict on the whole history. */
  readonly verdict: Verdict;
  /** Number of operations that were tried, over all partitions. */
  readonly stepsTaken: number;
  /** All partitions, in the order in which they first occur in the history. */
  readonly partitions: readonly PartitionReport<Input, Output>[];
  /** Place where linearization fails; present if and only if the verdict is `not linearizable`. */
  readonly failure?: Failure<Input, Output>;
  /** Limit that ended the check; present if and only if the verdict is `unknown`. */
  readonly limit?: Limit;
}
