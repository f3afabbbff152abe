/**
 * Runs the deferred work of all groups in one callback, so that a thousand groups that tick at the same time do not
 * schedule a thousand callbacks.
 */
import type { Defer } from '@synod/core';

/**
 * Creates a {@link Defer} that collects callbacks and runs them together, in one call of the underlying `defer`.
 *
 * @param defer - The underlying function. Callbacks must not throw.
 */
export function sharedTurns(defer: Defer): Defer {
  let waiting: (() => void)[] = [];
  return (callback) => {
    waiting.push(callback);
    if (waiting.length > 1) return;
    defer(() => {
      const turn = waiting;
      waiting = [];
      for (const each of turn) each();
    });
  };
}
