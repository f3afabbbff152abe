/** Limits how much work this process has in progress. The rest waits in the order of its arrival. */
import { type Deferred, deferred } from '@synod/core/toolkit';
import { waitAtMost } from './cancellation.js';

interface Waiter extends Deferred<void> {
  readonly weight: number;
}

/** A counting semaphore whose waits can be cancelled. Each operation takes constant time. */
export class Semaphore {
  readonly #capacity: number;
  readonly #waiting = new Set<Waiter>();
  /** Stays at the oldest waiter. A new iterator would have to skip the places of all that have left. */
  readonly #oldest = this.#waiting.values();
  #used = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Whether nothing is taken, and so nobody waits. */
  get isUnused(): boolean {
    return this.#used === 0;
  }

  /** Takes a share if any capacity is left. So a share that exceeds the capacity can be taken too. */
  tryTake(weight = 1): boolean {
    if (this.#used >= this.#capacity) return false;
    this.#used += weight;
    return true;
  }

  /** Waits for a share after {@link tryTake} has failed. Returns false if the time has passed or the signal was aborted. */
  async wait(limitMs: number, signal: AbortSignal | undefined, weight = 1): Promise<boolean> {
    const waiter = { weight, ...deferred() };
    this.#waiting.add(waiter);
    await waitAtMost(limitMs, signal, waiter.promise);
    return !this.#waiting.delete(waiter);
  }

  release(weight = 1): void {
    this.#used -= weight;
    while (this.#waiting.size > 0 && this.#used < this.#capacity) {
      const waiter = this.#oldest.next().value as Waiter;
      this.#waiting.delete(waiter);
      this.#used += waiter.weight;
      waiter.resolve();
    }
  }
}
