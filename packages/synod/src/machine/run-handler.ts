/** Runs handlers on the state, and checks that they are deterministic. */
import { compareBytes, Random } from '@synod/core';
import { describeAsyncValue } from '@synod/core/internal';
import { NotDeterministicError } from '../errors.js';
import { encode } from '../state/codec.js';
import type { Container } from '../state/container.js';
import type { Edit } from '../state/draft-owner.js';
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
  readonly edits: readonly Edit[];
  readonly timers: readonly TimerChange[];
}

/** A handler with its input. */
export interface HandlerRun {
  /** Name, for messages. */
  readonly name: string;
  /** Calls the handler. */
  readonly call: (state: unknown, input: unknown, timers: TimerChange[]) => unknown;
  readonly input: unknown;
  /** Whether the handler is run twice and cannot use clocks. */
  readonly isChecked: boolean;
}

/**
 * Runs a handler.
 *
 * @param state - The state, which stays as it is.
 * @returns Its effects.
 * @throws whatever the handler throws; {@link NotDeterministicError} and PlainDataError.
 */
export function runHandler(state: Container, run: HandlerRun): HandlerEffects {
  if (!run.isChecked) return attempt(state, run);
  // The handler may change its input, which must not affect the second run.
  const input = copyPlain(run.input, 'the input');
  const first = withoutClocks(() => attempt(state, run));
  const second = withoutClocks(() => attempt(state, { ...run, input }));
  if (compareBytes(summaryOf(first), summaryOf(second)) === 0) return first;
  throw new NotDeterministicError(
    `${run.name} had different effects when it was run again on the same state: do not use random ` +
      'numbers or variables outside of the state. The context has random(), now and index',
  );
}

function attempt(state: Container, { name, call, input }: HandlerRun): HandlerEffects {
  const transaction = new Transaction();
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

function summaryOf({ result, edits, timers }: HandlerEffects): Uint8Array {
  return encode([result, edits.map((edit) => edit.summary()), timers]);
}

/**
 * Creates the function `random` of a context.
 *
 * @param seed - A number that is different for each handler call, and the same on all nodes.
 */
export function seededRandom(seed: number): () => number {
  let random: Random | undefined;
  return () => {
    random ??= new Random(seed);
    return random.float();
  };
}

// Detects handlers that use the platform's clock or random numbers. These values differ between the nodes.

const realDate = globalThis.Date;

/** A `Date` that can only be created from a given time. */
const fixedDate = new Proxy(realDate, {
  apply: () => refuse('Date()', 'now'),
  construct: (target, args: unknown[], self) =>
    args.length === 0 ? refuse('new Date()', 'new Date(now)') : Reflect.construct(target, args, self),
  get: (target, name) => (name === 'now' ? () => refuse('Date.now()', 'now') : Reflect.get(target, name)),
});

const refusedEffects = {
  setTimeout: () => refuse('setTimeout()', 'after()'),
  setInterval: () => refuse('setInterval()', 'after()'),
  fetch: () => {
    throw new NotDeterministicError(
      'a handler used fetch(), which would run on every node and again after a restart: fetch before the call, or after node.watch',
    );
  },
};

/**
 * Runs a function. While it runs, any use of the clock, `Math.random`, timers or `fetch` throws an error.
 *
 * @param run - A synchronous function.
 */
export function withoutClocks<Value>(run: () => Value): Value {
  const { Date: date, setTimeout, setInterval, fetch } = globalThis;
  const { random } = Math;
  const { now } = performance;
  globalThis.Date = fixedDate;
  Math.random = () => refuse('Math.random()', 'random()');
  performance.now = () => refuse('performance.now()', 'now');
  Object.assign(globalThis, refusedEffects);
  try {
    return run();
  } finally {
    globalThis.Date = date;
    Object.assign(globalThis, { setTimeout, setInterval, fetch });
    Math.random = random;
    performance.now = now;
  }
}

function refuse(used: string, instead: string): never {
  throw new NotDeterministicError(
    `a handler used ${used}, which differs between the nodes: use ${instead} from the context, the handler's third argument`,
  );
}
