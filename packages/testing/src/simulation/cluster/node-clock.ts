/** Clock and pauses of a process. Ticks that occur during a pause are reported to its engine later, as missed. */
import type { EventQueue } from '../event-queue.js';

export class NodeClock {
  readonly #onTick: (missed: number) => void;
  #missed = 0;

  /** @param onTick - Passes a tick to the engine, with the number of ticks missed before it. */
  constructor(onTick: (missed: number) => void) {
    this.#onTick = onTick;
  }

  /** Called at every tick. */
  tick(isPaused: boolean): void {
    if (isPaused) this.#missed++;
    else this.#report();
  }

  /**
   * Reports all missed ticks. Required before a lease is used, because the engine computes the lease's validity from
   * ticks.
   */
  catchUp(): void {
    if (this.#missed === 0) return;
    this.#missed--;
    this.#report();
  }

  /** Number of ticks that are not reported yet. */
  get missed(): number {
    return this.#missed;
  }

  /** Adds several ticks at once, as after the machine was suspended. */
  addTicks(ticks: number): void {
    this.#missed += ticks;
    this.catchUp();
  }

  /** Resets the clock when the process restarts. */
  restart(): void {
    this.#missed = 0;
  }

  #report(): void {
    const missed = this.#missed;
    this.#missed = 0;
    this.#onTick(missed);
  }
}

/** Pauses a process, as a long garbage collection or a suspended machine does, and delays its events. */
export class ProcessPause {
  readonly #queue: EventQueue;
  readonly #delayed: (() => void)[] = [];
  #untilUs = 0;

  constructor(queue: EventQueue) {
    this.#queue = queue;
  }

  get isActive(): boolean {
    return this.#untilUs > this.#queue.nowUs;
  }

  /** Pauses the process. */
  begin(forUs: number): void {
    this.#untilUs = this.#queue.nowUs + forUs;
    this.#queue.after(forUs, () => {
      if (!this.isActive) this.end();
    });
  }

  /** Ends the pause. The delayed events occur now, in their order. */
  end(): void {
    this.#untilUs = 0;
    for (const run of this.#delayed.splice(0)) this.#queue.after(0, run);
  }

  /** Delays a callback until the pause ends. */
  delay(run: () => void): void {
    this.#delayed.push(run);
  }
}
