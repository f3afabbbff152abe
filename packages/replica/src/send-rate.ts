/**
 * Limits the rate at which a node sends snapshots: a token bucket that all transfers of its groups share. A chunk may
 * be sent whenever the bucket is not empty, however large the chunk is. A large chunk leaves a negative balance.
 */

/** The token bucket. */
export class SendRate {
  readonly #bytesPerTick: number;
  #left: number;
  /** Waiting transfers, in the order in which they will be resumed. */
  readonly #waiting = new Set<() => void>();

  /** @param bytesPerTick - Bytes that each tick adds; infinite for no limit. */
  constructor(bytesPerTick: number) {
    this.#bytesPerTick = bytesPerTick;
    this.#left = bytesPerTick;
  }

  /**
   * Requests permission to send a chunk.
   *
   * @param bytes - Size of the chunk.
   * @param later - If the chunk must wait, this function is called once, when it is time to try again.
   * @returns Whether the chunk may be sent now.
   */
  take(bytes: number, later: () => void): boolean {
    if (this.#left > 0) {
      this.#left -= bytes;
      return true;
    }
    this.#waiting.add(later);
    return false;
  }

  /** Whether a chunk may be sent now. */
  get isOpen(): boolean {
    return this.#left > 0;
  }

  /** Puts tokens back into the bucket, for bytes that were not sent after all. */
  giveBack(bytes: number): void {
    this.#left += bytes;
  }

  /**
   * Advances the time by one tick and resumes waiting transfers. A transfer that must wait again goes to the end of the
   * queue.
   */
  tick(): void {
    // Unused bytes are not kept for later ticks: the limit applies to every tick, not only to the average.
    this.#left = Math.min(this.#left + this.#bytesPerTick, this.#bytesPerTick);
    for (const later of [...this.#waiting]) {
      if (this.#left <= 0) return;
      this.#waiting.delete(later);
      later();
    }
  }
}
