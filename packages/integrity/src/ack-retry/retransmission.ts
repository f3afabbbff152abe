/**
 * When and how often a sender retransmits: the retransmission timer with exponential backoff and jitter (RFC 6298
 * section 5), the estimate of the round-trip time from which its timeout is derived (RFC 6298 section 2; Jacobson and
 * Karels, 1988), and the retry budget.
 */
import type { Random } from '@synod/core';
import type { RetryBudgetOptions, SenderSettings } from './options.js';

/** Parameters for setting the timer. */
interface TimerSetting {
  readonly nowMs: number;
  /** The retransmission timeout (RTO), before exponential backoff is applied. */
  readonly timeoutMs: number;
  readonly timeoutMaxMs: number;
  /** Additional time for which the peer may delay its acknowledgement. */
  readonly peerDelayMs: number;
}

/** The retransmission timer of a sender. */
export class RetransmissionTimer {
  /** When the timer expires; `undefined` when it is off. */
  atMs: number | undefined;
  /**
   * Number of expiries, each of which doubles the timeout (5.5). Set it to 0 after a new round-trip sample and on a new
   * connection (section 5, last paragraph).
   */
  expiries = 0;
  readonly #random: Random;
  readonly #jitter: number;

  constructor(random: Random, jitter: number) {
    this.#random = random;
    this.#jitter = jitter;
  }

  /** Restarts the timer. Jitter only lengthens a timeout, so the timer never expires before the RTO has elapsed. */
  set({ nowMs, timeoutMs, timeoutMaxMs, peerDelayMs }: TimerSetting): void {
    const doubled = Math.min(timeoutMs * 2 ** Math.min(this.expiries, 30), timeoutMaxMs);
    const jitter = this.expiries === 0 ? 0 : this.#jitter * this.#random.float();
    this.atMs = nowMs + doubled * (1 + jitter) + peerDelayMs;
  }
}

type TimeoutBounds = Pick<
  SenderSettings,
  'initialTimeoutMs' | 'timeoutMinMs' | 'timeoutMaxMs' | 'clockGranularityMs'
>;

const alpha = 1 / 8;
const beta = 1 / 4;
const deviations = 4;

/** Estimates the round-trip time of one connection. */
export class RoundTripTime {
  /** The smoothed round-trip time (SRTT); `undefined` before the first sample. */
  smoothedMs: number | undefined;
  /** The round-trip time variation (RTTVAR). */
  variationMs = 0;
  readonly #bounds: TimeoutBounds;

  constructor(bounds: TimeoutBounds) {
    this.#bounds = bounds;
  }

  /** Time within which nearly every answer arrives: SRTT + max(G, 4 RTTVAR); `Infinity` before the first sample. */
  get longestMs(): number {
    if (this.smoothedMs === undefined) return Number.POSITIVE_INFINITY;
    return this.smoothedMs + Math.max(this.#bounds.clockGranularityMs, deviations * this.variationMs);
  }

  /** The retransmission timeout (RTO), before exponential backoff is applied. */
  get timeoutMs(): number {
    const { initialTimeoutMs, timeoutMinMs, timeoutMaxMs } = this.#bounds;
    if (this.smoothedMs === undefined) return Math.min(initialTimeoutMs, timeoutMaxMs);
    return Math.min(Math.max(this.longestMs, timeoutMinMs), timeoutMaxMs);
  }

  /**
   * Adds a measured round-trip time. Must not be used for retransmitted blocks, because it is unknown which
   * transmission was acknowledged (Karn's algorithm, RFC 6298 section 3).
   */
  sample(roundTripMs: number): void {
    if (this.smoothedMs === undefined) {
      this.smoothedMs = roundTripMs;
      this.variationMs = roundTripMs / 2;
      return;
    }
    // Update the variation first, because it uses the old mean (RFC 6298 2.3).
    this.variationMs += beta * (Math.abs(this.smoothedMs - roundTripMs) - this.variationMs);
    this.smoothedMs += alpha * (roundTripMs - this.smoothedMs);
  }
}

/**
 * A retry budget for retransmissions, as a token bucket. Each first transmission adds a fraction of a token, and each
 * retransmission takes a whole token. Tokens are also added over time, so that an idle connection can still retry. With
 * this budget, a link that loses nearly everything is not flooded with retransmissions.
 */
export class RetryBudget {
  readonly #perBlock: number;
  readonly #perMs: number;
  readonly #burst: number;
  /** Number of available tokens. */
  tokens: number;
  #filledAtMs = 0;

  constructor(options: Required<RetryBudgetOptions>) {
    this.#perBlock = options.perBlock;
    this.#perMs = options.perSecond / 1000;
    this.#burst = options.burst;
    this.tokens = options.burst;
  }

  /** Adds tokens for the first transmission of a block. */
  earn(): void {
    this.tokens = Math.min(this.#burst, this.tokens + this.#perBlock);
  }

  /** Takes a token. Returns `false` if there is none. */
  spend(nowMs: number): boolean {
    this.tokens = Math.min(this.#burst, this.tokens + (nowMs - this.#filledAtMs) * this.#perMs);
    this.#filledAtMs = nowMs;
    if (this.tokens < 1) return false;
    this.tokens--;
    return true;
  }

  /** Returns the time at which the next token becomes available, assuming that no new block is sent until then. */
  nextAtMs(nowMs: number): number {
    return nowMs + Math.max(0, Math.ceil((1 - this.tokens) / this.#perMs));
  }
}
