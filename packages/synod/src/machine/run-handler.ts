/** Runs handlers on the state. */
import { format } from 'node:util';
import { InvalidArgumentError, Random } from '@synod/core';
import { describeAsyncValue, timerDelayMsMax } from '@synod/core/toolkit';
import { warn } from '@synod/node/internal';
import { NotDeterministicError } from '../errors.js';
import type { Container } from '../state/container.js';
import { copyPlain } from '../state/plain-data.js';
import { replaceGlobal } from '../state/replace-global.js';
import { type Edits, Transaction } from '../state/transaction.js';
import type { WorkingTree } from '../state/working-tree.js';
import type { HandlerContext, LogLine } from './machine.js';
import { type Failure, failureOf } from './outcome.js';
import type { TimerRecord } from './timers.js';

/** A handler of a command or timer, or a view. */
export type Handler = (state: unknown, input: unknown, context?: object) => unknown;

/** A timer that a handler starts or cancels. */
interface TimerChange extends Pick<TimerRecord, 'name' | 'input'> {
  /** Delay in milliseconds; `undefined` to cancel the timer. */
  readonly ms: number | undefined;
}

/** Effects of a handler, which are not applied yet. */
export interface HandlerEffects {
  readonly result: unknown;
  readonly edits: Edits;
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
  readonly context: Pick<HandlerContext, 'now' | 'leaderToken' | 'epoch'> & {
    /** The timers that the handler may start. */
    readonly timers: object;
    readonly log: (line: LogLine) => void;
  };
}

/** Runs a handler, and leaves the state as it is. Fails if the handler throws, is asynchronous, or stores what is not plain data. */
export function runHandler(tree: WorkingTree, state: Container, run: HandlerRun): HandlerEffects | Failure {
  const transaction = new Transaction(tree);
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
  } catch (cause) {
    // Before the transaction ends, because the error may contain parts of the state.
    return failureOf(cause);
  } finally {
    transaction.close();
  }
}

/** Looks up one of the commands, timers or views of a machine. It can call the others through `this`. */
export function handlerOf(functions: unknown, name: string): Handler | undefined {
  const handlers = functions as Readonly<Record<string, Handler>>;
  return Object.hasOwn(handlers, name) ? handlers[name]?.bind(handlers) : undefined;
}

/** Present while {@link withoutExit} runs. */
let refuseExit: (() => never) | undefined;

/**
 * Runs code of the application, in which the functions that end the process throw instead. Code that has imported `kill`
 * or `exit` by name still calls the originals, of which the first calls `_kill` and the second emits an event.
 */
export function withoutExit<Value>(nameOf: () => string, run: () => Value): Value {
  if (refuseExit !== undefined) return run();
  const { exitCode, emit } = process;
  const restores = ['exit', 'abort', 'kill', '_kill', 'emit'].map((name) => {
    const original = Reflect.get(process, name);
    return replaceGlobal(process, name, (...values: unknown[]) => {
      if (name !== 'emit' || values[0] === 'exit') refuseExit?.();
      return Reflect.apply(original, process, values);
    });
  });
  refuseExit = () => {
    const message = `${nameOf()} has called process.exit, abort or kill, which would end one leader after another: throw an error instead`;
    Object.assign(process, { _exiting: false, exitCode });
    warn(message);
    throw new Error(message);
  };
  // The application can notice a listener, so it is used only if `emit` cannot be replaced.
  const listens = process.emit === emit && !Object.isFrozen(process);
  if (listens) process.prependListener('exit', refuseExit);
  try {
    return run();
  } finally {
    if (listens) process.off('exit', refuseExit);
    refuseExit = undefined;
    for (const restore of restores) restore();
  }
}

/** Returns the context of one run of a handler. All its properties are its own, so that a handler can spread it. */
function contextOf(run: HandlerRun, changes: TimerChange[]): object {
  const { index, timer } = run;
  const { now, leaderToken, epoch } = run.context;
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
    log: (...values: unknown[]) => {
      try {
        // This also handles the rejection of an asynchronous logger.
        describeAsyncValue(run.context.log({ handler: run.name, now, index, message: format(...values) }));
      } catch {
        // A broken logger must not fail the call.
      }
    },
  };
}

function changeOf(run: HandlerRun, name: string, input: unknown, ms: number | undefined): TimerChange {
  const { timers } = run.context;
  if (typeof name === 'string' && Object.hasOwn(timers, name))
    return { name, input: copyPlain(input, `the input of the timer ${name}`), ms };
  const names = Object.keys(timers).join(', ');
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
