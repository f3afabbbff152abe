/** Delays on the clock of a platform. */
import type { Clock } from '@synod/core';
import { onAbort } from '@synod/core/toolkit';

/**
 * Resolves after a delay on a clock, or as soon as a signal is aborted. Never rejects.
 *
 * @param delayMs - Milliseconds from now, at least 0.
 */
export function sleep(clock: Clock, delayMs: number, signal?: AbortSignal): Promise<void> {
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
