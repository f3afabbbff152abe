/**
 * Order in which the timers of a machine fire: by due time, then in the order in which they were started. The timers
 * themselves are part of the state; this index is built from them after a restart.
 */

interface Due {
  readonly atMs: number;
  readonly order: number;
  readonly id: string;
}

/**
 * A binary heap of timers. Entries of cancelled and rescheduled timers are removed lazily: when they reach the top, or
 * when they make up more than half of the heap.
 */
export class TimerQueue {
  #heap: Due[] = [];
  /** The current entry of each timer. */
  readonly #current = new Map<string, Due>();
  #count = 0;

  /** Adds a timer, or reschedules it. */
  set(id: string, atMs: number): void {
    const due = { atMs, order: ++this.#count, id };
    this.#current.set(id, due);
    this.#heap.push(due);
    this.#rise(this.#heap.length - 1);
    // A sorted array is a heap.
    if (this.#heap.length > 2 * this.#current.size + 64)
      this.#heap = [...this.#current.values()].sort((left, right) => (isBefore(left, right) ? -1 : 1));
  }

  /** Removes a timer. */
  delete(id: string): void {
    this.#current.delete(id);
  }

  /** Returns the timer that fires next. */
  get next(): { readonly id: string; readonly atMs: number } | undefined {
    let first = this.#heap[0];
    while (first !== undefined && this.#current.get(first.id) !== first) {
      this.#removeFirst();
      first = this.#heap[0];
    }
    return first;
  }

  #removeFirst(): void {
    const last = this.#heap.pop();
    if (last === undefined || this.#heap.length === 0) return;
    this.#heap[0] = last;
    this.#sink(0);
  }

  #rise(from: number): void {
    let position = from;
    while (position > 0) {
      const parent = (position - 1) >> 1;
      if (!this.#swapIfBefore(position, parent)) return;
      position = parent;
    }
  }

  #sink(from: number): void {
    let position = from;
    for (;;) {
      const left = 2 * position + 1;
      const child = isBefore(this.#heap[left + 1], this.#heap[left]) ? left + 1 : left;
      if (!this.#swapIfBefore(child, position)) return;
      position = child;
    }
  }

  #swapIfBefore(child: number, parent: number): boolean {
    const [lower, upper] = [this.#heap[child], this.#heap[parent]];
    if (lower === undefined || upper === undefined || !isBefore(lower, upper)) return false;
    this.#heap[child] = upper;
    this.#heap[parent] = lower;
    return true;
  }
}

function isBefore(left: Due | undefined, right: Due | undefined): boolean {
  if (left === undefined || right === undefined) return false;
  return left.atMs === right.atMs ? left.order < right.order : left.atMs < right.atMs;
}
