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
  /**
   * Yields the oldest waiter. A `Set` iterator also sees elements that are added later, so it can be reused. A new
   * iterator for each release would be slower, because it has to skip the slots of deleted elements.
   */
  readonly #oldest = this.#waiting.values();
  #used = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** Whether nothing is taken, and so nobody waits. */
  get isUnused(): boolean {
    return this.#used === 0;
  }

  /** Number of callers that wait for capacity. */
  get waiters(): number {
    return this.#waiting.size;
  }

  /** Takes `weight` units, or returns false if no capacity is left. The last caller may overshoot the capacity. */
  tryTake(weight = 1): boolean {
    if (this.#used >= this.#capacity) return false;
    this.#used += weight;
    return true;
  }

  /** Waits for `weight` units after {@link tryTake} has failed. Returns false on timeout or abort. */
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
