/**
 * Stops a copy before it fills the heap. A copy is a tree, so a small value whose parts are shared can grow without
 * limit.
 *
 * The budget follows the heap's limit, which differs between nodes. So it applies only before an entry is proposed: to
 * inputs, to handlers, which run on the leader alone, and to queries. It must never apply to a committed entry.
 */
import { SynodError } from '@synod/core';
import { memoryShare } from '@synod/node/internal';
import type { CopyListener } from './plain-data.js';

/** Memory for the copies of one input, handler or query, in bytes: a quarter of the heap. */
export const copyBytesMax = memoryShare(1 / 8, Number.POSITIVE_INFINITY);

/** A copy would need too much memory. Nothing was changed. Code `TOO_LARGE`. */
export class CopyTooLargeError extends SynodError {
  constructor(subject: string, bytesMax: number) {
    super({
      code: 'TOO_LARGE',
      message: `copying ${subject} needs more than the allowed ${bytesMax} bytes of memory: split the data into smaller calls. An object that occurs in several places is copied for each, so refer to it by an id`,
    });
  }
}

/** The memory that the copies of one input, handler or query may take together. */
export class CopyBudget implements CopyListener {
  readonly #subject: string;
  readonly #bytesMax: number;
  #bytes = 0;

  /** @param subject - What is copied, for the error message. */
  constructor(subject: string, bytesMax = copyBytesMax) {
    this.#subject = subject;
    this.#bytesMax = bytesMax;
  }

  /** @throws {@link CopyTooLargeError} when the budget is used up. */
  reserve(bytes: number): void {
    this.#bytes += bytes;
    if (this.#bytes > this.#bytesMax) throw new CopyTooLargeError(this.#subject, this.#bytesMax);
  }
}
