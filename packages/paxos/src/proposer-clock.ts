/**
 * Timers of a proposer, in ticks: when to repeat requests that were not answered, and how long to back off after a
 * higher ballot won. Two proposers could preempt each other forever; a random backoff that grows each time prevents
 * this.
 */
import type { FingerprintBuilder, Random } from '@synod/core';

/** Retransmission interval and backoff limits, in ticks. */
export interface ProposerTiming {
  readonly resendTicks: number;
  readonly backOffTicks: number;
  readonly backOffTicksMax: number;
}

/** The timer of one proposer. */
export class ProposerClock {
  #preemptions = 0;
  #ticksLeft = 0;
  readonly #timing: ProposerTiming;

  constructor(timing: ProposerTiming) {
    this.#timing = timing;
  }

  clone(): ProposerClock {
    const copy = new ProposerClock(this.#timing);
    copy.#preemptions = this.#preemptions;
    copy.#ticksLeft = this.#ticksLeft;
    return copy;
  }

  addTo(digest: FingerprintBuilder): void {
    digest.number(this.#preemptions).number(this.#ticksLeft);
  }

  /** Starts the retransmission timer. */
  waitForAnswers(): void {
    this.#ticksLeft = this.#timing.resendTicks;
  }

  /** Starts a random backoff. Its upper limit doubles with each preemption. */
  backOff(random: Random): void {
    const { backOffTicks, backOffTicksMax } = this.#timing;
    const longest = Math.min(backOffTicks * 2 ** Math.min(this.#preemptions, 30), backOffTicksMax);
    this.#preemptions++;
    this.#ticksLeft = random.integer(1, longest + 1);
  }

  /** Counts one tick. Returns whether the timer has expired. */
  tick(): boolean {
    return --this.#ticksLeft <= 0;
  }
}
