/**
 * An operation as its client observed it: a time interval with arguments and an answer (Herlihy and Wing,
 * "Linearizability: a correctness condition for concurrent objects", 1990, section 2.1).
 */
import { describeValue, InvalidArgumentError, parseObject } from '@synod/core';

/**
 * One operation of a history.
 *
 * @typeParam Input - Arguments of the operation.
 * @typeParam Output - Answer of the operation.
 */
export interface Operation<Input, Output> {
  /** The caller: a client, thread or connection. Used only in rendered timelines. */
  readonly process: number | string;
  /** Arguments of the operation. */
  readonly input: Input;
  /** Answer of the operation; `undefined` when it is unknown or the operation has none. */
  readonly output: Output | undefined;
  /** Time of the call, in any unit that all operations of the history share. */
  readonly calledAt: number;
  /**
   * Time of the answer, not before `calledAt`. `Infinity` when the outcome is unknown (a timeout, a crash): the
   * operation may take effect at any time after its call, or never. If one operation is answered at the same time at
   * which another is called, the two operations count as concurrent.
   */
  readonly returnedAt: number;
}

/** @throws InvalidArgumentError when the call time is not finite, or the operation was answered before its call. */
export function checkInterval(operation: Operation<unknown, unknown>, position: number): void {
  const { calledAt, returnedAt } = parseObject(operation, `operation ${position}`);
  if (!Number.isFinite(calledAt)) {
    throw new InvalidArgumentError(
      `operation ${position} was called at ${describeValue(calledAt)}: pass a finite number`,
    );
  }
  if (!(typeof returnedAt === 'number' && returnedAt >= calledAt)) {
    throw new InvalidArgumentError(
      `operation ${position} was called at ${calledAt} and answered at ${describeValue(returnedAt)}: ` +
        'pass a time that is not before the call, or Infinity if the outcome is unknown',
    );
  }
}
