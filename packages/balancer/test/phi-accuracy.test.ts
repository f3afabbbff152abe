/**
 * The two usual metrics of failure detectors (Hayashibara et al. 2004, §5) with simulated heartbeats: how often a live
 * peer is suspected, and how long a crash stays unnoticed.
 */
import { Random } from '@synod/core';
import { naturalLogarithm } from '@synod/core/toolkit';
import { expect, it } from 'vitest';
import { PhiAccrualDetector, type PhiForm, suspicionLevel } from '../src/index.js';

interface Network {
  readonly name: string;
  /** Mean of the exponentially distributed delay that is added to the base delay of 5 ms. */
  readonly jitterMs: number;
  /** Fraction of heartbeats that are lost. */
  readonly loss: number;
  /** Mean time between pauses of the peer; `Infinity` for none. */
  readonly pauseEveryMs: number;
}

interface Settings {
  readonly form: PhiForm;
  readonly threshold: number;
  readonly acceptablePauseMs: number;
}

const heartbeatEveryMs = 1000;
const pauseMs = 2000;
const checkEveryMs = 100;
/** Time before the measurement, in which the detector learns the intervals. */
const warmUpMs = 120_000;

// The name of a network is part of the seed of its heartbeats.
const baseline: Network = { name: 'calm', jitterMs: 20, loss: 0, pauseEveryMs: Number.POSITIVE_INFINITY };
const worst: Network = { name: 'all of it', jitterMs: 200, loss: 0.1, pauseEveryMs: 60_000 };

it.each([
  ['normal', 0],
  ['normal', 3000],
  ['exponential', 0],
] as const)(
  '%s with a pause of %d ms: a higher threshold has fewer false positives, and detects later',
  (form, acceptablePauseMs) => {
    const all = [1, 2, 3, 5, 8, 12].map((threshold) =>
      measure({ form, threshold, acceptablePauseMs }, worst, 18, 2),
    );
    for (const [place, { mistakes, detectionMs }] of all.entries()) {
      const before = all[place - 1];
      if (before === undefined) continue;
      expect(detectionMs).toBeGreaterThan(before.detectionMs);
      expect(mistakes).toBeLessThanOrEqual(before.mistakes);
    }
  },
);

it.each([
  baseline,
  { ...baseline, name: 'jitter of 200 ms', jitterMs: 200 },
  { ...baseline, name: 'loss of 10 %', loss: 0.1 },
  { ...baseline, name: 'pauses of 2 s', pauseEveryMs: 60_000 },
  worst,
])('phi 8 with a pause of 3 s has no false positives, and detects a crash within 10 s: $name', (network) => {
  const { mistakes, longestDetectionMs } = measure(
    { form: 'normal', threshold: 8, acceptablePauseMs: 3000 },
    network,
    30,
    3,
  );
  expect(mistakes).toBe(0);
  expect(longestDetectionMs).toBeLessThan(10_000);
});

/** The peer never fails. A detection time is what it would be after a crash between one heartbeat and the next. */
function measure(settings: Settings, network: Network, minutes: number, seed: number) {
  const durationMs = warmUpMs + minutes * 60_000;
  const arrivals = drawArrivals(network, durationMs, seed);
  const options = { firstEstimateMs: heartbeatEveryMs, upTimeMsMin: 0, deviationMsMin: 100, ...settings };
  const detector = new PhiAccrualDetector(options);
  const random = new Random(`${seed}/crashes`);
  const detections: number[] = [];
  let mistakes = 0;
  for (let nowMs = 0; nowMs < durationMs; nowMs += checkEveryMs) {
    for (let next = arrivals[0]; next !== undefined && next.arrivedAtMs <= nowMs; next = arrivals[0]) {
      arrivals.shift();
      detector.heartbeat('peer', next.arrivedAtMs);
      if (next.arrivedAtMs <= warmUpMs) continue;
      const crashedAtMs = next.sentAtMs + random.float() * heartbeatEveryMs;
      detections.push(
        Math.max(0, next.arrivedAtMs + timeoutMs(detector, settings, next.arrivedAtMs) - crashedAtMs),
      );
    }
    if (detector.verdicts(nowMs).at(-1)?.type === 'suspected' && nowMs >= warmUpMs) mistakes++;
  }
  const detectionMs = detections.reduce((sum, one) => sum + one, 0) / detections.length;
  return { mistakes, detectionMs, longestDetectionMs: Math.max(...detections) };
}

/** Returns the heartbeats that are not lost, in the order of their arrival. */
function drawArrivals({ name, jitterMs, loss, pauseEveryMs }: Network, durationMs: number, seed: number) {
  const random = new Random(`${seed}/${name}`);
  const exponential = (mean: number) => -naturalLogarithm(1 - random.float()) * mean;
  const arrivals: { readonly sentAtMs: number; readonly arrivedAtMs: number }[] = [];
  let pauseAtMs = exponential(pauseEveryMs);
  let lastSentAtMs = -1;
  for (let dueAtMs = 0; dueAtMs < durationMs; dueAtMs += heartbeatEveryMs) {
    // When a pause ends, a single heartbeat replaces all those that were due during the pause.
    while (dueAtMs >= pauseAtMs + pauseMs) pauseAtMs += pauseMs + exponential(pauseEveryMs);
    const sentAtMs = dueAtMs > pauseAtMs ? pauseAtMs + pauseMs : dueAtMs;
    if (sentAtMs === lastSentAtMs) continue;
    lastSentAtMs = sentAtMs;
    const isLost = random.chance(loss);
    const arrivedAtMs = sentAtMs + 5 + exponential(jitterMs);
    if (!isLost) arrivals.push({ sentAtMs, arrivedAtMs });
  }
  return arrivals.sort((left, right) => left.arrivedAtMs - right.arrivedAtMs);
}

/** Returns how long the peer must be silent, in the detector's current state, before it is suspected. */
function timeoutMs(detector: PhiAccrualDetector, settings: Settings, nowMs: number): number {
  const intervals = detector.status(nowMs)[0]?.intervals ?? { meanMs: 1, deviationMs: 1 };
  let low = 0;
  let high = 1e7;
  while (high - low > 1) {
    const middle = (low + high) / 2;
    if (suspicionLevel(settings.form, middle - settings.acceptablePauseMs, intervals) < settings.threshold)
      low = middle;
    else high = middle;
  }
  return high;
}
