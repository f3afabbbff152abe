/** Runs handlers on the state. */
import { describeAsyncValue } from '@synod/core/internal';
import { NotDeterministicError } from '../errors.js';
import type { Container } from '../state/container.js';
import type { Draft } from '../state/draft.js';
import { copyPlain } from '../state/plain-data.js';
import { Transaction } from '../state/transaction.js';

/** A timer that a handler starts or cancels. */
export interface TimerChange {
  readonly name: string;
  readonly input: unknown;
  /** Delay in milliseconds; `undefined` to cancel the timer. */
  readonly ms: number | undefined;
}

/** Effects of a handler, which are not applied yet. */
export interface HandlerEffects {
  readonly result: unknown;
  readonly edits: readonly Draft[];
  readonly timers: readonly TimerChange[];
}

/** A handler with its input. */
export interface HandlerRun {
  /** Name, for messages. */
  readonly name: string;
  /** Calls the handler. */
  readonly call: (state: unknown, input: unknown, timers: TimerChange[]) => unknown;
  readonly input: unknown;
}

/** A way to run handlers, with or without checks. */
export interface HandlerChecks {
  /** Runs a handler whose effects will be applied. */
  run(state: Container, run: HandlerRun): HandlerEffects;
  /** Tries a call before it is sent, and throws to refuse it. */
  rehearse?(state: Container, run: HandlerRun): void;
}

/**
 * Runs a handler.
 *
 * @param state - The state, which stays as it is.
 * @returns Its effects.
 * @throws whatever the handler throws; {@link NotDeterministicError} when it is asynchronous; and PlainDataError.
 */
export function runHandler(
  state: Container,
  { name, call, input }: HandlerRun,
  transaction = new Transaction(),
): HandlerEffects {
  const timers: TimerChange[] = [];
  try {
    const value = transaction.run(state, (view) => call(view, input, timers));
    const late = describeAsyncValue(value);
    if (late !== undefined)
      throw new NotDeterministicError(
        `${name} returned ${late}: a handler must do everything before it returns. Finish asynchronous work before the ` +
          'call, and pass its result as input',
      );
    return { result: copyPlain(value, `the result of ${name}`), edits: transaction.settle(), timers };
  } finally {
    transaction.close();
  }
}
