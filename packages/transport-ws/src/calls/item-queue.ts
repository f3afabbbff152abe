/** The items of a stream that have arrived, but are not read yet. */
import { ByteReader, ByteWriter } from '@synod/core';
import { ownBytes } from './payload.js';

/** Shorter items share one buffer. An array takes 200 bytes of heap, and a window holds 8,000 empty items. */
const ownArrayBytesMin = 16 * 1024;

/** A queue of encoded items, whose memory is close to their size. */
export class ItemQueue {
  /** Number of items. */
  length = 0;
  /** Has an entry for each of the older items: whether it is long, and otherwise its bytes. */
  #older: ByteReader | undefined;
  /** Has the entries that follow. */
  #newer: ByteWriter | undefined;
  readonly #long: Uint8Array[] = [];

  /** @param keepsMessages - Whether the memory of the item's message is never reused. */
  push(item: Uint8Array, keepsMessages: boolean | undefined): void {
    const isLong = item.length >= ownArrayBytesMin;
    this.#newer ??= new ByteWriter();
    this.#newer.boolean(isLong);
    if (isLong) this.#long.push(ownBytes(item, keepsMessages));
    else this.#newer.bytes(item);
    this.length++;
  }

  /** Removes and returns the oldest item, if there is one. */
  shift(): Uint8Array | undefined {
    if (this.#older === undefined) {
      if (this.#newer === undefined) return undefined;
      this.#older = new ByteReader(this.#newer.view());
      this.#newer = undefined;
    }
    const item = this.#older.boolean() ? this.#long.shift() : this.#older.bytes();
    if (this.#older.remaining === 0) this.#older = undefined;
    this.length--;
    return item;
  }

  clear(): void {
    this.length = 0;
    this.#older = undefined;
    this.#newer = undefined;
    this.#long.length = 0;
  }
}
