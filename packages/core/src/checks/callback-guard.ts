/**
 * Calls functions provided by the user of a package. If a function throws or returns a promise that rejects, the error
 * is reported instead of being rethrown. Without this, an exception in a callback could interrupt the package's own
 * code halfway through a change, or end the process.
 */
import { describeThrown } from '../describe-value.js';

/** Describes a user callback that failed. */
export interface CallbackFailure {
  /** Name of the callback, such as `onPeerUp`. */
  readonly callback: string;
  /** Reason, in one line. */
  readonly reason: string;
  /** The thrown value or rejection reason. */
  readonly error: unknown;
}

/**
 * Calls user callbacks and reports their failures.
 *
 * @example
 * ```ts
 * const guard = new CallbackGuard(({ callback }) => console.log(callback, 'failed')); // prints: parse failed
 * guard.run('parse', () => JSON.parse('7')); // 7
 * guard.run('parse', () => JSON.parse('{')); // undefined
 * ```
 */
export class CallbackGuard {
  readonly #onFailure: (failure: CallbackFailure) => unknown;

  /** @param onFailure - Called for each failure. Exceptions that it throws are ignored. */
  constructor(onFailure: (failure: CallbackFailure) => unknown) {
    this.#onFailure = onFailure;
  }

  /**
   * Calls a callback.
   *
   * @param callback - Name of the callback, for the report.
   * @param call - Function that calls it.
   * @returns The callback's result, or `undefined` if it threw. A returned promise is not awaited, but its rejection is
   * reported.
   */
  run<Result>(callback: string, call: () => Result): Result | undefined {
    try {
      const result = call();
      describeAsyncValue(result, (error) => this.report(callback, error));
      return result;
    } catch (error) {
      this.report(callback, error);
      return undefined;
    }
  }

  /** Reports a failure that was detected elsewhere, such as a return value of the wrong type. */
  report(callback: string, error: unknown): void {
    try {
      describeAsyncValue(this.#onFailure({ callback, reason: describeThrown(error), error }));
    } catch {
      // The failure handler itself failed: there is nowhere left to report to.
    }
  }
}

/**
 * Detects whether a function's result is a promise or an iterator. Both deliver their values only after the function
 * has returned.
 *
 * @param value - Result of a synchronous user function.
 * @param rejected - Called when such a promise rejects. The rejection then counts as handled.
 * @returns A description of the value, or `undefined` if it is neither.
 */
export function describeAsyncValue(
  value: unknown,
  rejected: (reason: unknown) => void = () => undefined,
): string | undefined {
  if (value === null || (typeof value !== 'object' && typeof value !== 'function')) return undefined;
  if ('then' in value && typeof value.then === 'function') {
    // Handle the rejection here, because nobody else awaits the promise and an unhandled rejection ends the process.
    value.then(() => undefined, rejected);
    return 'a promise';
  }
  const isIterator = 'next' in value && typeof value.next === 'function';
  return isIterator && (Symbol.iterator in value || Symbol.asyncIterator in value)
    ? 'an iterator'
    : undefined;
}
