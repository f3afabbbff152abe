/** Limits the calls that wait in a node, so that a flood of them cannot exhaust the heap. */
import { OverloadedError } from '../contracts/errors.js';
import type { Platform } from '../contracts/platform.js';

/** Approximate memory of a waiting call, in bytes. */
const callBytes = 4096;

/** Lets the calls of one kind take a quarter of the heap. */
export class FloodLimit {
  readonly #callsMax: number;
  readonly #hasSpareHeap: () => boolean;
  /** All refused calls share one error, because a flood of errors would exhaust the heap too. */
  #overload: OverloadedError | undefined;

  /** @param hasSpareHeap - Admits further calls. Only for a kind that takes its memory as soon as it is admitted. */
  constructor(
    { heapBytes = Number.POSITIVE_INFINITY }: Pick<Platform, 'heapBytes'>,
    hasSpareHeap = () => false,
  ) {
    this.#hasSpareHeap = hasSpareHeap;
    this.#callsMax = Math.floor(heapBytes / 4 / callBytes);
  }

  /** Returns the error for a new call, if `openCalls` calls of its kind leave no room for it. */
  refusal(openCalls: number): OverloadedError | undefined {
    if (openCalls < this.#callsMax || this.#hasSpareHeap()) return undefined;
    this.#overload ??= new OverloadedError(
      `at least ${this.#callsMax} calls are open, which is the maximum for this heap limit (--max-old-space-size)`,
    );
    return this.#overload;
  }
}
