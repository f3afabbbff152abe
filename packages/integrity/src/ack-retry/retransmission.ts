/**
 * When and how often a sender retransmits: the retransmission timer with exponential backoff and jitter (RFC 6298
 * section 5), the estimate of the round-trip time from which its timeout is derived (RFC 6298 section 2; Jacobson and
 * Karels, 1988), and the retry budget.
 */
import type { Random } from '@synod/core';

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
  readonly #random: Random;
  readonly #jitter: number;
  #atMs: number | undefined;
  #expiries = 0;

  constructor(random: Random, jitter: number) {
    this.#random = random;
    this.#jitter = jitter;
  }

  /** When the timer expires; `undefined` when it is off. */
  get atMs(): number | undefined {
    return this.#atMs;
  }

  /** Number of expiries since the last {@link resetBackoff}. */
  get expiries(): number {
    return this.#expiries;
  }

  /** Restarts the timer. Jitter only lengthens a timeout, so the timer never expires before the RTO has elapsed. */
  set({ nowMs, timeoutMs, timeoutMaxMs, peerDelayMs }: TimerSetting): void {
    const doubled = Math.min(timeoutMs * 2 ** Math.min(this.#expiries, 30), timeoutMaxMs);
    const jitter = this.#expiries === 0 ? 0 : this.#jitter * this.#random.float();
    this.#atMs = nowMs + doubled * (1 + jitter) + peerDelayMs;
  }

  /** Stops the timer. */
  stop(): void {
    this.#atMs = undefined;
  }

  /** Records an expiry: the next timeout is twice as long (5.5). */
  expire(): void {
    this.#expiries++;
  }

  /**
   * Resets the exponential backoff, after a new round-trip sample or on a new connection (section 5, last paragraph).
   */
  resetBackoff(): void {
    this.#expiries = 0;
  }
}

/** Limits of the timeout, in milliseconds. */
export interface TimeoutBounds {
  /** Timeout before the first sample (RFC 6298 2.1). */
  readonly initialTimeoutMs: number;
  /** Minimum timeout (2.4). */
  readonly timeoutMinMs: number;
  /** Maximum timeout, including exponential backoff (2.5). */
  readonly timeoutMaxMs: number;
  /** Granularity G of the clock (2). */
  readonly clockGranularityMs: number;
}

const alpha = 1 / 8;
const beta = 1 / 4;
const deviations = 4;

/** Estimates the round-trip time of one connection. */
export class RoundTripTime {
  readonly #bounds: TimeoutBounds;
  #smoothedMs: number | undefined;
  #variationMs = 0;

  constructor(bounds: TimeoutBounds) {
    this.#bounds = bounds;
  }

  /** The smoothed round-trip time (SRTT); `undefined` before the first sample. */
  get smoothedMs(): number | undefined {
    return this.#smoothedMs;
  }

  /** The round-trip time variation (RTTVAR). */
  get variationMs(): number {
    return this.#variationMs;
  }

  /** Time within which nearly every answer arrives: SRTT + max(G, 4 RTTVAR); `Infinity` before the first sample. */
  get longestMs(): number {
    if (this.#smoothedMs === undefined) return Number.POSITIVE_INFINITY;
    return this.#smoothedMs + Math.max(this.#bounds.clockGranularityMs, deviations * this.#variationMs);
  }

  /** The retransmission timeout (RTO), before exponential backoff is applied. */
  get timeoutMs(): number {
    const { initialTimeoutMs, timeoutMinMs, timeoutMaxMs } = this.#bounds;
    if (this.#smoothedMs === undefined) return Math.min(initialTimeoutMs, timeoutMaxMs);
    return Math.min(Math.max(this.longestMs, timeoutMinMs), timeoutMaxMs);
  }

  /**
   * Adds a measured round-trip time. Must not be used for retransmitted blocks, because it is unknown which
   * transmission was acknowledged (Karn's algorithm, RFC 6298 section 3).
   */
  sample(roundTripMs: number): void {
    if (this.#smoothedMs === undefined) {
      this.#smoothedMs = roundTripMs;
      this.#variationMs = roundTripMs / 2;
      return;
    }
    // Update the variation first, because it uses the old mean (RFC 6298 2.3).
    this.#variationMs += beta * (Math.abs(this.#smoothedMs - roundTripMs) - this.#variationMs);
    this.#smoothedMs += alpha * (roundTripMs - this.#smoothedMs);
  }
}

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

/**
 * A retry budget for retransmissions, as a token bucket. Each first transmission adds a fraction of a token, and each
 * retransmission takes a whole token. Tokens are also added over time, so that an idle connection can still retry. With
 * this budget, a link that loses nearly everything is not flooded with retransmissions.
 */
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
