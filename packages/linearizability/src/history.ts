/**
 * Histories of operations as their clients observed them: time intervals with arguments and answers (Herlihy and Wing,
 * "Linearizability: a correctness condition for concurrent objects", 1990, section 2.1).
 */
import { InvalidArgumentError } from '@synod/core';
import { describeValue, parseObject } from '@synod/core/toolkit';
import type { Model } from './model.js';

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

/** An operation of any model. */
export type AnyOperation = Operation<unknown, unknown>;

/** @throws InvalidArgumentError when the call time is not finite, or the operation was answered before its call. */
export function checkInterval(operation: AnyOperation, position: number): void {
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

/** Identifies a call until it has ended; returned by {@link History.invoke}. */
export type CallId = number;

interface Call<Input, Output> {
  readonly operation: Operation<Input, Output>;
  outcome: 'none yet' | 'ok' | 'fail' | 'info';
}

/**
 * Records a history while the operations run. The caller supplies the times. Each call ends in one of four ways:
 *
 * - {@link History.ok}: the operation was answered.
 * - {@link History.fail}: the operation definitely had no effect and never will. It is left out of the history.
 * - {@link History.info}: the outcome is unknown, as after a timeout, a lost connection or a crash. The operation may
 *   take effect later, or never.
 * - None of these methods is called: the same as `info`.
 *
 * A refusal that reveals something about the state, such as a compare-and-set that found another value, is an answer:
 * record it with `ok`. For a `SynodError`, use `fail` if its `effect` is `'none'`, and `info` if its `effect` is
 * `'unknown'`.
 *
 * @typeParam Input - Arguments of an operation.
 * @typeParam Output - Answer of an operation.
 * @example
 * ```ts
 * const model = register();
 * const history = History.for(model);
 * const write = history.invoke('client 1', { type: 'write', value: 5 }, 0);
 * const read = history.invoke('client 2', { type: 'read' }, 3);
 * history.ok(read, 5, 7);
 * history.info(write);
 * checkHistory(model, history.operations()).verdict; // 'linearizable'
 * ```
 */
export class History<Input, Output> {
  readonly #calls: Call<Input, Output>[] = [];

  /**
   * Creates a history with the types of a model. Otherwise the same as `new History()`.
   *
   * @typeParam State - State of one partition of the model.
   * @typeParam Input - Arguments of an operation.
   * @typeParam Output - Answer of an operation.
   */
  static for<State, Input, Output>(_model: Model<State, Input, Output>): History<Input, Output> {
    return new History();
  }

  /**
   * Records a call.
   *
   * @param process - The caller. A process with two overlapping calls gets two rows in the rendered timeline.
   * @param at - Time of the call, in any unit; all times of a history must come from the same clock.
   * @returns Id of the call, with which to record its end.
   * @throws InvalidArgumentError when the time is not a finite number.
   */
  invoke(process: number | string, input: Input, at: number): CallId {
    const operation = {
      process,
      input,
      output: undefined,
      calledAt: at,
      returnedAt: Number.POSITIVE_INFINITY,
    };
    checkInterval(operation, this.#calls.length);
    return this.#calls.push({ operation, outcome: 'none yet' }) - 1;
  }

  /**
   * Records an answer.
   *
   * @param output - The answer; `undefined` if the operation has none.
   * @param at - Time of the answer.
   * @throws InvalidArgumentError when the call has already ended, or the time is before the call.
   */
  ok(call: CallId, output: Output | undefined, at: number): void {
    const operation = { ...this.#unsettled(call).operation, output, returnedAt: at };
    if (at === Number.POSITIVE_INFINITY) {
      throw new InvalidArgumentError(
        `call ${call} was answered at Infinity: use info() for an unknown outcome`,
      );
    }
    checkInterval(operation, call);
    this.#calls[call] = { operation, outcome: 'ok' };
  }

  /**
   * Records that an operation definitely had no effect and never will.
   *
   * @throws InvalidArgumentError when the call has already ended.
   */
  fail(call: CallId): void {
    this.#unsettled(call).outcome = 'fail';
  }

  /**
   * Records that the outcome of an operation is unknown.
   *
   * @throws InvalidArgumentError when the call has already ended.
   */
  info(call: CallId): void {
    this.#unsettled(call).outcome = 'info';
  }

  /**
   * Returns the operations recorded so far, in the order of calls, for {@link checkHistory}. Calls that have not ended
   * have an unknown outcome.
   */
  operations(): readonly Operation<Input, Output>[] {
    return this.#calls.filter(({ outcome }) => outcome !== 'fail').map(({ operation }) => ({ ...operation }));
  }

  #unsettled(id: CallId): Call<Input, Output> {
    const call = this.#calls[id];
    if (call === undefined)
      throw new InvalidArgumentError(`call ${id} is unknown: pass an id that invoke() returned`);
    if (call.outcome !== 'none yet') {
      throw new InvalidArgumentError(`call ${id} already has the outcome ${call.outcome}: record only one`);
    }
    return call;
  }
}
