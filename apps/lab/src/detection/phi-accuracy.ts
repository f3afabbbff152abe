/**
 * Measures the two usual metrics of failure detectors (Hayashibara et al. 2004, §5; Chen, Toueg and Aguilera 2002): how
 * often a live peer is suspected, and how long a crash stays unnoticed.
 */
import { Random } from '@synod/core';
import { PhiAccrualDetector, type PhiOptions, suspicionLevel } from '@synod/failure-detector';
import { drawTrace, type Heartbeat, heartbeatEveryMs, type NetworkConditions } from './heartbeat-trace.js';

/** A failure detector with its settings. */
export interface Candidate {
  readonly name: string;
  /** Settings of a phi-accrual detector; absent for a fixed timeout. */
  readonly phi?: PhiOptions & { readonly form: NonNullable<PhiOptions['form']>; readonly threshold: number };
  /** Fixed timeout since the last heartbeat. */
  readonly timeoutMs?: number;
}

/** Results of a detector. */
export interface Accuracy {
  /** False positives per hour. */
  readonly mistakesPerHour: number;
  /** Fraction of the time in which the live peer was suspected. */
  readonly suspectedShare: number;
  /** Mean and maximum time from a crash until the peer is suspected. */
  readonly detectionMs: number;
  readonly longestDetectionMs: number;
}

const checkEveryMs = 100;
/** Time before the measurement, in which the detectors learn the intervals. */
const warmUpMs = 120_000;
const hourMs = 3_600_000;

/**
 * Measures a detector with a trace.
 *
 * @param candidate - The detector.
 * @param conditions - Network conditions of the trace.
 * @param hours - Duration of the trace.
 * @param seed - Seed of the trace.
 */
export function measureAccuracy(
  candidate: Candidate,
  conditions: NetworkConditions,
  hours: number,
  seed: number,
): Accuracy {
  const durationMs = warmUpMs + hours * hourMs;
  const trace = drawTrace(conditions, durationMs, seed);
  const detector =
    candidate.phi === undefined ? new FixedTimeout(candidate.timeoutMs ?? 0) : new Phi(candidate.phi);
  const arrivals = trace
    .filter(({ arrivedAtMs }) => arrivedAtMs < durationMs)
    .sort((a, b) => a.arrivedAtMs - b.arrivedAtMs);
  const random = new Random(`${seed}/crashes`);
  const detections: number[] = [];
  let next = 0;
  let mistakes = 0;
  let suspectedMs = 0;
  for (let now = 0; now < durationMs; now += checkEveryMs) {
    for (
      let arrival = arrivals[next];
      arrival !== undefined && arrival.arrivedAtMs <= now;
      arrival = arrivals[++next]
    ) {
      detector.heartbeat(arrival.arrivedAtMs);
      if (arrival.arrivedAtMs > warmUpMs) detections.push(detectionAfter(arrival, detector, random));
    }
    const begins = detector.suspects(now);
    if (now < warmUpMs) continue;
    if (begins) mistakes++;
    if (detector.isSuspected) suspectedMs += checkEveryMs;
  }
  return {
    mistakesPerHour: mistakes / hours,
    suspectedShare: suspectedMs / (hours * hourMs),
    detectionMs: detections.reduce((sum, one) => sum + one, 0) / detections.length,
    longestDetectionMs: detections.reduce((most, one) => Math.max(most, one), 0),
  };
}

/**
 * Returns what the detection time would be if the peer had crashed at a random moment between this heartbeat and the
 * next.
 */
function detectionAfter(last: Heartbeat, detector: Detector, random: Random): number {
  const crashedAtMs = last.sentAtMs + random.float() * heartbeatEveryMs;
  return Math.max(0, last.arrivedAtMs + detector.timeoutMs() - crashedAtMs);
}

interface Detector {
  readonly isSuspected: boolean;
  heartbeat(atMs: number): void;
  /** Evaluates the peer. Returns whether it has just become suspected. */
  suspects(nowMs: number): boolean;
  /** Returns how long the peer must be silent, in the detector's current state, before it is suspected. */
  timeoutMs(): number;
}

class FixedTimeout implements Detector {
  readonly #timeoutMs: number;
  #lastHeartbeatMs = 0;
  isSuspected = false;

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  heartbeat(atMs: number): void {
    this.#lastHeartbeatMs = atMs;
  }

  suspects(nowMs: number): boolean {
    const was = this.isSuspected;
    this.isSuspected = nowMs - this.#lastHeartbeatMs >= this.#timeoutMs;
    return this.isSuspected && !was;
  }

  timeoutMs(): number {
    return this.#timeoutMs;
  }
}

class Phi implements Detector {
  readonly #options: NonNullable<Candidate['phi']>;
  readonly #detector: PhiAccrualDetector;
  #latestMs = 0;
  isSuspected = false;

  constructor(options: NonNullable<Candidate['phi']>) {
    this.#options = options;
    this.#detector = new PhiAccrualDetector({
      firstEstimateMs: heartbeatEveryMs,
      minUpTimeMs: 0,
      ...options,
    });
  }

  heartbeat(atMs: number): void {
    this.#latestMs = atMs;
    this.#detector.heartbeat('peer', atMs);
  }

  suspects(nowMs: number): boolean {
    let begins = false;
    for (const { type } of this.#detector.verdicts(nowMs)) {
      this.isSuspected = type === 'suspected';
      begins = this.isSuspected;
    }
    return begins;
  }

  timeoutMs(): number {
    const intervals = this.#detector.status(this.#latestMs)[0]?.intervals ?? { meanMs: 1, deviationMs: 1 };
    const { form, threshold, acceptablePauseMs = 3 * heartbeatEveryMs } = this.#options;
    let low = 0;
    let high = 1e7;
    while (high - low > 1) {
      const middle = (low + high) / 2;
      if (suspicionLevel(form, middle - acceptablePauseMs, intervals) < threshold) low = middle;
      else high = middle;
    }
    return high;
  }
}
