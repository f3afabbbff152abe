/**
 * Simulated heartbeats of a peer that never fails, with network faults drawn from a seed. Every detector gets the same
 * heartbeats.
 */
import { naturalLogarithm, Random } from '@synod/core';

/** Network conditions and pauses of the peer. */
export interface NetworkConditions {
  readonly name: string;
  /** Mean of the exponentially distributed delay that is added to the base delay of 5 ms. */
  readonly jitterMs: number;
  /** Fraction of heartbeats that are lost. */
  readonly loss: number;
  /** Mean time between pauses of the peer; `Infinity` for none. */
  readonly pauseEveryMs: number;
  /** Duration of a pause. */
  readonly pauseMs: number;
}

/** A heartbeat. */
export interface Heartbeat {
  readonly sentAtMs: number;
  /** Time of arrival; `Infinity` when it was lost. */
  readonly arrivedAtMs: number;
}

/** Time between heartbeats. */
export const heartbeatEveryMs = 1000;

const baseline: NetworkConditions = {
  name: 'calm',
  jitterMs: 20,
  loss: 0,
  pauseEveryMs: Number.POSITIVE_INFINITY,
  pauseMs: 0,
};

/** The tested network conditions. */
export const networkConditions: readonly NetworkConditions[] = [
  baseline,
  { ...baseline, name: 'jitter of 200 ms', jitterMs: 200 },
  { ...baseline, name: 'loss of 10 %', loss: 0.1 },
  { ...baseline, name: 'pauses of 2 s', pauseEveryMs: 60_000, pauseMs: 2000 },
  { name: 'all of it', jitterMs: 200, loss: 0.1, pauseEveryMs: 60_000, pauseMs: 2000 },
];

/**
 * Generates a trace.
 *
 * @param conditions - The network conditions.
 * @param durationMs - Duration of the trace.
 * @param seed - The same seed gives the same trace.
 * @returns Heartbeats in the order in which they were sent.
 */
export function drawTrace(
  conditions: NetworkConditions,
  durationMs: number,
  seed: number,
): readonly Heartbeat[] {
  const random = new Random(`${seed}/${conditions.name}`);
  const heartbeats: Heartbeat[] = [];
  let pauseAtMs = exponential(random, conditions.pauseEveryMs);
  for (let dueAtMs = 0; dueAtMs < durationMs; dueAtMs += heartbeatEveryMs) {
    // When a pause ends, a single heartbeat replaces all those that were due during the pause.
    while (dueAtMs >= pauseAtMs + conditions.pauseMs)
      pauseAtMs += conditions.pauseMs + exponential(random, conditions.pauseEveryMs);
    const sentAtMs = dueAtMs > pauseAtMs ? pauseAtMs + conditions.pauseMs : dueAtMs;
    if (heartbeats.at(-1)?.sentAtMs === sentAtMs) continue;
    const isLost = random.chance(conditions.loss);
    const delayMs = 5 + exponential(random, conditions.jitterMs);
    heartbeats.push({ sentAtMs, arrivedAtMs: isLost ? Number.POSITIVE_INFINITY : sentAtMs + delayMs });
  }
  return heartbeats;
}

function exponential(random: Random, mean: number): number {
  return -naturalLogarithm(1 - random.float()) * mean;
}
