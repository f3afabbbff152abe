/** Pauses of a process. */
import type { EventQueue } from '../event-queue.js';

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
