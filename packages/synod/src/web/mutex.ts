/** Runs asynchronous tasks one at a time, in the order of their arrival. */
import { onAbort } from '@synod/core/toolkit';

/** A lock with a queue that a waiting task can leave. */
export class Mutex {
  /** The function that starts each task. The first task is running. */
  readonly #queue = new Set<() => void>();

  /** Whether no task runs or waits. */
  get isIdle(): boolean {
    return this.#queue.size === 0;
  }

  /**
   * Runs a task after the earlier ones have ended.
   *
   * @param signal - Ends the wait with its reason. It has no effect on a task that runs.
   */
  async run<Result>(task: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    signal?.throwIfAborted();
    const { promise: turn, resolve: start } = Promise.withResolvers<void>();
    const ignoreSignal = onAbort(signal, start);
    try {
      if (this.#queue.add(start).size > 1) await turn;
      signal?.throwIfAborted();
      return await task();
    } finally {
      ignoreSignal();
      this.#queue.delete(start);
      // Has no effect if that task has been started before.
      this.#queue.values().next().value?.();
    }
  }
}
