/** Counts the application's writes in flight, so that a closing node can let them finish. */
import type { Clock, NodeId, SynodError } from '@synod/core';
import { ClosedError } from '../contracts/errors.js';
import { sleep } from '../tasks/sleep.js';
import type { FloodLimit } from './flood-limit.js';

/** Interval at which a closing node checks whether its writes have finished, in milliseconds. */
const pollMs = 5;

/** The open calls of `submit`, `propose` and `retry` on one node, and the writes that peers have forwarded to it. */
export class OpenWrites {
  readonly #id: NodeId;
  readonly #limit: FloodLimit;
  #writes = 0;
  #retries = 0;
  #refusal: ClosedError | undefined;

  constructor(id: NodeId, limit: FloodLimit) {
    this.#id = id;
    this.#limit = limit;
  }

  /**
   * Counts a new write until {@link OpenWrites.end}, or returns the reason to refuse it. A closing node refuses new
   * writes, except while a call of `retry` is in progress, because the write may be one of that call's attempts.
   */
  begin(): SynodError | undefined {
    if (this.#refusal !== undefined && this.#retries === 0) return this.#refusal;
    const overload = this.#limit.refusal(this.#writes);
    if (overload === undefined) this.#writes++;
    return overload;
  }

  /** Ends a write that {@link OpenWrites.begin} has accepted. */
  readonly end = (): void => {
    this.#writes--;
  };

  /** Runs one write, unless it is refused. */
  run<Value>(write: () => Promise<Value>): Promise<Value> {
    const refusal = this.begin();
    if (refusal !== undefined) return Promise.reject(refusal);
    const outcome = write();
    outcome.then(this.end, this.end);
    return outcome;
  }

  /** Runs a call that makes several attempts. */
  async runRetry<Value>(retry: () => Promise<Value>): Promise<Value> {
    if (this.#refusal !== undefined) throw this.#refusal;
    this.#retries++;
    try {
      return await retry();
    } finally {
      this.#retries--;
    }
  }

  /** Refuses new calls (see `begin` for the exception). Waits for open ones, at most until `endMs` or the node ends. */
  async drain(clock: Clock, endMs: number, ended: AbortSignal): Promise<void> {
    this.#refusal = new ClosedError(`node ${this.#id}`);
    while (this.#writes + this.#retries > 0 && clock.now() < endMs && !ended.aborted)
      await sleep(clock, pollMs, ended);
  }
}
