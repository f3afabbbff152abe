/** Promises for the packages around the engines: those that are settled from outside, and delays. */
import { type AbortSource, onAbort } from './abort-listeners.js';
import type { Clock } from './contracts/clock.js';

/** A promise with the functions that settle it. */
export interface Deferred<Value> {
  /** The promise. A rejection that nobody awaits does not count as unhandled. */
  readonly promise: Promise<Value>;
  /** Resolves the promise. */
  readonly resolve: (value: Value) => void;
  /** Rejects the promise. */
  readonly reject: (error: unknown) => void;
}

/** Creates a {@link Deferred}, like `Promise.withResolvers`, which Node.js 20 lacks. */
export function deferred<Value = void>(): Deferred<Value> {
  let settle: Omit<Deferred<Value>, 'promise'> = { resolve: () => undefined, reject: () => undefined };
  const promise = new Promise<Value>((resolve, reject) => {
    settle = { resolve, reject };
  });
  promise.catch(() => undefined);
  return { promise, resolve: settle.resolve, reject: settle.reject };
}

/**
 * Resolves after a delay on a clock, or as soon as a signal is aborted. Never rejects.
 *
 * @param delayMs - Milliseconds from now, at least 0.
 */
export function sleep(
  clock: Clock,
  delayMs: number,
  signal?: AbortSource & { readonly aborted: boolean },
): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      cancel();
      ignoreSignal();
      resolve();
    };
    const ignoreSignal = onAbort(signal, end);
    const cancel = clock.after(signal?.aborted === true ? 0 : delayMs, end);
  });
}
