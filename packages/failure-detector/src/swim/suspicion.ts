/**
 * A suspicion with a timeout. The timeout is long while only one member (the accuser) suspects the target. It becomes
 * shorter with each further member that independently confirms the suspicion (Lifeguard §IV-B).
 */
import { type NodeId, naturalLogarithm } from '@synod/core';

/** Limits of the timeout of a suspicion. */
export interface SuspicionTimeout {
  /** Timeout with enough confirmations. */
  readonly leastMs: number;
  /** Timeout without confirmations. */
  readonly mostMs: number;
  /** Number of confirmations at which the timeout reaches `leastMs`; 0 when no other member could confirm. */
  readonly confirmations: number;
}

/**
 * Returns the timeout of a suspicion.
 *
 * @param timeout - Limits of the timeout.
 * @param confirmed - Number of confirmations so far.
 * @returns Whole milliseconds: mostMs - (mostMs - leastMs) * ln(confirmed + 1) / ln(confirmations + 1), but at least
 * `leastMs`.
 */
export function suspicionMs({ leastMs, mostMs, confirmations }: SuspicionTimeout, confirmed: number): number {
  if (confirmations === 0) return leastMs;
  const share = naturalLogarithm(confirmed + 1) / naturalLogarithm(confirmations + 1);
  return Math.max(leastMs, Math.floor(mostMs - share * (mostMs - leastMs)));
}

/**
 * Returns the timeout limits for a group size.
 *
 * @param members - Number of members that are not dead, including this one.
 * @param settings - Multipliers, period and number of confirmations.
 */
export function suspicionTimeout(
  members: number,
  settings: {
    readonly periodMs: number;
    readonly suspicionMultiplier: number;
    readonly suspicionMaxMultiplier: number;
    readonly suspicionConfirmations: number;
  },
): SuspicionTimeout {
  const scale = Math.max(1, decimalLogarithm(members));
  const leastMs = Math.floor(settings.suspicionMultiplier * scale * settings.periodMs);
  // Neither the suspected member nor the first accuser can confirm.
  const confirmations = Math.max(0, Math.min(settings.suspicionConfirmations, members - 2));
  return { leastMs, mostMs: leastMs * settings.suspicionMaxMultiplier, confirmations };
}

/** The suspicion of one member. */
export class Suspicion {
  readonly #timeout: SuspicionTimeout;
  readonly #accusers = new Set<NodeId>();
  #sinceMs: number;

  /**
   * @param accuser - The first accuser.
   * @param sinceMs - Start of the suspicion.
   * @param timeout - Limits of the timeout.
   */
  constructor(accuser: NodeId, sinceMs: number, timeout: SuspicionTimeout) {
    this.#accusers.add(accuser);
    this.#sinceMs = sinceMs;
    this.#timeout = timeout;
  }

  /** When the suspicion expires. */
  get untilMs(): number {
    return this.#sinceMs + suspicionMs(this.#timeout, this.#accusers.size - 1);
  }

  /**
   * Adds a confirmation by another member.
   *
   * @param accuser - The other member.
   * @returns Whether the confirmation is new and shortens the timeout.
   */
  confirm(accuser: NodeId): boolean {
    if (this.#accusers.has(accuser) || this.#accusers.size > this.#timeout.confirmations) return false;
    this.#accusers.add(accuser);
    return true;
  }

  /**
   * Extends the timeout.
   *
   * @param ms - Additional time in milliseconds.
   */
  extend(ms: number): void {
    this.#sinceMs += ms;
  }
}

/**
 * Returns the decimal logarithm of a group size, which scales timeouts. Exact for powers of ten, and the same on every
 * JavaScript engine.
 *
 * @param count - A number, at least 1.
 * @returns The logarithm, rounded to nine decimals.
 */
export function decimalLogarithm(count: number): number {
  return Math.round((naturalLogarithm(count) / Math.LN10) * 1e9) / 1e9;
}
