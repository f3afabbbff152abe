/** Virtual time: a queue of events, ordered by time and then by insertion. */
import { FingerprintBuilder } from '@synod/core';
import { Timetable } from '@synod/core/memory';
import { invariant } from '@synod/core/toolkit';

/**
 * Clock and event queue of a simulation. Times are integers in microseconds.
 *
 * @internal
 */
export class EventQueue {
  readonly #events = new Timetable<() => void>();
  readonly #trace = new FingerprintBuilder();
  #nowUs = 0;
  #ran = 0;

  /** Current virtual time. */
  get nowUs(): number {
    return this.#nowUs;
  }

  /** Number of events that were executed. */
  get ran(): number {
    return this.#ran;
  }

  /** Mixes a value into the digest that `traceHash` returns. */
  trace(what: number): void {
    this.#trace.number(what);
  }

  /** Digest of all events so far. Equal runs have equal digests. */
  traceHash(): string {
    return this.#trace.digest();
  }

  /** Schedules a callback after a delay in microseconds. */
  after(delayUs: number, run: () => void): void {
    this.#events.put(this.#nowUs + Math.max(0, Math.floor(delayUs)), run);
  }

  /** Executes events until a time, or until a condition holds. Returns whether the condition holds. */
  runTo(untilUs: number, reached: () => boolean = () => false): boolean {
    while (!reached()) if (!this.runNext(untilUs)) return reached();
    return true;
  }

  /**
   * Executes the next event.
   *
   * @param untilUs - Events after this time are not executed.
   * @returns `false` when there is no event up to this time. The clock is then set to `untilUs`.
   */
  runNext(untilUs: number): boolean {
    const atUs = this.#events.nextAt;
    const run = atUs > untilUs ? undefined : this.#events.take();
    if (run === undefined) {
      this.#nowUs = Math.max(this.#nowUs, untilUs);
      return false;
    }
    invariant(atUs >= this.#nowUs, 'an event must not be scheduled in the past');
    this.#nowUs = atUs;
    this.#ran++;
    this.#trace.number(atUs);
    run();
    return true;
  }
}
