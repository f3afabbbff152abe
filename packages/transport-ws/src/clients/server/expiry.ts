/** Ends a connection when the credentials of its client expire. */
import type { Clock } from '@synod/core';
import type { BatchLink } from '../link/batch-link.js';
import { defaultDrainMs, drain } from '../link/graceful-close.js';

/** A client is asked to reconnect this long before its credentials expire, so that its last calls arrive in time. */
export const renewalMs = 1000;
/** Timers do not follow the wall clock, so the expiry is compared with it at least this often. */
const checkMs = 60_000;

/** Asks a client to reconnect, and later ends its streams and refuses its calls. */
export class Expiry {
  /** `renewing` once the client was asked to reconnect. */
  stage: 'valid' | 'renewing' | 'expired' = 'valid';
  readonly #link: BatchLink;
  readonly #expiresMs: number;
  readonly #clock: Clock;
  readonly #onDrained: () => void;
  #stopTimer: (() => void) | undefined;

  /**
   * @param expiresMs - The time of the expiry, in milliseconds since 1970.
   * @param onDrained - Called after the expiry, when the calls that had begun have ended or had their time.
   */
  constructor(link: BatchLink, expiresMs: number, clock: Clock, onDrained: () => void) {
    this.#link = link;
    this.#expiresMs = expiresMs;
    this.#clock = clock;
    this.#onDrained = onDrained;
    this.#schedule();
  }

  /** Acts on the current time. Call it before each message too, because the timer may be late. */
  check(): void {
    const leftMs = this.#expiresMs - Date.now();
    if (leftMs > renewalMs || this.stage === 'expired') return;
    this.stage = leftMs > 0 ? 'renewing' : 'expired';
    if (leftMs > 0) return this.#link.exchange.announceDrain('EXPIRED');
    this.#link.exchange.expire();
    void drain(this.#link, defaultDrainMs).then(this.#onDrained);
  }

  stop(): void {
    this.#stopTimer?.();
  }

  #schedule(): void {
    const nextMs = this.#expiresMs - (this.stage === 'valid' ? renewalMs : 0);
    this.#stopTimer = this.#clock.after(Math.min(Math.max(0, nextMs - Date.now()), checkMs), () => {
      this.check();
      if (this.stage !== 'expired' && !this.#link.isEnded) this.#schedule();
    });
  }
}
