/** The timer of a call, which lets an answer that has arrived in time win. */
import type { Clock } from './contracts/clock.js';

/** A timer that is late by less than this many milliseconds counts as punctual. */
const lateMsMin = 2;
/** An extension is as long as the timer was late, up to `msMax`. The event loop can be blocked again during it. */
const extension = { msMax: 500, countMax: 3 };

/**
 * Calls a function when a call has had no answer for some time. After a blocked event loop, timers run before the answers
 * that have arrived meanwhile are read. So a late timer is extended by as much as it was late, by at most 500 ms, and at
 * most three times.
 *
 * @param timeoutMs - Milliseconds from now, at least 0.
 * @returns Function that cancels the timer if it has not fired yet.
 */
export function afterCallTimeout(clock: Clock, timeoutMs: number, onTimeout: () => void): () => void {
  let dueMs = clock.now() + timeoutMs;
  let extensions = 0;
  const check = (): void => {
    const nowMs = clock.now();
    const extraMs = Math.min(nowMs - dueMs, extension.msMax);
    if (extraMs < lateMsMin || extensions++ === extension.countMax) return onTimeout();
    dueMs = nowMs + extraMs;
    cancel = clock.after(extraMs, check);
  };
  let cancel = clock.after(timeoutMs, check);
  return () => cancel();
}
