/** Spreads work over turns of the event loop. One event can wake thousands of calls, which would delay heartbeats. */
import type { Defer } from '@synod/core';

/** Time for the tasks of one turn, in milliseconds. */
const turnMs = 5;
/** What each task counts for the promise callbacks that follow it, so that at most 256 run in one turn. */
const callbacksMs = turnMs / 256;

/** A queue of tasks. It reads no clock, so it is deterministic in simulations. */
export class Pacer {
  /** The tasks that wait, oldest first. Only this class changes the list. */
  readonly waiting: (() => void)[] = [];
  readonly #defer: Defer;
  #spentMs = 0;

  /** @param defer - Starts the next turn. */
  constructor(defer: Defer) {
    this.#defer = defer;
  }

  /** Whether the time of this turn is used up. */
  get isPaused(): boolean {
    return this.#spentMs >= turnMs;
  }

  /** Counts work towards this turn. */
  spend(ms: number): void {
    if (this.isPaused) return;
    this.#spentMs += ms;
    if (this.isPaused) this.#defer(() => this.#resume());
  }

  /** Runs a task now if the turn has time, and otherwise after those that already wait. It must not throw. */
  run(task: () => void): void {
    if (this.isPaused) return void this.waiting.push(task);
    this.spend(callbacksMs);
    task();
  }

  #resume(): void {
    this.#spentMs = 0;
    let count = 0;
    while (!this.isPaused && count < this.waiting.length) this.run(this.waiting[count++] as () => void);
    this.waiting.splice(0, count);
  }
}
