/**
 * Uses the simulator to predict recovery times and latencies in partitioned and slow networks, with the default
 * timeouts of `synod`. `npm run lab -- networks` compares real processes with these predictions.
 */
import type { EngineMessage } from '@synod/core';
import type { SimulationSubject } from '../simulation-subject.js';
import { measureCommitLatency } from './commit-latency.js';
import {
  type PartialConnectivity,
  type PartialRun,
  partialConnectivity,
  runPartially,
} from './partial-connectivity.js';

/** Results of all runs of one situation with one engine. Times are in ticks of 50 ms. */
export interface PredictedRecovery {
  /** The engine. */
  readonly engine: string;
  /** Number of runs. */
  readonly runs: number;
  /** Number of runs in which a command was committed after the partition. */
  readonly decided: number;
  /**
   * Minimum, median and maximum number of ticks from the start of the partition to the first commit of a command that
   * was requested during the partition.
   */
  readonly ticks: readonly [least: number, median: number, most: number] | undefined;
  /** Maximum number of leaders elected after the partition. */
  readonly elections: number;
}

/** Commit latency of one engine in a slow network. */
export interface PredictedLatency {
  /** The engine. */
  readonly engine: string;
  /** Message delay in milliseconds. */
  readonly delayMs: number;
  /** Median time from the proposal on the leader until the leader applies the command, in milliseconds. */
  readonly medianMs: number;
}

/** Situations with five nodes and a partitioned network. */
export const networkSituations: readonly PartialConnectivity[] = [
  {
    name: 'leader isolated',
    about: 'the leader cannot communicate with any other node',
    nodes: 5,
    leader: 'n3',
    cuts: from('n3', ['n1', 'n2', 'n4', 'n5']),
  },
  {
    name: 'minority with the leader',
    about: 'the leader n3 and n4 are separated from the three other nodes',
    nodes: 5,
    leader: 'n3',
    cuts: [...from('n3', ['n1', 'n2', 'n5']), ...from('n4', ['n1', 'n2', 'n5'])],
  },
  {
    name: 'leader receives nothing',
    about: 'the leader can send to all nodes, but receives nothing',
    nodes: 5,
    leader: 'n3',
    cuts: [],
    oneWay: from('n3', ['n1', 'n2', 'n4', 'n5']).map(([leader, other]) => [other, leader] as const),
  },
  {
    name: 'leader sends nothing',
    about: 'the leader receives from all nodes, but cannot send',
    nodes: 5,
    leader: 'n3',
    cuts: [],
    oneWay: from('n3', ['n1', 'n2', 'n4', 'n5']),
  },
  {
    name: 'one link',
    about: 'the leader n3 and n5 cannot communicate',
    nodes: 5,
    leader: 'n3',
    cuts: [['n3', 'n5']],
  },
  ...partialConnectivity.filter(({ nodes }) => nodes === 5),
];

/** Message delays of the slow networks, in milliseconds. */
export const networkDelaysMs: readonly number[] = [10, 40];

/** Summarizes the runs of one situation. */
export function predictRecovery(engine: string, runs: readonly PartialRun[]): PredictedRecovery {
  const ticks = runs
    .flatMap(({ recovery }) => (recovery === undefined ? [] : [recovery]))
    .sort((left, right) => left - right);
  const [least] = ticks;
  const median = ticks[Math.floor(ticks.length / 2)];
  const most = ticks.at(-1);
  const known = least !== undefined && median !== undefined && most !== undefined;
  return {
    engine,
    runs: runs.length,
    decided: ticks.length,
    ticks: known ? [rounded(least), rounded(median), rounded(most)] : undefined,
    elections: Math.max(...runs.map(({ elections }) => elections)),
  };
}

/** Runs one situation with each seed. */
export function runSituation<Message extends EngineMessage>(
  situation: PartialConnectivity,
  subject: SimulationSubject<Message>,
  seeds: readonly number[],
): readonly PartialRun[] {
  return seeds.map((seed) => runPartially(situation, subject, seed));
}

/** Measures the commit latency for a given message delay. */
export function predictLatency<Message extends EngineMessage>(
  engine: string,
  subject: SimulationSubject<Message>,
  delayMs: number,
): PredictedLatency {
  const { medianMs } = measureCommitLatency(subject, [], 1, delayMs * 1000);
  return { engine, delayMs, medianMs: rounded(medianMs) };
}

function rounded(value: number): number {
  return Math.round(value * 10) / 10;
}

function from(one: string, others: readonly string[]): readonly (readonly [string, string])[] {
  return others.map((other) => [one, other] as const);
}
