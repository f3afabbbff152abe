/**
 * Detects dead connections. Each side sends a heartbeat (a WebSocket ping) every period, and any received bytes count
 * as a sign of life, because a peer's heartbeats can be stuck behind a large frame. Heartbeats are not
 * answered, so a peer cannot make this side queue answers. The detector counts periods, not milliseconds: a pause of
 * this process counts as only one period, however long it was. Data that arrived during the pause is read before the
 * next period ends, so a live peer is not declared dead.
 */
import type { Clock } from '@synod/core';

/** Number of silent periods after which a peer is considered dead. */
export const silentPeriodsMax = 3;

/** The interface between a heartbeat and its connection. */
export interface HeartbeatCallbacks {
  /** Returns the total number of bytes received from the peer. */
  bytesReceived(): number;
  /** Sends a heartbeat, unless other bytes are already being sent. */
  beat(): void;
  /** Called when the peer was silent for {@link silentPeriodsMax} periods. */
  onSilence(): void;
}

/** Sends heartbeats and watches for received bytes until stopped. */
export class Heartbeat {
  readonly #clock: Clock;
  readonly #periodMs: number;
  readonly #callbacks: HeartbeatCallbacks;
  #bytesSeen: number;
  #silentPeriods = 0;
  #cancel: () => void;

  /**
   * @param clock - The clock.
   * @param periodMs - Milliseconds between heartbeats.
   * @param callbacks - The connection.
   */
  constructor(clock: Clock, periodMs: number, callbacks: HeartbeatCallbacks) {
    this.#clock = clock;
    this.#periodMs = periodMs;
    this.#callbacks = callbacks;
    this.#bytesSeen = callbacks.bytesReceived();
    this.#cancel = clock.after(periodMs, () => this.#period());
  }

  /** Stops the heartbeat. No callback is called afterwards. */
  stop(): void {
    this.#cancel();
  }

  #period(): void {
    const bytes = this.#callbacks.bytesReceived();
    this.#silentPeriods = bytes === this.#bytesSeen ? this.#silentPeriods + 1 : 0;
    this.#bytesSeen = bytes;
    if (this.#silentPeriods >= silentPeriodsMax) {
      this.#callbacks.onSilence();
      return;
    }
    this.#cancel = this.#clock.after(this.#periodMs, () => this.#period());
    this.#callbacks.beat();
  }
}
