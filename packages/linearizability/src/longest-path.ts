/**
 * Longest path that a search has found. Paths are compared by their frontier, then by their number of closed
 * operations; in a tie, the earlier path is kept. Successive paths share a prefix. So only the part that changed since
 * the last copy is copied, and only when the search backtracks. The total cost is proportional to the number of steps.
 */

/** Stores the longest path. */
export class LongestPath {
  readonly #path: Int32Array;
  readonly #placements: Uint8Array;
  #frontier = -1;
  #answered = 0;
  #length = 0;
  #isCopied = true;
  /** Length of the prefix that the copy shares with the current path of the search. */
  #shared = 0;

  /** @param longest - Maximum length of a path. */
  constructor(longest: number) {
    this.#path = new Int32Array(longest);
    this.#placements = new Uint8Array(longest);
  }

  /** Frontier of the longest path. */
  get frontier(): number {
    return this.#frontier;
  }

  /** Operations of the longest path. Valid after {@link LongestPath.beforeBacktrack}. */
  get path(): Int32Array {
    return this.#path.subarray(0, this.#length);
  }

  /** How the operations took effect. Valid after {@link LongestPath.beforeBacktrack}. */
  get placements(): Uint8Array {
    return this.#placements.subarray(0, this.#length);
  }

  /**
   * Records that the search has reached a frontier after `depth` steps. `answered` is the number of closed operations
   * among these steps.
   */
  reach(frontier: number, answered: number, depth: number): void {
    if (frontier < this.#frontier || (frontier === this.#frontier && answered <= this.#answered)) return;
    this.#frontier = frontier;
    this.#answered = answered;
    this.#length = depth;
    this.#isCopied = false;
  }

  /** Copies the current path if it is the longest. Must be called before the search backtracks. */
  beforeBacktrack(path: Int32Array, placements: Uint8Array): void {
    if (this.#isCopied) return;
    this.#path.set(path.subarray(this.#shared, this.#length), this.#shared);
    this.#placements.set(placements.subarray(this.#shared, this.#length), this.#shared);
    this.#shared = this.#length;
    this.#isCopied = true;
  }

  /** Records that the search has backtracked to `depth` steps. */
  afterBacktrack(depth: number): void {
    if (depth < this.#shared) this.#shared = depth;
  }
}
