/** Clock of a process. Ticks that occur while the process is paused are reported to its engine later, as missed. */
export class NodeClock {
  readonly #onTick: (missed: number) => void;
  #missed = 0;

  /** @param onTick - Passes a tick to the engine, with the number of ticks missed before it. */
  constructor(onTick: (missed: number) => void) {
    this.#onTick = onTick;
  }

  /** Called at every tick. */
  tick(isPaused: boolean): void {
    if (isPaused) this.#missed++;
    else this.#report();
  }

  /**
   * Reports all missed ticks. Required before a lease is used, because the engine computes the lease's validity from
   * ticks.
   */
  catchUp(): void {
    if (this.#missed === 0) return;
    this.#missed--;
    this.#report();
  }

  /** Number of ticks that are not reported yet. */
  get missed(): number {
    return this.#missed;
  }

  /** Adds several ticks at once, as after the machine was suspended. */
  addTicks(ticks: number): void {
    this.#missed += ticks;
    this.catchUp();
  }

  /** Resets the clock when the process restarts. */
  restart(): void {
    this.#missed = 0;
  }

  #report(): void {
    const missed = this.#missed;
    this.#missed = 0;
    this.#onTick(missed);
  }
}
