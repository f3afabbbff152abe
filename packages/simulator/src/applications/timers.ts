/** Makes the timers of Node.js events of the simulated process that starts them. */
import { AsyncLocalStorage } from 'node:async_hooks';
import timers from 'node:timers';
import promises from 'node:timers/promises';
import util from 'node:util';
import { SynodError } from '@synod/core';
import type { Globals } from './globals.js';
import type { Host, Process } from './host.js';

type Callback = (...args: unknown[]) => void;
/** Schedules a callback, and returns a function that cancels it. */
type Schedule = (run: () => void) => () => void;

/** Replaces all timers for the processes of one run. */
export function replaceTimers(globals: Globals): void {
  // This comes first, because Node.js loads these functions at their first use, and they then keep `setTimeout`.
  for (const name of ['debounce', 'throttle'])
    globals.replace(util, name, () => {
      const message = `util.${name}() uses real timers, which a simulation cannot replace: use setTimeout`;
      throw new SynodError({ code: 'UNSUPPORTED', message });
    });
  replaceCallbackTimers(globals);
  replacePromiseTimers(globals);
  globals.replace(AbortSignal, 'timeout', ({ host }, delayMs: number) => {
    const controller = new AbortController();
    const reason = () => new DOMException('The operation was aborted due to timeout', 'TimeoutError');
    after(host, delayMs)(AsyncLocalStorage.bind(() => controller.abort(reason())));
    return controller.signal;
  });
  // Make `nextTick` a simulated event. A real tick could run too late, after `World` has started its next event.
  globals.replace(process, 'nextTick', ({ host }, run: Callback, ...args: unknown[]) => {
    host.later(
      0,
      AsyncLocalStorage.bind(() => run(...args)),
    );
  });
}

function replaceCallbackTimers(globals: Globals): void {
  const numbered: Timer[] = [];
  const start = (schedule: Schedule, run: Callback, args: unknown[]) => {
    const timer: Timer = new Timer(schedule, () => run.apply(timer, args), numbered);
    return timer;
  };
  for (const owner of [globalThis, timers]) {
    globals.replace(owner, 'setTimeout', ({ host }, run: Callback, delayMs: number, ...args: unknown[]) =>
      start(after(host, delayMs), run, args),
    );
    globals.replace(owner, 'setInterval', ({ host }, run: Callback, delayMs: number, ...args: unknown[]) => {
      const timer: Timer = start(after(host, delayMs), () => run.apply(timer.refresh(), args), []);
      return timer;
    });
    globals.replace(owner, 'setImmediate', ({ host }, run: Callback, ...args: unknown[]) =>
      start((fire) => host.later(50, fire), run, args),
    );
    // Like Node.js, ignore a value that is not a timer, such as 0.
    for (const name of ['clearTimeout', 'clearInterval', 'clearImmediate'])
      globals.replace(owner, name, (_, timer: Partial<Timer> | number | string | undefined) => {
        (typeof timer === 'object' ? timer : numbered[Number(timer) - 1])?.close?.();
      });
  }
}

function replacePromiseTimers(globals: Globals): void {
  globals.replace(promises, 'setTimeout', sleep);
  globals.replace(promises, 'setImmediate', (process, value, options) => sleep(process, 0, value, options));
  globals.replace(promises, 'setInterval', async function* (process, delayMs: number, value, options) {
    for (;;) yield await sleep(process, delayMs, value, options);
  });
  globals.replace(promises.scheduler, 'wait', (process, delayMs, options) =>
    sleep(process, delayMs, undefined, options),
  );
  globals.replace(promises.scheduler, 'yield', (process) => sleep(process, 0));
}

function sleep(
  { host }: Process,
  delayMs: number,
  value?: unknown,
  { signal }: { readonly signal?: AbortSignal } = {},
): Promise<unknown> {
  return new Promise((resolve, reject) => {
    const schedule = after(host, delayMs);
    const cancel = schedule(() => {
      signal?.removeEventListener('abort', abort);
      resolve(value);
    });
    const abort = () => {
      cancel();
      const error = new Error('The operation was aborted', { cause: signal?.reason });
      reject(Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' }));
    };
    if (signal?.aborted) abort();
    else signal?.addEventListener('abort', abort, { once: true });
  });
}

/** Like Node.js, waits for 1 ms if the delay is out of range. */
function after({ clock }: Host, delayMs: number): Schedule {
  return (run) => clock.after(delayMs >= 1 && delayMs < 2 ** 31 ? delayMs : 1, run);
}

/** Takes the place of `Timeout` and `Immediate`. Its callback runs in the async context in which it was created. */
class Timer {
  readonly #start: () => () => void;
  readonly #numbered: Timer[];
  /** Cancels the callback; `undefined` once the timer is closed. */
  #cancel: (() => void) | undefined;
  #number: number | undefined;
  #hasRef = true;

  /** @param numbered - The timers that were converted to a number, which is their position from 1. */
  constructor(schedule: Schedule, run: () => void, numbered: Timer[]) {
    const fire = AsyncLocalStorage.bind(run);
    this.#start = () => schedule(fire);
    this.#numbered = numbered;
    this.#cancel = this.#start();
  }

  refresh(): this {
    this.#cancel?.();
    this.#cancel &&= this.#start();
    return this;
  }

  close(): this {
    this.#cancel?.();
    this.#cancel = undefined;
    return this;
  }

  ref(): this {
    this.#hasRef = true;
    return this;
  }

  unref(): this {
    this.#hasRef = false;
    return this;
  }

  hasRef(): boolean {
    return this.#hasRef;
  }

  [Symbol.dispose](): void {
    this.close();
  }

  [Symbol.toPrimitive](): number {
    this.#number ??= this.#numbered.push(this);
    return this.#number;
  }
}
