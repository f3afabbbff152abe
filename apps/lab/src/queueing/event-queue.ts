/**
 * Event queue of the simulation: a binary heap ordered by time. Events with the same time run in the order in which
 * they were added.
 */
import { Timetable } from '@synod/core/memory';

/** A queue of scheduled events. */
export class EventQueue {
  readonly #events = new Timetable<() => void>();
  #nowMs = 0;

  /** The current simulated time. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /**
   * Schedules an event.
   *
   * @param inMs - Delay from now, in milliseconds.
   * @param run - The event.
   */
  plan(inMs: number, run: () => void): void {
    this.#events.put(this.#nowMs + inMs, run);
  }

  /**
   * Runs all events, including those that are added meanwhile.
   *
   * @param shouldContinue - Called before each event; `false` ends the run.
   */
  run(shouldContinue: () => boolean): void {
    while (Number.isFinite(this.#events.nextAt) && shouldContinue()) {
      this.#nowMs = this.#events.nextAt;
      this.#events.take()?.();
    }
  }
}
