/**
 * Spreads expensive reads over several event-loop iterations. Many reads can become ready at once, because they share a
 * read barrier. Running them together would hold all their results in memory and delay heartbeats.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Call } from '../wire/rpc.js';

/** Time budget for reads per event-loop iteration, in milliseconds. Further reads wait for the next iteration. */
const turnMsMax = 10;
/** Estimated encoding speed. Responses are encoded later, so that time cannot be measured here. */
const bytesPerMs = 512 * 1024;

/** Runs the queries of one node. */
export class ReadPacer {
  #spentMs = 0;
  #pause: Promise<void> | undefined;

  /**
   * Runs a query once the time budget allows, unless the call has ended by then. `bytesOf` returns the size of a
   * result.
   */
  async run<Result>(
    call: Pick<Call, 'signal'>,
    query: () => Result,
    bytesOf?: (result: Result) => number,
  ): Promise<Result> {
    while (this.#pause !== undefined) {
      await this.#pause;
      call.signal.throwIfAborted();
    }
    const startMs = performance.now();
    try {
      const result = query();
      this.#spentMs += (bytesOf?.(result) ?? 0) / bytesPerMs;
      return result;
    } finally {
      this.#spentMs += performance.now() - startMs;
      if (this.#spentMs > turnMsMax)
        this.#pause = nextTurn().then(() => {
          this.#spentMs = 0;
          this.#pause = undefined;
        });
    }
  }
}
