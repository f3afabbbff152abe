/** A timeout for calls. If the event loop was blocked, it waits longer, so that answers that arrived can be read. */
import type { Clock } from './contracts/clock.js';

/** A timer that fires less than this many milliseconds late is not extended. */
const lateMsMin = 2;
/** Maximum length and number of extensions. Several may be needed, because the event loop can block again. */
const extension = { msMax: 500, countMax: 3 };

/**
 * Calls `onTimeout` when a call has had no answer for `timeoutMs`. When a blocked event loop resumes, Node.js runs its
 * timers first, and only then reads the answers that have arrived. A timer that fires late is therefore extended by as
 * much as it was late, up to 500 ms. It is extended at most three times.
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
