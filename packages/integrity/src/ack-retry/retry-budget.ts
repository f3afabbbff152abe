/**
 * A retry budget for retransmissions, as a token bucket. Each first transmission adds a fraction of a token, and each
 * retransmission takes a whole token. Tokens are also added over time, so that an idle connection can still retry. With
 * this budget, a link that loses nearly everything is not flooded with retransmissions.
 */

/** Limits on retransmissions. */
export interface RetryBudgetOptions {
  /**
   * Retransmissions for each block that is sent, on average: 0 to 100. Default 1, which is enough when half of all
   * transmissions are lost.
   */
  readonly perBlock?: number;
  /** Retransmissions per second that are always allowed: more than 0, up to 10^6. Default 10. */
  readonly perSecond?: number;
  /** Capacity of the token bucket, which limits a burst of retransmissions. At least 1. Default `windowBlocks`. */
  readonly burst?: number;
}

/** The retry budget of one sender. */
export class RetryBudget {
  readonly #perBlock: number;
  readonly #perMs: number;
  readonly #burst: number;
  #tokens: number;
  #filledAtMs = 0;

  constructor(options: Required<RetryBudgetOptions>) {
    this.#perBlock = options.perBlock;
    this.#perMs = options.perSecond / 1000;
    this.#burst = options.burst;
    this.#tokens = options.burst;
  }

  /** Number of available tokens. */
  get tokens(): number {
    return this.#tokens;
  }

  /** Adds tokens for the first transmission of a block. */
  earn(): void {
    this.#tokens = Math.min(this.#burst, this.#tokens + this.#perBlock);
  }

  /** Takes a token. Returns `false` if there is none. */
  spend(nowMs: number): boolean {
    this.#tokens = Math.min(this.#burst, this.#tokens + (nowMs - this.#filledAtMs) * this.#perMs);
    this.#filledAtMs = nowMs;
    if (this.#tokens < 1) return false;
    this.#tokens--;
    return true;
  }

  /** Returns the time at which the next token becomes available, assuming that no new block is sent until then. */
  nextAtMs(nowMs: number): number {
    return nowMs + Math.max(0, Math.ceil((1 - this.#tokens) / this.#perMs));
  }
}
