/** A first-in, first-out queue with access by position. It avoids `Array.shift`, which is slow on long arrays. */
export class Queue<Item> {
  #items: (Item | undefined)[] = [];
  #first = 0;

  get length(): number {
    return this.#items.length - this.#first;
  }

  /** Returns the item at a position, counted from the oldest one; `undefined` if there is none. */
  at(position: number): Item | undefined {
    return position >= 0 && position < this.length ? this.#items[this.#first + position] : undefined;
  }

  push(item: Item): void {
    this.#items.push(item);
  }

  /** Removes the oldest item, which must exist. */
  shift(): void {
    this.#items[this.#first++] = undefined;
    if (this.#first < 64 + this.length) return;
    this.#items = this.#items.slice(this.#first);
    this.#first = 0;
  }
}
