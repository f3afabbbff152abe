/**
 * Weighted round robin in O(log n), by stride scheduling (Waldspurger and Weihl, 1995): the turns of an entry are
 * 1 / weight apart in virtual time. This distance is the entry's stride. A binary heap yields the earliest turn.
 */

/** An entry of a {@link TurnQueue}. Only the queue changes these fields. */
export interface TurnEntry {
  /** Above 0. */
  weight: number;
  /** Virtual time of the next turn. */
  dueAt: number;
  /** Index in the heap; -1 while the entry is not in the queue. */
  place: number;
}

/** Virtual time restarts at 0 after this many strides, because adding a stride to a large time loses precision. */
const stridesMax = 2 ** 20;

/** Gives turns to entries in proportion to their weights. */
export class TurnQueue<Entry extends TurnEntry> {
  /** The entries, in the order of the heap. */
  readonly entries: Entry[] = [];
  #now = 0;

  /** Returns the entry whose turn it is, and schedules its next turn. */
  next(): Entry | undefined {
    const entry = this.entries[0];
    if (entry === undefined) return undefined;
    this.#now = entry.dueAt;
    this.schedule(entry, 1);
    return entry;
  }

  /** Adds an entry whose first turn comes after the fraction `wait` of its stride. */
  add(entry: Entry, weight: number, wait: number): void {
    entry.weight = weight;
    this.#put(entry, this.entries.length);
    this.schedule(entry, wait);
  }

  /** Changes the weight of an entry in the queue. An entry that was halfway to its next turn remains halfway. */
  setWeight(entry: Entry, weight: number): void {
    if (weight === entry.weight) return;
    const wait = (entry.dueAt - this.#now) * entry.weight;
    entry.weight = weight;
    this.schedule(entry, wait);
  }

  /** Removes an entry that is in the queue. */
  remove(entry: Entry): void {
    const last = this.entries.pop();
    if (last !== undefined && last !== entry) this.#sift(last, entry.place);
    entry.place = -1;
  }

  /** Sets the next turn of an entry in the queue to `wait` strides from now. */
  schedule(entry: Entry, wait: number): void {
    if (this.#now * entry.weight > stridesMax) {
      for (const each of this.entries) each.dueAt -= this.#now;
      this.#now = 0;
    }
    entry.dueAt = this.#now + wait / entry.weight;
    this.#sift(entry, entry.place);
  }

  /** Moves an entry up or down from a place until the heap is in order. */
  #sift(entry: Entry, from: number): void {
    const { entries } = this;
    let place = from;
    while (place > 0) {
      const parent = entries[(place - 1) >> 1];
      if (parent === undefined || parent.dueAt <= entry.dueAt) break;
      this.#put(parent, place);
      place = (place - 1) >> 1;
    }
    for (let left = 2 * place + 1; left < entries.length; left = 2 * place + 1) {
      const right = Math.min(left + 1, entries.length - 1);
      const earlier = left + Number((entries[right]?.dueAt ?? 0) < (entries[left]?.dueAt ?? 0));
      const child = entries[earlier];
      if (child === undefined || child.dueAt > entry.dueAt) break;
      this.#put(child, place);
      place = earlier;
    }
    this.#put(entry, place);
  }

  #put(entry: Entry, place: number): void {
    this.entries[place] = entry;
    entry.place = place;
  }
}
