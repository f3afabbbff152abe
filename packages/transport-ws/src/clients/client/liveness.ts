/** Notices that a connection to the server is dead, and shows the server that it is not. */
import type { Clock } from '@synod/core';
import type { ExchangeLink } from '../../calls/exchange-link.js';
import { silentPeriodsMax } from '../../sockets/heartbeat.js';

/** The wall clock is read this often. Unlike timers, it shows that the machine has slept. */
const tickMs = 1000;
/** After a sleep, the server must answer a probe within this many ticks. */
const probeTicksMax = 3;
/** A beat and a ping of the server, with their frames, take at most this many bytes. */
const heartbeatBytesMax = 6;

/** Watches one connection. It counts periods and ticks, so that a pause of this process does not look like silence. */
export class Liveness {
  readonly #link: Pick<ExchangeLink, 'push'>;
  readonly #clock: Clock;
  readonly #heartbeatMs: number;
  readonly #onSilence: () => void;
  #silentPeriods = 0;
  /** Ticks since a probe was sent; `undefined` once any byte has arrived. */
  #probeTicks: number | undefined;
  #lastBeatMs: number;
  #stopPeriods: (() => void) | undefined;
  #stopTicks: (() => void) | undefined;

  /** @param heartbeatMs - The server's period. */
  constructor(link: Pick<ExchangeLink, 'push'>, clock: Clock, heartbeatMs: number, onSilence: () => void) {
    this.#link = link;
    this.#clock = clock;
    this.#heartbeatMs = heartbeatMs;
    this.#onSilence = onSilence;
    this.#lastBeatMs = clock.now();
    this.#countPeriod();
    this.#tick(Date.now());
  }

  /** Notes received bytes. They are a sign of life even if their message is not complete. */
  onBytes(length: number): void {
    this.#silentPeriods = 0;
    this.#probeTicks = undefined;
    // The socket answers the server's pings, but on a slow link those wait behind a download.
    if (length <= heartbeatBytesMax || this.#clock.now() - this.#lastBeatMs < this.#heartbeatMs / 2) return;
    this.#lastBeatMs = this.#clock.now();
    this.#link.push({ type: 'beat' }, 'bounded');
  }

  stop(): void {
    this.#stopPeriods?.();
    this.#stopTicks?.();
  }

  #countPeriod(): void {
    if (this.#silentPeriods++ >= silentPeriodsMax) this.#onSilence();
    else this.#stopPeriods = this.#clock.after(this.#heartbeatMs, () => this.#countPeriod());
  }

  /** Probes the connection after a sleep, during which the server has probably given it up. */
  #tick(lastMs: number): void {
    const nowMs = Date.now();
    if (this.#probeTicks !== undefined) {
      if (++this.#probeTicks === probeTicksMax) return this.#onSilence();
    } else if (nowMs - lastMs > this.#heartbeatMs + probeTicksMax * tickMs) {
      this.#probeTicks = 0;
      this.#link.push({ type: 'beat' }, 'forced');
    }
    this.#stopTicks = this.#clock.after(tickMs, () => this.#tick(nowMs));
  }
}
