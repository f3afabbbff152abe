/** Signals and time limits: the options that carry them, and waits that obey them. */
import type { Clock } from '@synod/core';
import {
  afterCallTimeout,
  checkSignal,
  onAbort,
  parseKnown,
  parseTimeout,
  timerDelayMsMax,
} from '@synod/core/toolkit';
import { abortError, EtcdError } from './errors.js';

/** Options of every operation that waits for the store. */
export interface CallOptions {
  /** Cancels the operation, which then rejects with `ABORTED`. */
  readonly signal?: AbortSignal | undefined;
  /** Time limit in milliseconds, including retries. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/** Options of an iteration that has no end of its own. */
export interface StreamOptions {
  /** Ends the iteration without an error, as `break` and closing the client do. */
  readonly signal?: AbortSignal | undefined;
}

/** The global clock and timers. */
export const systemClock: Clock = {
  now: () => performance.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
};

/** Default time that calls like `client.share` wait for the store before they resolve and go on in the background. */
export const startPatienceMs = 2000;

/**
 * Checks `signal` and `timeoutMs`, and that there are no unknown options.
 *
 * @param names - All allowed options.
 */
export function parseOptions<Options extends CallOptions>(
  options: Options,
  names: readonly string[] = ['signal', 'timeoutMs'],
): Options {
  const { signal, timeoutMs } = parseKnown(options, 'options', names);
  checkSignal(signal);
  if (timeoutMs !== undefined) parseTimeout(timeoutMs, 'timeoutMs');
  return options;
}

/**
 * An abort signal that is also aborted when any of its parent signals is. Always call `end`, which removes the
 * listeners from the parents. Unlike `AbortSignal.any`, it can also end and time out, and is faster.
 */
export class Scope {
  readonly #controller = new AbortController();
  readonly #cleanUps: (() => void)[] = [];
  readonly signal: AbortSignal = this.#controller.signal;

  constructor(...parents: readonly (AbortSignal | undefined)[]) {
    for (const parent of parents) if (parent !== undefined) this.follow(parent);
  }

  /** Ends the scope when a signal is aborted. */
  follow(parent: AbortSignal): void {
    if (parent.aborted) this.end(parent.reason);
    if (!this.signal.aborted) this.#cleanUps.push(onAbort(parent, () => this.end(parent.reason)));
  }

  /** Ends the scope with `TIMED_OUT` after a time, if one is given. `problem` says what has not happened by then. */
  limit(timeoutMs: number | undefined, problem: string): this {
    if (timeoutMs === undefined || this.signal.aborted) return this;
    this.#cleanUps.push(systemClock.after(timeoutMs, () => this.#timeOut(timeoutMs, problem)));
    return this;
  }

  /**
   * Like {@link Scope.limit}, but for calls to the store. If the event loop was blocked, the limit is extended briefly,
   * so that responses that arrived in the meantime are read before the call times out.
   */
  limitCall(timeoutMs: number | undefined, problem: string): this {
    if (timeoutMs === undefined || this.signal.aborted) return this;
    this.#cleanUps.push(afterCallTimeout(systemClock, timeoutMs, () => this.#timeOut(timeoutMs, problem)));
    return this;
  }

  /** Aborts the signal. Only the first call has an effect. */
  end(reason: unknown = 'ended'): void {
    for (const cleanUp of this.#cleanUps.splice(0)) cleanUp();
    this.#controller.abort(reason);
  }

  #timeOut(timeoutMs: number, problem: string): void {
    this.end(new EtcdError('TIMED_OUT', `${problem} within ${timeoutMs} ms`));
  }
}

/** One time limit and signal for all steps of an operation. The time runs from when the object is created. */
export class Deadline {
  readonly #signal: AbortSignal | undefined;
  readonly #timeoutMs: number;
  readonly #endMs: number;

  constructor({ signal, timeoutMs }: CallOptions, defaultMs: number) {
    this.#signal = signal;
    this.#timeoutMs = timeoutMs ?? defaultMs;
    this.#endMs = performance.now() + this.#timeoutMs;
  }

  /** The options for the next call to the store. */
  get remaining(): CallOptions {
    return { signal: this.#signal, timeoutMs: Math.max(1, Math.ceil(this.#endMs - performance.now())) };
  }

  /**
   * Waits for the application's schema to validate a value. Rejects with `TIMED_OUT` at the deadline. Also rejects
   * if the signal is aborted. The validation itself cannot be interrupted.
   */
  async validated<Value>(validation: Promise<Value>): Promise<Value> {
    const wrapped = validation.then((value) => ({ value }));
    const result = await waitAtMost(this.#endMs - performance.now(), this.#signal, wrapped);
    if (this.#signal?.aborted) throw abortError(this.#signal);
    // Check the clock too, because the timer cannot fire while a slow validation blocks the thread.
    if (result !== undefined && performance.now() <= this.#endMs) return result.value;
    throw new EtcdError('TIMED_OUT', `a value was not validated within ${this.#timeoutMs} ms`);
  }
}

/**
 * Waits for a promise, but at most for a time and until a signal is aborted.
 *
 * @param limitMs - May be infinite.
 * @param promise - If omitted, the function just sleeps.
 * @returns The promise's value, or `undefined` if the wait ended before.
 */
export function waitAtMost<Value>(
  limitMs: number,
  signal?: AbortSignal,
  promise?: Promise<Value>,
): Promise<Value | undefined> {
  let stopListening: () => void;
  let timer: NodeJS.Timeout;
  return new Promise<Value | undefined>((resolve, reject) => {
    const giveUp = () => resolve(undefined);
    stopListening = onAbort(signal, giveUp);
    // One timer lasts at most 24.8 days, so a longer wait needs several.
    const setTimer = (leftMs: number) => {
      if (leftMs > timerDelayMsMax)
        timer = setTimeout(() => setTimer(leftMs - timerDelayMsMax), timerDelayMsMax);
      else timer = setTimeout(giveUp, Math.max(leftMs, 0));
    };
    setTimer(limitMs);
    promise?.then(resolve, reject);
    if (signal?.aborted) giveUp();
  }).finally(() => {
    stopListening();
    clearTimeout(timer);
  });
}

/** Returns the pause before a retry in milliseconds: exponential up to half a second, with jitter. */
export function backoffMs(failures: number): number {
  return Math.min(10 * 2 ** failures, 500) * (0.5 + Math.random() / 2);
}

/**
 * Returns an iterable that runs a generator for each iteration. The iteration ends without an error when one of the
 * signals is aborted or `return` is called. A plain generator would ignore `return` while it waits.
 */
export function cancellable<Value>(
  signals: readonly (AbortSignal | undefined)[],
  generate: (signal: AbortSignal) => AsyncIterable<Value>,
): AsyncIterable<Value> {
  async function* run(scope: Scope): AsyncGenerator<Value, undefined> {
    try {
      for await (const value of generate(scope.signal)) {
        if (scope.signal.aborted) return;
        yield value;
      }
    } catch (error) {
      if (!scope.signal.aborted) throw error;
    } finally {
      scope.end();
    }
  }
  return {
    [Symbol.asyncIterator]() {
      const scope = new Scope(...signals);
      const values = run(scope);
      return {
        next: () => values.next(),
        return() {
          scope.end();
          return values.return(undefined);
        },
      };
    },
  };
}
