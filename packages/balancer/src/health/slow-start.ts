/** Slow start: a new or recovered endpoint gets its full weight gradually, because its caches are cold. */

import { parseKnown, parseNumber, type Resolved } from '@synod/core/toolkit';
import { checkTime } from '../value-checks.js';

/** Settings of a slow start. */
export interface SlowStartOptions {
  /** Time until an endpoint has its full weight, in milliseconds, greater than 0. */
  readonly windowMs: number;
  /** Shape of the increase, above 0: 1 is linear, greater values rise faster at first. Default 1. */
  readonly aggression?: number | undefined;
  /** Initial fraction of the weight, above 0 and up to 1. Default 0.1. */
  readonly shareMin?: number | undefined;
}

/** Settings of a slow start with the defaults filled in. */
type SlowStartSettings = Resolved<SlowStartOptions>;

/**
 * Number of steps to the full weight. It is limited because strategies must process each step as a change of weights.
 */
const steps = 20;

/**
 * Fills in the defaults.
 *
 * @throws InvalidArgumentError that names the first option that is out of range.
 */
export function settleSlowStart(options: SlowStartOptions): SlowStartSettings {
  parseKnown(options, 'slowStart', ['windowMs', 'aggression', 'shareMin']);
  const { windowMs, aggression = 1, shareMin = 0.1 } = options;
  checkTime('slowStart.windowMs', windowMs);
  checkTime('slowStart.aggression', aggression);
  parseNumber(shareMin, 'slowStart.shareMin', 0, 1);
  return { windowMs, aggression, shareMin: Math.max(shareMin, Number.EPSILON) };
}

/**
 * Returns the current fraction of the weight: `max(shareMin, (max(elapsed, 1 s) / window) ^ (1 / aggression))`, as in
 * Envoy's documentation. The fraction rises in twenty discrete steps.
 *
 * @returns Above 0, up to 1.
 */
export function slowStartShare(
  elapsedMs: number,
  { windowMs, aggression, shareMin }: SlowStartSettings,
): number {
  if (elapsedMs >= windowMs) return 1;
  const stepMs = windowMs / steps;
  const stepped = Math.floor(elapsedMs / stepMs) * stepMs;
  const factor = Math.min(1, Math.max(stepped, 1_000) / windowMs);
  return Math.min(1, Math.max(shareMin, factor ** (1 / aggression)));
}

/** Returns the time between two steps, in milliseconds. */
export function slowStartStepMs({ windowMs }: SlowStartSettings): number {
  return windowMs / steps;
}
