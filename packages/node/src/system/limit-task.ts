/** Limits starts and recoveries. It has its own entry point, because the limit includes the loading of their code. */
import { resolve } from 'node:path';
import { type Clock, type Effect, InvalidArgumentError, SynodError } from '@synod/core';
import { deferred, onAbort, parseKnown } from '@synod/core/toolkit';
import { type CallOptions, checkCall } from '../calls/call-table.js';
import { simulated } from './simulated-parts.js';
import { systemClock } from './system-clock.js';

/** Describes the work of {@link limitTask}. */
export interface Task {
  readonly what: string;
  /** The effect of giving up. Default `unknown`. */
  readonly effect?: Effect;
  /** The directory that it locks. The task first waits for an abandoned one on this directory. */
  readonly directory?: string | undefined;
  /** The caller's options, with the default of `directory`. */
  readonly options?: { readonly directory: string };
  readonly clock?: Clock;
}

/** Time after its limit in which a task can release what it holds, or still succeed, in milliseconds. */
const graceMs = 100;
const limitNames = ['timeoutMs', 'signal'];
const taskSignals = new WeakSet<AbortSignal>();
/** The tasks that have outlasted their limits and still run, by directory. */
const abandoned = new Map<string | undefined, Promise<unknown>>();

/**
 * Runs work within the limits of a call, or rejects with `TIMED_OUT` or `ABORTED`.
 *
 * @param work - Its signal is aborted at the limit, and never after success. It must check the signal before a lasting
 * change, and after its last wait if it returns something to close. A task that is limited by this signal is part of the work.
 */
export async function limitTask<Value>(
  { what, effect = 'unknown', options, directory = options?.directory, clock = systemClock }: Task,
  limits: CallOptions = {},
  work: (signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  for (const name of limitNames)
    if (name in Object(options))
      throw new InvalidArgumentError(`${name} is not an option: call ${what}(options, { ${name} })`);
  const { timeoutMs, signal } = checkCall(what, parseKnown(limits, 'limits', limitNames));
  if (signal !== undefined && taskSignals.has(signal)) return await work(signal);
  const [ending, overdue, key] = [new AbortController(), deferred<never>(), keyOf(directory)];
  const end = (code: string, message: string) => {
    ending.abort(new SynodError({ code, message, effect, cause: signal?.reason }));
    cancels.push(clock.after(graceMs, () => overdue.reject(ending.signal.reason)));
  };
  const timeOut = () => end('TIMED_OUT', `${what} timed out after ${timeoutMs} ms: use a longer timeout`);
  const cancels = [onAbort(signal, () => end('ABORTED', `${what} was aborted by its caller`))];
  if (timeoutMs !== undefined && Number.isFinite(timeoutMs)) cancels.push(clock.after(timeoutMs, timeOut));
  taskSignals.add(ending.signal);
  const running = Promise.resolve(abandoned.get(key)).then(() => {
    ending.signal.throwIfAborted();
    return work(ending.signal);
  });
  try {
    return await Promise.race([running, overdue.promise]);
  } catch (error) {
    if (!ending.signal.aborted) throw error;
    const released = Promise.allSettled([abandoned.get(key), running]);
    if (key !== undefined) abandoned.set(key, released);
    void released.then(() => abandoned.get(key) === released && abandoned.delete(key));
    throw ending.signal.reason;
  } finally {
    for (const cancel of cancels) cancel();
  }
}

/** Simulated processes share this module, but not their disks. The work itself reports a wrong path. */
function keyOf(directory: string | undefined): string | undefined {
  try {
    return directory === undefined || simulated('openPlatform') ? undefined : resolve(directory);
  } catch {
    return undefined;
  }
}
