/**
 * The load of the recovery phase, which checks liveness at the end of a run: reads and up to one write per tick. Some
 * bugs show only under constant load, such as a timer that never fires because each request resets it, or a follower
 * that cannot catch up while the log grows.
 */
import type { LogIndex, Random } from '@synod/core';
import { pick } from '../drawing.js';
import { barrierOnly } from './applied-machine.js';
import { SimulatedClient } from './clients.js';
import type { SimulatedCluster } from './simulated-cluster.js';
import type { SimulatedNode } from './simulated-node.js';

/** Maximum number of pending writes. Without a limit, writes would queue up forever if a disk is slow. */
const writersMax = 4;

/** Sends requests at every tick, and tracks the unanswered ones. */
export class SteadyLoad {
  readonly clients: readonly SimulatedClient[];
  readonly #cluster: SimulatedCluster;
  readonly #healthy: readonly SimulatedNode[];
  readonly #random: Random;
  /** Reads that were neither answered nor refused, oldest first. */
  readonly #pendingReads = new Set<{ readonly node: SimulatedNode; readonly beganUs: number }>();
  /** For each node, when its latest answered read began. */
  readonly #answeredReadUs = new Map<SimulatedNode, number>();

  constructor(cluster: SimulatedCluster, healthy: readonly SimulatedNode[], random: Random) {
    this.#cluster = cluster;
    this.#healthy = healthy;
    this.#random = random;
    this.clients = Array.from(
      { length: writersMax },
      (_, position) => new SimulatedClient(cluster, random.fork(`client ${position}`), { thinks: false }),
    );
  }

  /** Reads at the leader and at a healthy node, and lets idle clients send requests until one of them writes. */
  tick(): void {
    const leader = this.#cluster.nodeAt('leader');
    const other = pick(this.#random, this.#healthy);
    if (leader !== undefined) this.#read(leader, 'index');
    if (other !== leader) this.#read(other);
    for (const client of this.clients) {
      if (client.isWaiting || !client.maySend) continue;
      if (client.send() === 'write') return;
    }
  }

  /**
   * Checks that the cluster has made progress since `sinceUs`. Returns a description of the first check that fails,
   * such as "n2 answers no reads", or `undefined` if all pass.
   *
   * @param members - The nodes that must catch up and answer reads.
   * @param committed - The highest index that was committed at `sinceUs`.
   */
  missingProgress(
    members: readonly SimulatedNode[],
    sinceUs: number,
    committed: LogIndex,
  ): string | undefined {
    for (const { id, applied } of members)
      if (applied.index < committed) return `${id} has applied ${applied.index} of ${committed} entries`;
    if (this.clients.some((client) => client.waitingSinceUs <= sinceUs)) return 'a client has no answer';
    for (const node of members)
      if ((this.#answeredReadUs.get(node) ?? 0) < sinceUs) return `${node.id} answers no reads`;
    for (const { node, beganUs } of this.#pendingReads)
      if (beganUs <= sinceUs && members.includes(node)) return `a read at ${node.id} has no outcome`;
    return undefined;
  }

  #read(node: SimulatedNode, mode?: 'index'): void {
    // Even a healthy node can be down for a while, if a sync that began before the recovery phase fails.
    if (!node.isResponsive) return;
    const read = { node, beganUs: this.#cluster.queue.nowUs };
    this.#pendingReads.add(read);
    node.read(
      barrierOnly,
      ({ type }) => {
        this.#pendingReads.delete(read);
        if (type === 'answered') this.#answeredReadUs.set(node, read.beganUs);
      },
      mode,
    );
  }
}
