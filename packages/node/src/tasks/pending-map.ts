/**
 * A map for values that are soon deleted again, such as pending calls.
 *
 * A `Map` with such values replaces its table after every few deletions. If the map is long-lived, V8 allocates the
 * tables in the old generation, and a replaced table still refers to the values that it had. Until the next full
 * collection, these values and everything that they refer to survive, so they move to the old generation too, and fill
 * it. Here a table refers only to a slot, which is emptied when its value is deleted.
 */
export class PendingMap<Value extends object> {
  readonly #slots = new Map<number, { value: Value | undefined }>();

  get size(): number {
    return this.#slots.size;
  }

  has(id: number): boolean {
    return this.#slots.has(id);
  }

  get(id: number): Value | undefined {
    return this.#slots.get(id)?.value;
  }

  set(id: number, value: Value): void {
    const slot = this.#slots.get(id);
    if (slot === undefined) this.#slots.set(id, { value });
    else slot.value = value;
  }

  /** Returns whether the id had a value. */
  delete(id: number): boolean {
    const slot = this.#slots.get(id);
    if (slot === undefined) return false;
    slot.value = undefined;
    return this.#slots.delete(id);
  }

  /** Returns the values in the order of their insertion. As with a `Map`, the iterator reflects later changes. */
  *values(): Generator<Value, undefined> {
    for (const { value } of this.#slots.values()) if (value !== undefined) yield value;
  }

  /** Like {@link values}, but with the ids. */
  *[Symbol.iterator](): Generator<[id: number, value: Value], undefined> {
    for (const [id, { value }] of this.#slots) if (value !== undefined) yield [id, value];
  }
}
