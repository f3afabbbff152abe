/** Runs handlers on the state. */
import { format } from 'node:util';
import { InvalidArgumentError, Random } from '@synod/core';
import { describeAsyncValue, timerDelayMsMax } from '@synod/core/toolkit';
import { NotDeterministicError } from '../errors.js';
import type { Container } from '../state/container.js';
import type { Draft } from '../state/draft.js';
import { copyPlain } from '../state/plain-data.js';
import { Transaction } from '../state/transaction.js';
import type { LogLine } from './machine.js';
import { unwatched } from './platform-watch.js';
import type { Handler } from './versions.js';

/** A timer that waits. */
export interface TimerRecord {
  readonly name: string;
  readonly input: unknown;
  readonly dueMs: number;
  /** Number of times in a row that the handler has thrown. */
  readonly failures: number;
}

/** A timer that a handler starts or cancels. */
interface TimerChange {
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

/** A handler with its input, and what its context is made of. */
export interface HandlerRun {
  /** Name, for messages. */
  readonly name: string;
  readonly handler: Handler;
  readonly input: unknown;
  readonly index: number;
  /** The timer that fires, if the handler is not a command. */
  readonly timer: TimerRecord | undefined;
  readonly root: { readonly nowMs: number; readonly leaderToken?: number; readonly epoch?: number };
  /** The timers that the handler may start. */
  readonly timers: ReadonlyMap<string, unknown>;
  readonly log: (line: LogLine) => void;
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
 * @throws whatever the handler throws; {@link NotDeterministicError} when it is asynchronous; and PlainDataError.
 */
export function runHandler(
  state: Container,
  run: HandlerRun,
  transaction = new Transaction(),
): HandlerEffects {
  const { name, handler, input } = run;
  const timers: TimerChange[] = [];
  try {
    const value = transaction.run(state, handler, input, contextOf(run, timers));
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

/** Returns the context of one run of a handler. All its properties are its own, so that a handler can spread it. */
function contextOf(run: HandlerRun, changes: TimerChange[]): object {
  const { index, timer } = run;
  const { nowMs: now, leaderToken = 0, epoch = 0 } = run.root;
  let random: Random | undefined;
  const after = (ms: number, name: string, input: unknown) =>
    void changes.push(changeOf(run, name, input, parseDelay(ms, name)));
  return {
    now,
    index,
    leaderToken,
    epoch,
    failures: timer?.failures,
    after,
    again: timer && ((ms: number) => after(ms, timer.name, timer.input)),
    cancel: (name: string, input: unknown) => void changes.push(changeOf(run, name, input, undefined)),
    random: () => {
      random ??= new Random(index);
      return random.float();
    },
    log: (...values: unknown[]) =>
      unwatched(() => {
        try {
          run.log({ handler: run.name, now, index, message: format(...values) });
        } catch {
          // A logger can fail on one node only, so its error must not reach the handler.
        }
      }),
  };
}

function changeOf({ timers }: HandlerRun, name: string, input: unknown, ms: number | undefined): TimerChange {
  if (timers.has(name)) return { name, input: copyPlain(input, `the input of the timer ${name}`), ms };
  const names = [...timers.keys()].join(', ');
  throw new InvalidArgumentError(
    `there is no timer ${JSON.stringify(name)}: ${names === '' ? 'the machine has none' : `the timers are ${names}`}`,
  );
}

function parseDelay(ms: number, timer: string): number {
  if (typeof ms === 'number' && ms >= 1 && ms <= timerDelayMsMax) return Math.ceil(ms);
  throw new InvalidArgumentError(
    `the delay of the timer ${timer} is ${ms}: it must be from 1 to ${timerDelayMsMax} milliseconds`,
  );
}
