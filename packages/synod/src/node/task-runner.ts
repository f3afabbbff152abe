/** Runs the application's `whileLeading` tasks during one leadership, and reports when they have ended. */
import { AsyncResource } from 'node:async_hooks';
import type { Clock } from '@synod/core';
import { describeThrown, onAbort } from '@synod/core/toolkit';
import { sleep } from '@synod/node/internal/tasks';
import type { LeaderTask } from './node.js';
import type { TaskLease } from './task-lease.js';

/** Delay before a task that failed runs again, in milliseconds. It doubles with each failure. */
const retryMs = 100;
const retryMsMax = 10_000;
/** How long a node that closes waits until the log says that its tasks have ended, in milliseconds. */
const releaseMsMax = 1000;

/** The tasks of one leadership. */
export class TaskRunner {
  readonly #clock: Clock;
  readonly #lease: TaskLease;
  readonly #jobFailed: (message: string, thrown: unknown) => void;
  /** The calls of tasks that have not settled. These promises never reject. */
  readonly #calls = new Set<Promise<void>>();
  #ended: Promise<void> | undefined;

  /** @param jobFailed - Reports a task that has thrown. */
  constructor(clock: Clock, lease: TaskLease, jobFailed: (message: string, thrown: unknown) => void) {
    this.#clock = clock;
    this.#lease = lease;
    this.#jobFailed = jobFailed;
  }

  /** Starts a task, and starts it again after a failure or an expiry of the lease, until `leading` is aborted. Never rejects. */
  async run(task: LeaderTask, leading: AbortSignal): Promise<void> {
    const clock = this.#clock;
    for (let delayMs = retryMs; !leading.aborted; delayMs = Math.min(2 * delayMs, retryMsMax)) {
      const startMs = clock.now();
      // The request for a token can fail, for example during a migration. The loop then retries after the delay.
      const token = await this.#lease.acquire(leading).catch(() => undefined);
      if (token !== undefined && !leading.aborted) await this.#runOnce(task, token, leading);
      if (clock.now() - startMs > retryMsMax) delayMs = retryMs;
      await sleep(clock, delayMs, leading);
    }
  }

  /** Waits for the aborted tasks, and then lets the next leader start its own. Never rejects. */
  end(): Promise<void> {
    // Deferred, so that the signals of all tasks are aborted first, also of those that have already returned.
    this.#ended ??= Promise.resolve()
      .then(() => Promise.all(this.#calls))
      .then(() => this.#lease.release());
    return this.#ended;
  }

  /** Like {@link TaskRunner.end}, but with a time limit, because a task may ignore its signal or wait for `close` itself. */
  async close(timeoutMs: number): Promise<void> {
    const endMs = this.#clock.now() + timeoutMs;
    const ended = this.end();
    if (await this.#waitAtMost(Math.min(timeoutMs, this.#lease.durationMs), Promise.all(this.#calls)))
      await this.#waitAtMost(Math.min(endMs - this.#clock.now(), releaseMsMax), ended);
  }

  async #runOnce(task: LeaderTask, token: number, leading: AbortSignal): Promise<void> {
    // Each run has its own signal, so that work left over from a failed run is aborted before the next run.
    const run = new AbortController();
    const { signal } = run;
    const ignoreLeading = onAbort(
      leading,
      AsyncResource.bind(() => run.abort()),
    );
    const call = (async () => void (await task({ signal, token })))()
      .catch((error: unknown) => {
        if (signal.aborted) return;
        const reason = describeThrown(error);
        this.#jobFailed(`a task of whileLeading failed, and will be started again: ${reason}`, error);
        run.abort();
      })
      .finally(() => this.#calls.delete(call));
    this.#calls.add(call);
    await this.#lease.keep(token, signal);
    ignoreLeading();
    run.abort();
    if (!leading.aborted) await this.#waitAtMost(this.#lease.durationMs, call, leading);
  }

  /** Returns whether `done` has resolved before the time limit and the signal. */
  async #waitAtMost(ms: number, done: Promise<unknown>, signal?: AbortSignal): Promise<boolean> {
    const waiting = new AbortController();
    const ignore = signal && onAbort(signal, () => waiting.abort());
    const expired = sleep(this.#clock, Math.max(0, Math.ceil(ms)), waiting.signal).then(() => false);
    const isDone = await Promise.race([done.then(() => true), expired]);
    ignore?.();
    waiting.abort();
    return isDone;
  }
}
