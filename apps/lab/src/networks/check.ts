/** Checks one engine in all network partition scenarios ("situations"), or in selected ones. */
import { median } from '../measuring.js';
import { type Network, nodeIds } from './network.js';
import { NodeProcesses } from './node-processes.js';
import {
  agrees,
  agreesInLatency,
  describeRecovery,
  type LatencyPrediction,
  type Predictions,
  type Situation,
} from './prediction.js';
import { ProxiedNetwork } from './proxied-network.js';
import { runTrial, type TrialResult } from './trial.js';
import { Writers } from './writers.js';

/** Parameters of a check. */
export interface Check {
  readonly engine: string;
  /** Creates the network whose links are cut. */
  readonly openNetwork: () => Promise<Network>;
  readonly situations: readonly Situation[];
  readonly latencies: Predictions['latencies'];
  /** Number of rounds for each situation. */
  readonly rounds: number;
  /** Prints a line of the table. */
  readonly print: (line: string) => void;
}

/** Runs the check and returns all deviations from the predictions. */
export async function runCheck(check: Check): Promise<readonly string[]> {
  const wrong: string[] = [];
  if (check.situations.length > 0) wrong.push(...(await checkCuts(check)));
  for (const prediction of check.latencies) {
    if (prediction.engine !== check.engine) continue;
    const finding = await checkLatency(prediction);
    check.print(row(finding, '-'));
    if (!finding.agrees) wrong.push(describeFinding(finding));
  }
  return wrong;
}

async function checkCuts(check: Check): Promise<readonly string[]> {
  const { engine, situations, rounds, print } = check;
  const wrong: string[] = [];
  const network = await check.openNetwork();
  try {
    const nodes = await NodeProcesses.start(network, engine, nodeCount);
    try {
      const writers = new Writers(nodes);
      for (const situation of situations) {
        const results: TrialResult[] = [];
        for (let round = 0; round < rounds; round++)
          results.push(await runTrial(situation, nodes, network, writers));
        const ticks = medianTicks(results);
        const finding = {
          engine,
          situation: situation.name,
          predicted: describeRecovery(situation, engine),
          measured: results.map(describeTicks).join(', '),
          agrees: agrees(situation, engine, ticks),
        };
        const healedMs = Math.max(...results.map((result) => result.healedMs));
        print(row(finding, `${(healedMs / 1000).toFixed(1)} s`));
        if (!finding.agrees) wrong.push(describeFinding(finding));
      }
      wrong.push(...(await writers.faults()).map((fault) => `${engine}: ${fault}`));
    } finally {
      await nodes.stop();
    }
  } finally {
    await network.close();
  }
  return wrong;
}

/** Returns the median of the rounds, because other load on the machine can distort a single round. */
function medianTicks(results: readonly TrialResult[]): number | undefined {
  const never = Number.POSITIVE_INFINITY;
  const middle = median(results.map(({ ticks }) => ticks ?? never));
  return middle === never ? undefined : middle;
}

function describeTicks({ ticks }: TrialResult): string {
  return ticks === undefined ? 'never' : `${ticks.toFixed(1)} ticks`;
}

async function checkLatency(prediction: LatencyPrediction): Promise<Finding> {
  const { engine, delayMs, medianMs } = prediction;
  const network = await ProxiedNetwork.open(nodeIds(nodeCount), delayMs);
  try {
    const nodes = await NodeProcesses.start(network, engine, nodeCount);
    try {
      const measuredMs = await medianWriteMs(nodes);
      return {
        engine,
        situation: `messages take ${delayMs} ms`,
        predicted: `${medianMs} ms per command`,
        measured: `${measuredMs.toFixed(1)} ms per write`,
        agrees: agreesInLatency(prediction, measuredMs),
      };
    } finally {
      await nodes.stop();
    }
  } finally {
    await network.close();
  }
}

/** Number of nodes in a cluster. The situations are defined for this number. */
export const nodeCount = 5;

function describeFinding({ engine, situation, predicted, measured }: Finding): string {
  return `${engine}, ${situation}: measured ${measured}, but the simulator predicts ${predicted}`;
}

const warmUpWrites = 20;
const writes = 60;

/** Sends sequential writes to the leader, and returns the median latency in milliseconds. */
async function medianWriteMs(nodes: NodeProcesses): Promise<number> {
  const leader = await nodes.settled();
  const tookMs: number[] = [];
  for (let write = 0; write < warmUpWrites + writes; write++) {
    const askedAt = performance.now();
    const { status, body } = await nodes.http.send('PUT', `${nodes.url(leader)}/v1/kv/slow`, 'x', 10_000);
    if (status !== 200) throw new Error(`a write returned ${status}: ${body}`);
    if (write >= warmUpWrites) tookMs.push(performance.now() - askedAt);
  }
  return median(tookMs);
}

/** One row of the table of results. */
interface Finding {
  /** The engine. */
  readonly engine: string;
  /** The network condition. */
  readonly situation: string;
  /** Prediction of the simulator. */
  readonly predicted: string;
  /** Result of the real processes. */
  readonly measured: string;
  /** Whether the result agrees with the prediction. */
  readonly agrees: boolean;
}

/** Header of the table. */
export const head = [
  '| network | engine | simulated | real | recovery after healing | as predicted |',
  '| --- | --- | --- | --- | --- | --- |',
].join('\n');

/** Returns one row of the table. */
function row(finding: Finding, healed: string): string {
  const { situation, engine, predicted, measured, agrees } = finding;
  return `| ${[situation, engine, predicted, measured, healed, agrees ? 'yes' : 'NO'].join(' | ')} |`;
}
