/** Runs one attack on a cluster that is in use, and measures memory, refusals and the effect on a legitimate client. */

import { residentBytes } from '@synod/testing/processes';
import type { AttackedCluster, AttackedNodeStatus } from './attacked-cluster.js';
import type { Attack } from './attacks.js';
import type { Target } from './hostile-socket.js';

/** Result of an attack. */
export interface Outcome {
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

/**
 * Attacks a follower.
 *
 * @param attack - The attack.
 * @param cluster - The cluster.
 * @param scale - Fraction of the full number of inputs.
 */
export async function tryAttack(attack: Attack, cluster: AttackedCluster, scale: number): Promise<Outcome> {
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
      await new Promise((resolve) => setTimeout(resolve, 10));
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
    await new Promise((resolve) => setTimeout(resolve, 50));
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
    await new Promise((resolve) => setTimeout(resolve, 350));
  }
}

function leadership(statuses: readonly AttackedNodeStatus[]): string {
  const leader = statuses.find(({ engine }) => engine?.role === 'leader');
  return `${leader?.id} in term ${leader?.engine?.term}, processes ${statuses.map(({ pid }) => pid).join(' ')}`;
}

function refusalsOf({ transport, clients }: AttackedNodeStatus): Readonly<Record<string, number>> {
  return { ...transport?.refusals, ...clients.refusals, ...both(transport?.refusals, clients.refusals) };
}

/** Adds up the counts of the refusal reasons that occur on both ports. */
function both(
  peers: Readonly<Record<string, number>> = {},
  clients: Readonly<Record<string, number>>,
): Readonly<Record<string, number>> {
  const shared = Object.keys(peers).filter((reason) => reason in clients);
  return Object.fromEntries(shared.map((reason) => [reason, (peers[reason] ?? 0) + (clients[reason] ?? 0)]));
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
