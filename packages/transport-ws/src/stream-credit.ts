/**
 * Credit-based flow control of a stream, as two counters without sockets. A reader grants credit in bytes; a writer
 * sends no more than it was granted; credit is renewed as data is read. So even if a reader is stuck, both sides buffer
 * only a bounded amount of data. A chunk costs its length plus a fixed amount for its place in the queue, which limits
 * a flood of tiny chunks, too.
 */
import { DecodeError } from '@synod/core';

/** Fixed cost of a chunk in addition to its length, in bytes of credit. */
export const chunkCostBytes = 64;

/** The credit of a writer. */
export class SendCredit {
  #credit = 0;

  /** Maximum size of the next chunk's payload in bytes; 0 when the writer must wait for credit. */
  get chunkBytesMax(): number {
    return Math.max(0, this.#credit - chunkCostBytes);
  }

  /**
   * Adds credit from the reader.
   *
   * @param bytes - The amount, in bytes.
   * @throws DecodeError when the total exceeds the range of safe integers.
   */
  grant(bytes: number): void {
    if (!Number.isSafeInteger(this.#credit + bytes))
      throw new DecodeError('the credit of a stream overflows');
    this.#credit += bytes;
  }

  /**
   * Subtracts the cost of a sent chunk.
   *
   * @param chunkBytes - Its length, at most {@link chunkBytesMax}.
   */
  spend(chunkBytes: number): void {
    this.#credit -= chunkBytes + chunkCostBytes;
  }
}

/** The credit that a reader has granted. */
export class ReceiveWindow {
  readonly #window: number;
  #granted: number;
  #readSince = 0;

  /** @param window - Maximum total cost of the chunks that are in flight or not read yet, in bytes. */
  constructor(window: number) {
    this.#window = window;
    this.#granted = window;
  }

  /**
   * Subtracts the cost of a received chunk.
   *
   * @param chunkBytes - Its length.
   * @throws DecodeError when the credit did not cover it.
   */
  receive(chunkBytes: number): void {
    this.#granted -= chunkBytes + chunkCostBytes;
    if (this.#granted < 0) throw new DecodeError('received a chunk without credit for it');
  }

  /**
   * Releases a chunk that was read.
   *
   * @param chunkBytes - Its length.
   * @returns The credit to grant now: 0 until half the window was read, so that few grants are sent.
   */
  release(chunkBytes: number): number {
    this.#readSince += chunkBytes + chunkCostBytes;
    if (this.#readSince * 2 < this.#window) return 0;
    const grant = this.#readSince;
    this.#granted += grant;
    this.#readSince = 0;
    return grant;
  }
}
