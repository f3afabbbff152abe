/** Retries requests that fail temporarily, as during an election or restart, and decides which errors allow a retry. */
import { type Clock, isSynodError, type SynodError } from '@synod/core';
import { onAbort } from '@synod/core/toolkit';
import {
  AbortedError,
  NotAdmittedError,
  OverloadedError,
  StateDisputedError,
  StateDivergedError,
  TimedOutError,
} from '../contracts/errors.js';
import type { Platform } from '../contracts/platform.js';
import { WorkQueue } from '../tasks/scheduler.js';

const delayMsMax = 40;
/**
 * Pause between attempts while the peers have not yet admitted this node to the cluster, in milliseconds. `wake` ends
 * the pause early when the node is admitted or learns of a leader.
 */
const admissionPauseMs = 1000;
/** Maximum number of requests that wait for their next attempt. */
const waitingMax = 16_384;
/**
 * Above this number of running requests, the scheduler spreads their continuations over several event-loop turns. One
 * event, such as an election, can settle all attempts at once, and resuming them together would block the event loop.
 */
const unpacedMax = 1024;

/** The requests of one node that wait for their next attempt. */
export class Retries {
  readonly #clock: Clock;
  /** Functions that end a pause. */
  readonly #waiting = new Set<() => void>();
  readonly #ended: AbortSignal;
  readonly #settled: WorkQueue;
  #running = 0;

  /** @param ended - Aborted when the node stops. Requests then reject with its reason instead of trying again. */
  constructor({ clock, scheduler }: Pick<Platform, 'clock' | 'scheduler'>, ended: AbortSignal) {
    this.#clock = clock;
    this.#ended = ended;
    this.#settled = new WorkQueue(scheduler);
  }

  /** Number of requests that are being attempted, or wait for their next attempt. */
  get running(): number {
    return this.#running;
  }

  /** Repeats `attempt` after a temporary error without effect, unless `isLasting`. Implements `ClusterNode.retry`. */
  async run<Value>(
    attempt: (timeoutMs: number) => Promise<Value>,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<Value> {
    const endMs = this.#clock.now() + timeoutMs;
    for (let delayMs = 1, leftMs = timeoutMs; ; delayMs = Math.min(2 * delayMs, delayMsMax)) {
      this.#ended.throwIfAborted();
      if (signal?.aborted === true) throw new AbortedError('the request', signal.reason);
      let failure: SynodError;
      this.#running++;
      try {
        return await attempt(Math.max(1, Math.ceil(leftMs)));
      } catch (error) {
        if (!isSynodError(error) || error.effect !== 'none' || !error.retryable || isLasting(error))
          throw error;
        if (this.#waiting.size >= waitingMax)
          throw new OverloadedError(`${this.#waiting.size} requests wait for a leader`);
        failure = error;
        const longMs = Math.min(admissionPauseMs, endMs - this.#clock.now());
        await this.pause(error instanceof NotAdmittedError ? Math.max(1, longMs) : delayMs, signal);
      } finally {
        if (this.#running > unpacedMax) await new Promise<void>((resume) => this.#settled.run(resume));
        this.#running--;
      }
      leftMs = endMs - this.#clock.now();
      if (leftMs > 0) continue;
      throw failure.code === 'TIMED_OUT'
        ? failure
        : new TimedOutError(`the request timed out (${failure.message})`);
    }
  }

  /** Resolves after a time, or earlier when a leader was elected, the node has ended or the signal is aborted. */
  pause(delayMs: number, signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const end = () => {
        cancel();
        ignoreSignal();
        this.#waiting.delete(end);
        resolve();
      };
      const cancel = this.#clock.after(delayMs, end);
      const ignoreSignal = onAbort(signal, end);
      this.#waiting.add(end);
    });
  }

  /** Ends all pauses. */
  wake(): void {
    for (const end of this.#waiting) end();
  }
}

/** Returns whether to give up on a retryable error: its cause outlasts a request, or retrying would make it worse. */
function isLasting(error: SynodError): boolean {
  if (error instanceof StateDivergedError || error instanceof StateDisputedError)
    return !error.awaitsComparison;
  return isOverLimit(error) || ['STATE_DIVERGED', 'STATE_DISPUTED'].includes(error.code);
}

/** Returns whether a request was refused because it exceeds a limit of size, load or disk space. A retry does not help. */
export function isOverLimit({ code }: SynodError): boolean {
  return code === 'TOO_LARGE' || code === 'OVERLOADED' || code === 'STORAGE_FULL';
}
