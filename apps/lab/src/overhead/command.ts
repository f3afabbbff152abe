/**
 * `npm run lab -- overhead`: measures the cost of metrics and recording. Two clusters run side by side and receive the
 * load alternately. The first has recording enabled, and its metrics are scraped once per four seconds of load. The
 * second does not record and is never scraped. Its latency histograms therefore stay off, because only the first scrape
 * enables them.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import * as os from 'node:os';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { RunningCluster } from '../bench/cluster-program.js';
import { measureWrites } from '../bench/cluster-throughput.js';
import { parseCount } from '../flags.js';
import { median, ratio } from '../measuring.js';
import { table } from '../output/table.js';

interface Flags {
  readonly rounds: number;
  readonly clients: number;
  readonly directory: string;
}

type Side = 'on' | 'off';

/** Writes per second of both clusters. */
type Round = Record<Side, number>;

const ratioMin = 0.95;
const warmUpMs = 3_000;
const turnMs = 1_000;
const value = Buffer.alloc(256, 0x78);

/** The subcommand `overhead`. */
export const command = new Command('overhead')
  .description(
    `Compares write throughput with metrics and recorder on and off. Fails below a ratio of ${ratioMin}.`,
  )
  .option('--rounds <count>', 'number of rounds of 2.5 seconds', parseCount, 16)
  .option('--clients <count>', 'number of concurrent clients', parseCount, 64)
  .option('--directory <dir>', 'directory for the logs', os.tmpdir())
  .action(run);

async function run(flags: Flags): Promise<void> {
  const folder = await mkdtemp(path.join(flags.directory, 'synod-overhead-'));
  const flagsOf = { on: ['--record', path.join(folder, 'recordings')], off: [] };
  const clusters = new Map<Side, RunningCluster>();
  try {
    for (const side of ['on', 'off'] as const)
      clusters.set(side, await RunningCluster.start(path.join(folder, side), flagsOf[side]));
    const order = [...clusters];
    await measureRound(order, flags.clients, warmUpMs, true);
    const rounds: Round[] = [];
    while (rounds.length < flags.rounds)
      rounds.push(await measureRound(order.reverse(), flags.clients, turnMs, rounds.length % 4 === 0));
    report(rounds);
  } finally {
    await Promise.all([...clusters.values()].map((cluster) => cluster.stop()));
    await rm(folder, { recursive: true, force: true });
  }
}

async function measureRound(
  order: readonly [Side, RunningCluster][],
  clients: number,
  durationMs: number,
  scrapes: boolean,
): Promise<Round> {
  const round = { on: 0, off: 0 };
  for (const [side, cluster] of order) {
    const [{ perSecond, failures }] = await Promise.all([
      measureWrites(cluster, clients, durationMs, value),
      scrapes && side === 'on' ? sleep(durationMs / 2).then(() => scrape(cluster)) : undefined,
    ]);
    if (failures > 0) throw new Error(`${failures} writes failed: repeat the run on an idle machine`);
    round[side] = perSecond;
  }
  return round;
}

async function scrape(cluster: RunningCluster): Promise<void> {
  for (const { url } of await cluster.nodes()) await (await fetch(`${url}/metrics`)).text();
}

function report(rounds: readonly Round[]): void {
  const mean = (side: Side) => rounds.reduce((sum, round) => sum + round[side], 0) / rounds.length;
  const means = { on: mean('on'), off: mean('off') };
  const cells = ({ on, off }: Round) => [Math.round(on), Math.round(off), ratio(on, off).toFixed(3)];
  const rows = [...rounds.map((round, at) => [at + 1, ...cells(round)]), ['mean', ...cells(means)]];
  console.log(table(['round', 'on, writes/s', 'off, writes/s', 'ratio'], rows));
  console.log(`median ratio: ${median(rounds.map(({ on, off }) => ratio(on, off))).toFixed(3)}`);
  if (ratio(means.on, means.off) < ratioMin) process.exitCode = 1;
}
