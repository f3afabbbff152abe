/** The pauses between the attempts of a client: exponential backoff with full jitter. */
import type { Clock } from '@synod/core';
import { onAbort } from '@synod/core/toolkit';

/** The longest pause after the first failed attempt, and after any number of them, in milliseconds. */
interface PauseLimits {
  readonly baseMs: number;
  readonly delayMsMax: number;
}

/**
 * Returns a function that waits for a random time, whose limit doubles with each call. It resolves at once when one of
 * the signals is aborted.
 *
 * @param random - Returns a number from 0 to 1.
 */
export function createPauses(
  { baseMs, delayMsMax }: PauseLimits,
  clock: Clock,
  random: () => number,
  signals: readonly AbortSignal[],
): () => Promise<void> {
  let limitMs = baseMs;
  return async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const stops = [
      clock.after(random() * limitMs, resolve),
      ...signals.map((each) => onAbort(each, resolve)),
    ];
    limitMs = Math.min(2 * limitMs, delayMsMax);
    if (!signals.some(({ aborted }) => aborted)) await promise;
    for (const stop of stops) stop();
  };
}
