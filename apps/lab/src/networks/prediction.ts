/**
 * Reads the predictions of the simulator from `docs/generated/network-predictions.json` and compares results with them.
 */
import { readFileSync } from 'node:fs';

type Link = readonly [from: string, to: string];

/** A partition of the network of five nodes. */
export interface Situation {
  /** Its name. */
  readonly name: string;
  /** Description. */
  readonly about: string;
  /** The leader before the cut. */
  readonly leader: string;
  /** Links that are cut in both directions. */
  readonly cuts: readonly Link[];
  /** Links that are cut in one direction. */
  readonly oneWay?: readonly Link[];
  /** A node that receives nothing from the leader in the 8 ticks before the cut. */
  readonly behind?: string;
  /** Predictions of the simulator. */
  readonly predictions: readonly RecoveryPrediction[];
}

/** Predicted number of ticks until the cluster commits again, from many simulated runs. */
interface RecoveryPrediction {
  readonly engine: string;
  readonly runs: number;
  readonly decided: number;
  readonly ticks?: readonly [least: number, median: number, most: number];
}

/** Predicted latency of a command for a given message delay. */
export interface LatencyPrediction {
  readonly engine: string;
  readonly delayMs: number;
  readonly medianMs: number;
}

/** All predictions. */
export interface Predictions {
  readonly situations: readonly Situation[];
  readonly latencies: readonly LatencyPrediction[];
}

/**
 * Tolerance, in ticks, by which real processes may be slower than the slowest simulated run. It allows for request
 * handling, disks and other load on the machine.
 */
const slowerTicks = 8;
/**
 * Tolerance, in ticks, by which real processes may be faster than the fastest simulated run, because a limited number
 * of runs does not show the true minimum.
 */
const fasterTicks = 4;
/** Tolerance for a command's latency: a fraction plus a fixed time. Allows for HTTP, a real disk and late timers. */
const requestShare = 0.25;
const requestMs = 20;

/** Reads the predictions. */
export function readPredictions(): Predictions {
  return JSON.parse(
    readFileSync(new URL('../../../docs/generated/network-predictions.json', import.meta.url), 'utf8'),
  );
}

/** Returns the predicted recovery time as text. */
export function describeRecovery(situation: Situation, engine: string): string {
  const { ticks } = predictionFor(situation, engine);
  return ticks === undefined ? 'never' : `${ticks[0]} to ${ticks[2]} ticks`;
}

/**
 * Returns whether the measured recovery time agrees with the prediction. `ticks` is `undefined` when nothing was
 * committed during the partition.
 */
export function agrees(situation: Situation, engine: string, ticks: number | undefined): boolean {
  const predicted = predictionFor(situation, engine);
  if (predicted.ticks === undefined || ticks === undefined) return predicted.ticks === ticks;
  const [least, , most] = predicted.ticks;
  return ticks >= least - fasterTicks && ticks <= most + slowerTicks;
}

/** Returns whether the measured latency agrees with the prediction. */
export function agreesInLatency({ medianMs }: LatencyPrediction, measuredMs: number): boolean {
  return measuredMs >= medianMs - 2 && measuredMs <= medianMs * (1 + requestShare) + requestMs;
}

function predictionFor({ name, predictions }: Situation, engine: string): RecoveryPrediction {
  const found = predictions.find((prediction) => prediction.engine === engine);
  if (found === undefined) throw new Error(`there is no prediction for ${engine} and "${name}"`);
  return found;
}
