/** Runs a long task, such as starting or recovering a node, with a time limit and an abort signal. */
import { type Clock, type Effect, InvalidArgumentError, SynodError } from '@synod/core';
import { checkSignal, deferred, onAbort, parseKnown, parseTimeout } from '@synod/core/toolkit';

/** Describes the work of {@link limitTask}. */
export interface LimitedTask {
  /** The name of the task in error messages. */
  readonly what: string;
  /** The `effect` of the error after a timeout or abort: whether anything may have changed. Default `unknown`. */
  readonly effect?: Effect;
  /** The directory that the task locks. The task first waits for any timed-out or aborted task that still uses it. */
  readonly directory?: string | undefined;
  /** The caller's options. They supply the default for `directory`, and must not contain `timeoutMs` or `signal`. */
  readonly options?: object & Pick<LimitedTask, 'directory'>;
  /** Default: the global timers. */
  readonly clock?: Pick<Clock, 'after'>;
}

/** Time that a task gets after a timeout or abort to release its resources or still succeed, in milliseconds. */
const graceMs = 100;
const limitNames = ['timeoutMs', 'signal'];
const taskSignals = new WeakSet<AbortSignal>();
/** The tasks that have outlasted their limits and still run, by directory. */
const abandoned = new Map<string | undefined, Promise<unknown>>();

/**
 * Runs work within the limits of a call, or rejects with `TIMED_OUT` or `ABORTED`.
 *
 * @param work - Receives a signal that is aborted on a timeout or abort, but never after success. The work must check
 * the signal before each permanent change. If it returns a resource that must be closed, it must also check after its
 * last `await`. A nested `limitTask` that is given this signal runs its work directly, without limits of its own.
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
