/** Reports the errors of listeners and background tasks, which have no caller that could receive them. */
import { inspect } from 'node:util';
import { describeAsyncValue, emitWarning } from '@synod/core/toolkit';

/**
 * Returns a function that runs a task and never throws, because an error in the event loop would end the process. The
 * first exception or rejection becomes a process warning.
 *
 * @param what - Names the task in the warning.
 */
export function guarded<Input = void>(what: string, task: (input: Input) => unknown): (input: Input) => void {
  let hasThrown = false;
  const report = (error: unknown): void => {
    if (hasThrown) return;
    hasThrown = true;
    emitWarning(`${what} threw; its later errors are not reported`, {
      code: 'LISTENER_FAILED',
      detail: inspect(error),
    });
  };
  return (input) => {
    try {
      describeAsyncValue(task(input), report);
    } catch (error) {
      report(error);
    }
  };
}
