/** The ticks of a node, and how many of them the engine has missed. */
import type { Clock } from '@synod/core';

/** A timer that fires once per tick. */
export class Ticker {
  readonly #clock: Clock;
  readonly #tickMs: number;
  #cancel: (() => void) | undefined;
  /** Time of the engine's first tick, and the number of ticks since then that were reported to it. */
  #firstMs: number | undefined;
  #reported = -1;

  constructor(clock: Clock, tickMs: number) {
    this.#clock = clock;
    this.#tickMs = tickMs;
  }

  start(onTick: () => void, lastDueMs = this.#clock.now()): void {
    const nowMs = this.#clock.now();
    // Ticks that were missed because the process was paused or busy are skipped. Catching up would make a follower
    // start an election before it could process the leader's waiting messages.
    const dueMs = Math.max(lastDueMs + this.#tickMs, nowMs + this.#tickMs / 2);
    this.#cancel = this.#clock.after(dueMs - nowMs, () => {
      this.start(onTick, dueMs);
      onTick();
    });
  }

  stop(): void {
    this.#cancel?.();
  }

  /** Returns whether more ticks have passed on the clock than were reported to the engine. */
  isBehind(): boolean {
    return this.#passed() > this.#reported;
  }

  /** Counts a tick as reported to the engine. Returns how many were missed before it, which count as reported too. */
  countTick(): number {
    const missed = Math.max(0, this.#passed() - this.#reported - 1);
    this.#reported += 1 + missed;
    return missed;
  }

  #passed(): number {
    this.#firstMs ??= this.#clock.now();
    return Math.floor((this.#clock.now() - this.#firstMs) / this.#tickMs);
  }
}
