/**
 * Order in which the timers of a machine fire: by due time, then in the order in which they were started. The timers
 * themselves are part of the state; this index is built from them after a restart.
 */
import { Timetable } from '@synod/core/memory';

interface Due {
  readonly atMs: number;
  readonly id: string;
}

/**
 * A binary heap of timers. Entries of cancelled and rescheduled timers are removed lazily: when they reach the top, or
 * when they make up more than half of the heap.
 */
export class TimerQueue {
  #heap = new Timetable<Due>();
  /** The current entry of each timer, in the order in which they were started. */
  readonly #current = new Map<string, Due>();

  /** Adds a timer, or reschedules it. */
  set(id: string, atMs: number): void {
    const due = { atMs, id };
    this.#current.delete(id);
    this.#current.set(id, due);
    this.#heap.put(atMs, due);
    if (this.#heap.size <= 2 * this.#current.size + 64) return;
    this.#heap = new Timetable();
    for (const each of this.#current.values()) this.#heap.put(each.atMs, each);
  }

  /** Removes a timer. */
  delete(id: string): void {
    this.#current.delete(id);
  }

  /** Returns the timer that fires next. */
  get next(): { readonly id: string; readonly atMs: number } | undefined {
    let first = this.#heap.next;
    while (first !== undefined && this.#current.get(first.id) !== first) {
      this.#heap.take();
      first = this.#heap.next;
    }
    return first;
  }
}
