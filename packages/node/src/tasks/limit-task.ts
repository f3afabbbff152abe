/** Gives a start or a recovery a time limit and an abort signal. */
import { type Clock, type Effect, InvalidArgumentError, SynodError } from '@synod/core';
import { checkSignal, deferred, onAbort, parseKnown, parseTimeout } from '@synod/core/toolkit';

/** Describes the work of {@link limitTask}. */
export interface LimitedTask {
  /** Its name in errors. */
  readonly what: string;
  /** The effect of giving up. Default `unknown`. */
  readonly effect?: Effect;
  /** The directory that it locks. If an abandoned task still uses this path, the new one waits for it. */
  readonly directory?: string | undefined;
  /** The caller's options, with the default of `directory`. */
  readonly options?: object & Pick<LimitedTask, 'directory'>;
  /** Default: the global timers. */
  readonly clock?: Pick<Clock, 'after'>;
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
  { what, effect = 'unknown', options, directory = options?.directory, clock = { after } }: LimitedTask,
  limits: { readonly timeoutMs?: number | undefined; readonly signal?: AbortSignal | undefined } = {},
  work: (signal: AbortSignal) => Promise<Value>,
): Promise<Value> {
  for (const name of limitNames)
    if (name in Object(options))
      throw new InvalidArgumentError(`${name} is not an option: call ${what}(options, { ${name} })`);
  const { timeoutMs, signal } = parseKnown(limits, 'limits', limitNames);
  checkSignal(signal);
  if (timeoutMs !== undefined) parseTimeout(timeoutMs, 'timeoutMs');
  const aborted = `${what} was aborted by its caller`;
  if (signal?.aborted) throw new SynodError({ code: 'ABORTED', message: aborted, cause: signal.reason });
  if (signal !== undefined && taskSignals.has(signal)) return await work(signal);

  const ending = new AbortController();
  const overdue = deferred<never>();
  const own = ending.signal;
  const end = (code: string, message: string) => {
    ending.abort(new SynodError({ code, message, effect, cause: signal?.reason }));
    cancels.push(clock.after(graceMs, () => overdue.reject(own.reason)));
  };
  const timeOut = () => end('TIMED_OUT', `${what} timed out after ${timeoutMs} ms: use a longer timeout`);
  const cancels = [onAbort(signal, () => end('ABORTED', aborted))];
  if (timeoutMs !== undefined) cancels.push(clock.after(timeoutMs, timeOut));
  taskSignals.add(own);
  const begin = () => (own.aborted ? Promise.reject(own.reason) : work(own));
  const running = Promise.resolve(abandoned.get(directory)).then(begin);
  try {
    return await Promise.race([running, overdue.promise]);
  } catch (error) {
    if (!own.aborted) throw error;
    const released = Promise.allSettled([abandoned.get(directory), running]);
    if (directory !== undefined) abandoned.set(directory, released);
    void released.then(() => abandoned.get(directory) === released && abandoned.delete(directory));
    throw own.reason;
  } finally {
    for (const cancel of cancels) cancel();
  }
}

function after(delayMs: number, callback: () => void): () => void {
  const timer = setTimeout(callback, delayMs);
  return () => clearTimeout(timer);
}
