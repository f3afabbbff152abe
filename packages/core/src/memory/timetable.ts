/** Queue of timers or simulated events. A binary heap, because a simulation has millions of events. */

/** A scheduled item. */
interface Planned<Item> {
  readonly at: number;
  /** Items with the same time are returned in the order in which they were added. */
  readonly order: number;
  readonly item: Item;
}

/** A priority queue ordered by time, in any unit. Items with the same time keep their order. */
export class Timetable<Item> {
  readonly #heap: Planned<Item>[] = [];
  #order = 0;

  /** Number of items. */
  get size(): number {
    return this.#heap.length;
  }

  /** The next item, which stays in the queue. */
  get next(): Item | undefined {
    return this.#heap[0]?.item;
  }

  /** Time of the next item; `Infinity` when there is none. */
  get nextAt(): number {
    return this.#heap[0]?.at ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Schedules an item.
   *
   * @param at - Its time.
   * @param item - The item.
   */
  put(at: number, item: Item): void {
    const heap = this.#heap;
    const planned = { at, order: this.#order++, item };
    let place = heap.length;
    heap.push(planned);
    while (place > 0) {
      const parent = (place - 1) >> 1;
      const other = heap[parent];
      if (other === undefined || !comesBefore(planned, other)) break;
      heap[place] = other;
      place = parent;
    }
    heap[place] = planned;
  }

  /** Removes and returns the next item. */
  take(): Item | undefined {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (first === undefined || last === undefined || heap.length === 0) return first?.item;
    let place = 0;
    for (;;) {
      let child = 2 * place + 1;
      const left = heap[child];
      const right = heap[child + 1];
      if (left === undefined) break;
      let least = left;
      if (right !== undefined && comesBefore(right, left)) {
        least = right;
        child++;
      }
      if (!comesBefore(least, last)) break;
      heap[place] = least;
      place = child;
    }
    heap[place] = last;
    return first.item;
  }
}

function comesBefore<Item>(left: Planned<Item>, right: Planned<Item>): boolean {
  return left.at < right.at || (left.at === right.at && left.order < right.order);
}
