/** Runs a task of the application during one leadership, and starts it again when it fails. */
import type { Clock } from '@synod/core';
import { describeThrown, sleep } from '@synod/core/internal';
import type { LeaderTasks } from './leader-tasks.js';
import type { LeaderTask } from './node.js';
import { warn } from './node-warnings.js';

/** Delay before a task that failed runs again, in milliseconds. It doubles with each failure. */
const retryMs = 100;
const retryMsMax = 10_000;

/** Runs the task until it has succeeded or the leadership has ended. Never rejects. */
export async function runTask(
  task: LeaderTask,
  leader: LeaderTasks,
  leading: AbortSignal,
  clock: Clock,
): Promise<void> {
  let delayMs = retryMs;
  while (!leading.aborted) {
    const startMs = clock.now();
    // A full disk or a migration can delay the token.
    const token = await leader.token().catch(() => undefined);
    if (leading.aborted) return;
    if (token !== undefined && (await runOnce(task, token, leading))) return;
    if (clock.now() - startMs > retryMsMax) delayMs = retryMs;
    await sleep(clock, delayMs, leading);
    delayMs = Math.min(2 * delayMs, retryMsMax);
  }
}

/** Returns whether the task needs no further run. */
async function runOnce(task: LeaderTask, token: number, leading: AbortSignal): Promise<boolean> {
  // Each run has its own signal, so that what a failed run has started ends before the next run.
  const run = new AbortController();
  const abort = () => run.abort();
  leading.addEventListener('abort', abort);
  try {
    await task({ signal: run.signal, token });
    return true;
  } catch (error) {
    if (leading.aborted) return true;
    leading.removeEventListener('abort', abort);
    abort();
    warn(`a task of whileLeading failed, and will be started again: ${describeThrown(error)}`);
    return false;
  }
}
