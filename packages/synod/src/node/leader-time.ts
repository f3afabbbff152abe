/**
 * Replicated time. The leader attaches two timestamps to each command: the time of day and the uptime. The uptime is
 * the total time during which the cluster has had a leader. Both follow the leader's monotonic clock, so a change of
 * the system time has no effect. Timers run on the uptime, so they pause while there is no leader. They stay paused
 * briefly after an election, so that clients can renew their locks (as etcd extends leases when a leader is elected).
 */
import type { Clock } from '@synod/core';
import type { MachineState, Stamp } from '../machine/machine-state.js';

/** Time for which timers wait after an election, in milliseconds. */
const graceMs = 1000;

/** Clock of a leader. */
export class LeaderTime {
  readonly #clock: Clock;
  readonly #state: MachineState;
  readonly #timeOfDay: () => number;
  readonly #isChecked: boolean;
  #startMs = 0;
  #startNowMs = 0;
  #startUptimeMs = 0;
  #graceMs = 0;
  /** Highest uptime that this leader has used: its starting value, or the uptime in its latest timestamp. */
  #lastUptimeMs = 0;

  /**
   * @param clock - Monotonic clock.
   * @param state - Replicated state, from which the time continues.
   * @param timeOfDay - Returns milliseconds since 1970.
   * @param isChecked - Whether handlers are checked for determinism.
   */
  constructor(clock: Clock, state: MachineState, timeOfDay: () => number, isChecked: boolean) {
    this.#clock = clock;
    this.#state = state;
    this.#timeOfDay = timeOfDay;
    this.#isChecked = isChecked;
  }

  /** Starts the clock from the replicated time. Called when this node becomes leader. */
  begin(): void {
    this.#startMs = this.#clock.now();
    this.#startNowMs = Math.max(this.#state.nowMs, this.#timeOfDay());
    this.#startUptimeMs = this.#state.uptimeMs;
    this.#lastUptimeMs = this.#state.uptimeMs;
    // A new cluster has no timers to extend.
    this.#graceMs = this.#state.uptimeMs === 0 ? 0 : graceMs;
  }

  /**
   * Resynchronizes with the log if a command of an earlier leader has advanced the time. A node can be elected before
   * it has applied its log. This happens after every restart of the whole cluster.
   *
   * @returns Whether the clock was resynchronized.
   */
  catchUp(): boolean {
    if (this.#state.uptimeMs <= this.#lastUptimeMs) return false;
    this.begin();
    return true;
  }

  /** Returns the time for a command. */
  stamp(): Stamp {
    const elapsedMs = this.#clock.now() - this.#startMs;
    this.#lastUptimeMs = Math.floor(this.#startUptimeMs + Math.max(0, elapsedMs - this.#graceMs));
    return {
      nowMs: Math.floor(this.#startNowMs + elapsedMs),
      uptimeMs: this.#lastUptimeMs,
      isChecked: this.#isChecked,
      version: this.#state.newestVersion,
    };
  }

  /** Returns the number of milliseconds until {@link LeaderTime.stamp} reaches the given uptime. */
  until(uptimeMs: number): number {
    const elapsedMs = this.#clock.now() - this.#startMs;
    // Timers of the platform can fire up to a millisecond early.
    return Math.max(0, Math.ceil(uptimeMs - this.#startUptimeMs + this.#graceMs - elapsedMs) + 1);
  }
}
