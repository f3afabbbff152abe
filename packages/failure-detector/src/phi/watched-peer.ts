/** State of one watched peer: its interval statistics, its silence, and whether it is suspected. */
import { ArrivalWindow } from './arrival-window.js';
import type { PhiEvent, PhiPeerStatus } from './phi-events.js';
import type { PhiSettings } from './phi-options.js';
import { type IntervalStatistics, suspicionLevel } from './suspicion-level.js';

/**
 * Number of consecutive gaps (unusually long intervals) after which the peer is assumed to have changed its
 * heartbeat interval.
 */
const gapsOfNewInterval = 5;

/** A watched peer. */
export class WatchedPeer {
  readonly #name: string;
  readonly #settings: PhiSettings;
  readonly #window: ArrivalWindow;
  /** Time of the last heartbeat, or the time when watching began if none has arrived. */
  #lastHeartbeatMs: number;
  #heartbeats = 0;
  /** How long this process has been paused since the last heartbeat. */
  #excludedMs = 0;
  /** Consecutive gaps that were not added to the window. */
  #gaps: number[] = [];
  /** When the peer became suspected; `undefined` while it is trusted. */
  #suspectedAtMs: number | undefined;
  /** For a suspected peer: the time at which its heartbeats became regular again. */
  #upSinceMs: number | undefined;
  #suspicions = 0;

  constructor(name: string, settings: PhiSettings, nowMs: number) {
    this.#name = name;
    this.#settings = settings;
    this.#window = new ArrivalWindow(settings.windowSize, settings.firstEstimateMs);
    this.#lastHeartbeatMs = nowMs;
  }

  heartbeat(nowMs: number): void {
    const isGap = this.phi(nowMs) >= this.#settings.threshold;
    if (this.#heartbeats > 0) this.#learn(nowMs - this.#lastHeartbeatMs, isGap);
    if (this.#suspectedAtMs !== undefined && (isGap || this.#upSinceMs === undefined))
      this.#upSinceMs = nowMs;
    this.#lastHeartbeatMs = nowMs;
    this.#excludedMs = 0;
    this.#heartbeats++;
  }

  /** Adds an interval to the statistics. Ignores outages, and intervals during which this process was paused. */
  #learn(intervalMs: number, isGap: boolean): void {
    if (this.#excludedMs > 0) return;
    if (!isGap) {
      this.#gaps = [];
      this.#window.add(intervalMs);
      return;
    }
    this.#gaps.push(intervalMs);
    if (this.#gaps.length < gapsOfNewInterval) return;
    // Skip the first gap: it may have been an outage before the peer changed its interval.
    this.#window.restart(this.#gaps.slice(1));
    this.#gaps = [];
  }

  excludePause(pausedMs: number, nowMs: number): void {
    // The part of the pause before the last heartbeat does not count.
    const silence = nowMs - this.#lastHeartbeatMs;
    this.#excludedMs = Math.min(silence, this.#excludedMs + Math.min(pausedMs, silence));
  }

  phi(nowMs: number): number {
    return this.#levelOf(this.#silence(nowMs), this.#statistics());
  }

  #levelOf(silenceMs: number, statistics: IntervalStatistics): number {
    const { form, acceptablePauseMs } = this.#settings;
    return suspicionLevel(form, silenceMs - acceptablePauseMs, statistics);
  }

  verdict(nowMs: number): PhiEvent | undefined {
    return this.#suspectedAtMs === undefined
      ? this.#suspect(nowMs)
      : this.#restore(nowMs, this.#suspectedAtMs);
  }

  #suspect(nowMs: number): PhiEvent | undefined {
    const silenceMs = this.#silence(nowMs);
    const intervals = this.#statistics();
    const phi = this.#levelOf(silenceMs, intervals);
    const { threshold } = this.#settings;
    if (phi < threshold) return undefined;
    this.#suspectedAtMs = nowMs;
    this.#upSinceMs = undefined;
    this.#suspicions++;
    const reason = `no heartbeat for ${inMs(silenceMs)}, while the usual interval is ${inMs(intervals.meanMs)} ± ${inMs(intervals.deviationMs)}: phi ${phi.toFixed(1)} reached the threshold ${threshold}`;
    return { type: 'suspected', peer: this.#name, atMs: nowMs, phi, silenceMs, intervals, reason };
  }

  #restore(nowMs: number, suspectedAtMs: number): PhiEvent | undefined {
    if (this.#upSinceMs === undefined) return undefined;
    if (this.phi(nowMs) >= this.#settings.threshold) {
      this.#upSinceMs = undefined;
      return undefined;
    }
    const upMs = nowMs - this.#upSinceMs;
    if (upMs < this.#settings.minUpTimeMs) return undefined;
    this.#suspectedAtMs = undefined;
    this.#upSinceMs = undefined;
    const suspectedForMs = nowMs - suspectedAtMs;
    const reason = `regular heartbeats for ${inMs(upMs)}, after a suspicion of ${inMs(suspectedForMs)}`;
    return { type: 'restored', peer: this.#name, atMs: nowMs, suspectedForMs, reason };
  }

  status(nowMs: number): PhiPeerStatus {
    return {
      peer: this.#name,
      suspected: this.#suspectedAtMs !== undefined,
      phi: this.phi(nowMs),
      silenceMs: this.#silence(nowMs),
      intervals: this.#statistics(),
      heartbeats: this.#heartbeats,
      suspicions: this.#suspicions,
    };
  }

  #silence(nowMs: number): number {
    return nowMs - this.#lastHeartbeatMs - this.#excludedMs;
  }

  #statistics(): IntervalStatistics {
    return this.#window.statistics(this.#settings.minDeviationMs);
  }
}

function inMs(time: number): string {
  return `${time.toFixed(0)} ms`;
}
