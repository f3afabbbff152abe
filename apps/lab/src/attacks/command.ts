/**
 * `npm run lab -- attacks`: attacks the ports of a cluster that is in use, and prints a table of memory growth, refusals
 * and the effect on a legitimate client.
 */

import { writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { residentBytes } from '@synod/testing/processes';
import { Command, InvalidArgumentError } from 'commander';
import { AttackedCluster, type AttackedNodeStatus } from './attacked-cluster.js';
import { type Attack, attacks, type Target } from './attacks.js';

interface Flags {
  readonly scale: number;
  readonly only?: string;
  readonly brief?: boolean;
  readonly out?: string;
}

/** Result of an attack. */
interface Outcome {
  readonly attack: string;
  readonly inputs: number;
  readonly seconds: number;
  /** Maximum growth of the attacked process' memory during the attack, in MiB. */
  readonly growthMiB: number;
  /** Acknowledged and failed writes of a legitimate client during the attack. */
  readonly acknowledged: number;
  readonly failed: number;
  /** Longest time that the legitimate client waited for an acknowledgement, in milliseconds. */
  readonly longestMs: number;
  /** Whether the leader, the term and all processes stayed the same. */
  readonly undisturbed: boolean;
  /** Connections and requests that the node refused during the attack, by reason. */
  readonly refused: Readonly<Record<string, number>>;
  /** Unexpected results. */
  readonly problems: readonly string[];
}

const growthMaxMiB = 192;

/** The subcommand `attacks`. */
export const command = new Command('attacks')
  .description('Attacks the ports of a cluster of three processes while a healthy client writes to it.')
  .option('--scale <fraction>', 'fraction of the full number of inputs, above 0 to 1', parseScale, 1)
  .option('--only <text>', 'runs only attacks whose name contains this text')
  .option('--brief', 'skips attacks that have to wait for timeouts')
  .option('--out <file>', 'also writes the table to a file')
  .addHelpText(
    'after',
    '\nExit code 1: an attack had an unexpected effect.\n\nExample:\n  $ npm run lab -- attacks --scale 0.1',
  )
  .action(async (flags: Flags) => {
    const outcomes = await run(flags);
    process.exitCode = outcomes.some(({ problems }) => problems.length > 0) ? 1 : 0;
  });

const heading = [
  '| attack | inputs | s | memory growth, MiB | acknowledged writes | failed writes | slowest write, ms | leader unchanged | refusals |',
  '| --- | --: | --: | --: | --: | --: | --: | --- | --- |',
];

async function run({ scale, only = '', brief = false, out }: Flags): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = [];
  for (const usesTls of [false, true]) {
    const chosen = attacks
      .filter((attack) => attack.usesTls === usesTls && attack.name.includes(only))
      .filter(({ waitsForTimeouts = false }) => !brief || !waitsForTimeouts);
    if (chosen.length === 0) continue;
    const cluster = await AttackedCluster.start(usesTls);
    try {
      for (const attack of chosen) {
        const outcome = await tryAttack(attack, cluster, scale);
        outcomes.push(outcome);
        for (const problem of outcome.problems) process.stderr.write(`${attack.name}: ${problem}\n`);
        process.stderr.write(`${rowOf(outcome)}\n`);
      }
    } finally {
      await cluster.stop();
    }
  }
  const table = `${[...heading, ...outcomes.map(rowOf)].join('\n')}\n`;
  process.stdout.write(table);
  if (out !== undefined) await writeFile(out, `${measurementNote(scale)}\n\n${table}`);
  return outcomes;
}

function rowOf(outcome: Outcome): string {
  const { attack, inputs, seconds, growthMiB, acknowledged, failed, longestMs, undisturbed } = outcome;
  const refused = Object.entries(outcome.refused).map(([reason, count]) => `${count} \`${reason}\``);
  const cells = [
    attack,
    inputs,
    seconds.toFixed(1),
    growthMiB,
    acknowledged,
    failed,
    longestMs,
    undisturbed ? 'yes' : 'no',
  ];
  return `| ${[...cells, refused.join(', ')].join(' | ')} |`;
}

function measurementNote(scale: number): string {
  const day = new Date().toISOString().slice(0, 10);
  return `Measured on ${day} by \`npm run lab -- attacks${scale === 1 ? '' : ` --scale ${scale}`}\`, with Node ${process.versions.node} on ${process.platform}.`;
}

function parseScale(text: string): number {
  const scale = Number(text);
  if (scale > 0 && scale <= 1) return scale;
  throw new InvalidArgumentError('It must be a number above 0 and at most 1.');
}

