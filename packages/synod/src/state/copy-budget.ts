/**
 * Stops a copy before it fills the heap. A copy is a tree, so a small value whose parts are shared can grow without
 * limit.
 *
 * The budget follows the heap's limit, which differs between nodes. So it applies only before an entry is proposed: to
 * inputs, to handlers, which run on the leader alone, and to queries. It must never apply to a committed entry.
 */
import { SynodError } from '@synod/core';
import { isHeapNearlyFull, memoryShare } from '@synod/node/internal';
import type { CopyListener } from './plain-data.js';

/** Memory for the copies of one input, handler or query, in bytes: a quarter of the heap. */
export const copyBytesMax = memoryShare(1 / 8, Number.POSITIVE_INFINITY);

/** Number of drafts that take about 1/32 of the heap. Work that has fewer is not to blame for a full heap. */
const harmlessDrafts = copyBytesMax / 8 / 256;
const draftsPerCheck = 2048;

/** A copy, or the drafts of a scan, would need too much memory. Nothing was changed. Code `TOO_LARGE`. */
export class CopyTooLargeError extends SynodError {
  constructor(message: string) {
    super({ code: 'TOO_LARGE', message });
  }
}

/** The memory that the copies of one input, handler or query may take together. */
export class CopyBudget implements CopyListener {
  readonly #subject: string;
  readonly #bytesMax: number;
  #bytes = 0;
  #scanError: CopyTooLargeError | undefined;

  /** @param subject - What is copied, for the error message. */
  constructor(subject: string, bytesMax = copyBytesMax) {
    this.#subject = subject;
    this.#bytesMax = bytesMax;
  }

  /** @throws {@link CopyTooLargeError} when the budget is used up. */
  reserve(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes <= this.#bytesMax) return;
    throw new CopyTooLargeError(
      `copying ${this.#subject} needs more than the allowed ${this.#bytesMax} bytes of memory: split the data into smaller calls. An object that occurs in several places is copied for each, so refer to it by an id`,
    );
  }

  /**
   * Must be called before each new draft. A scan may use whatever room the state has left, so the heap is measured.
   *
   * @throws {@link CopyTooLargeError} when the heap is nearly full.
   */
  checkDrafts(count: number): void {
    if (count < harmlessDrafts || count % draftsPerCheck !== 0) return;
    if (this.#scanError === undefined && isHeapNearlyFull())
      this.#scanError = new CopyTooLargeError(
        `the heap is nearly full after one handler or query has visited ${count} objects of the state: visit fewer at a time, or raise --max-old-space-size`,
      );
    this.checkScan();
  }

  /** @throws {@link CopyTooLargeError} if a draft was refused. Code that has caught that error has missed data. */
  checkScan(): void {
    if (this.#scanError !== undefined) throw this.#scanError;
  }
}