/** Attacks a follower with a fraction of the full number of inputs. */
async function tryAttack(attack: Attack, cluster: AttackedCluster, scale: number): Promise<Outcome> {
  const before = await settled(cluster);
  // In each pair of nodes, the one with the smaller id opens the connection. So an attacker must claim an id that is
  // smaller than the attacked node's.
  const attacked =
    [...before].reverse().find(({ engine }) => engine?.role !== 'leader') ?? fail('no follower');
  const other = before.find(({ id }) => id < attacked.id) ?? before.find(({ id }) => id !== attacked.id);
  const memory = new MemoryWatch(attacked.pid);
  const client = new SteadyClient(cluster);
  const startedMs = performance.now();
  const inputs = await attack.run({
    peer: targetOf(attacked.addresses.peer),
    client: targetOf(attacked.addresses.client),
    claim: { cluster: attacked.cluster, id: other?.id ?? '', wantedId: attacked.id },
    scale,
  });
  const seconds = (performance.now() - startedMs) / 1_000;
  const clientResult = await client.stop();
  const growthMiB = memory.stop();
  const after = await quiet(cluster);
  const refused = difference(
    refusalsOf(attacked),
    refusalsOf(after.find(({ id }) => id === attacked.id) ?? attacked),
  );
  const undisturbed = leadership(before) === leadership(after);
  const problems = [
    ...(undisturbed
      ? []
      : [`leader, term or processes changed: ${leadership(before)} to ${leadership(after)}`]),
    ...(growthMiB > growthMaxMiB ? [`the memory of the process grew by ${growthMiB} MiB`] : []),
    ...(clientResult.failed > 0 ? [`${clientResult.failed} writes of the legitimate client failed`] : []),
    ...(clientResult.acknowledged === 0 ? ['no write of the legitimate client was acknowledged'] : []),
    ...(attack.refusals.some((reason) => (refused[reason] ?? 0) > 0)
      ? []
      : [`no input was refused for any of the expected reasons: ${attack.refusals.join(', ')}`]),
  ];
  return { attack: attack.name, inputs, seconds, growthMiB, ...clientResult, undisturbed, refused, problems };
}

/** A legitimate client that writes a key repeatedly. */
class SteadyClient {
  readonly #cluster: AttackedCluster;
  readonly #running: Promise<void>;
  #stopped = false;
  #acknowledged = 0;
  #failed = 0;
  #longestMs = 0;

  constructor(cluster: AttackedCluster) {
    this.#cluster = cluster;
    this.#running = this.#run();
  }

  async stop(): Promise<{ acknowledged: number; failed: number; longestMs: number }> {
    this.#stopped = true;
    await this.#running;
    return { acknowledged: this.#acknowledged, failed: this.#failed, longestMs: Math.round(this.#longestMs) };
  }

  async #run(): Promise<void> {
    do {
      const startedMs = performance.now();
      if (await this.#cluster.write(`${this.#acknowledged}`)) this.#acknowledged++;
      else this.#failed++;
      this.#longestMs = Math.max(this.#longestMs, performance.now() - startedMs);
      await sleep(10);
    } while (!this.#stopped);
  }
}

/** Tracks the resident memory of a process. */
class MemoryWatch {
  readonly #pid: number;
  readonly #before: number;
  readonly #timer: NodeJS.Timeout;
  #highest: number;

  constructor(pid: number) {
    this.#pid = pid;
    this.#before = residentBytes(pid);
    this.#highest = this.#before;
    this.#timer = setInterval(() => this.#sample(), 100);
  }

  stop(): number {
    clearInterval(this.#timer);
    this.#sample();
    return Math.round((this.#highest - this.#before) / 2 ** 20);
  }

  #sample(): void {
    this.#highest = Math.max(this.#highest, residentBytes(this.#pid));
  }
}

async function settled(cluster: AttackedCluster): Promise<readonly AttackedNodeStatus[]> {
  for (let attempt = 0; ; attempt++) {
    const statuses = await cluster.statuses().catch(() => undefined);
    if (statuses?.some(({ engine }) => engine?.role === 'leader')) return statuses;
    if (attempt > 200) return fail('the cluster has no leader');
    await sleep(50);
  }
}

/**
 * Waits until the refusal counters no longer change, because a busy node may still be processing the last inputs after
 * the attack has ended.
 */
async function quiet(cluster: AttackedCluster): Promise<readonly AttackedNodeStatus[]> {
  for (let before = ''; ; ) {
    const statuses = await settled(cluster);
    const now = JSON.stringify(statuses.map(refusalsOf));
    if (now === before) return statuses;
    before = now;
    await sleep(350);
  }
}

function leadership(statuses: readonly AttackedNodeStatus[]): string {
  const leader = statuses.find(({ engine }) => engine?.role === 'leader');
  return `${leader?.id} in term ${leader?.engine?.term}, processes ${statuses.map(({ pid }) => pid).join(' ')}`;
}

/** Returns the refusals of both ports, by reason. */
function refusalsOf({ transport, clients }: AttackedNodeStatus): Readonly<Record<string, number>> {
  const sums = { ...transport?.refusals };
  for (const [reason, count] of Object.entries(clients.refusals)) sums[reason] = (sums[reason] ?? 0) + count;
  return sums;
}

function difference(
  before: Readonly<Record<string, number>>,
  after: Readonly<Record<string, number>>,
): Readonly<Record<string, number>> {
  const grown = Object.entries(after).map(([reason, count]): [string, number] => [
    reason,
    count - (before[reason] ?? 0),
  ]);
  return Object.fromEntries(grown.filter(([, count]) => count > 0));
}

function targetOf(url: string): Target {
  const { hostname, port } = new URL(url);
  return { host: hostname, port: Number(port) };
}

function fail(message: string): never {
  throw new Error(message);
}
