/**
 * A node that stays faulty in the recovery phase: the last phase of a run, which checks that a healthy quorum of the
 * other nodes makes progress.
 */
import type { Random } from '@synod/core';
import type { LastingFault } from '../scripts/script.js';
import type { SimulatedCluster } from './simulated-cluster.js';
import type { SimulatedNode } from './simulated-node.js';

/** Longer than any run. */
const foreverUs = 1e12;
/** Number of ticks for which a node with bad links may lead. */
const leadingTicksMax = 50;

/** Injects a lasting fault into one node. */
export class FaultyNode {
  readonly #cluster: SimulatedCluster;
  readonly #node: SimulatedNode;
  readonly #fault: LastingFault;
  readonly #random: Random;
  #leadingTicks = 0;

  constructor(cluster: SimulatedCluster, node: SimulatedNode, fault: LastingFault, random: Random) {
    this.#cluster = cluster;
    this.#node = node;
    this.#fault = fault;
    this.#random = random;
  }

  /** Begins the fault. */
  begin(): void {
    const node = this.#node;
    const fault = this.#fault;
    const { nodes, links } = this.#cluster;
    node.isAvoided = true;
    if (fault === 'down') return this.stop();
    if (fault === 'hungDisk') node.store.syncUsMin = foreverUs;
    for (const { position } of nodes) {
      const isCut = fault === 'partlyConnected' && this.#random.chance(0.5);
      if (isCut || fault === 'receivesNothing') links.cut(position, node.position);
      if (isCut || fault === 'sendsNothing') links.cut(node.position, position);
    }
    if (node.state === 'down') node.start();
  }

  /** Must be called at every tick. */
  tick(): void {
    const node = this.#node;
    const fault = this.#fault;
    if (node.state !== 'up') return;
    if (fault === 'crashLoop' && this.#random.chance(0.05)) node.stop('crashed');
    if (fault === 'lossyLinks') this.#cutSomeLinks();
    // A leader with bad links normally stays leader while a quorum answers its heartbeats, even if it blocks progress.
    // For example, it may reach a node whose disk hangs, but not a healthy node. This is a documented limitation, so
    // the simulation stops that leader, as an operator would.
    const hasBadLinks = fault === 'lossyLinks' || fault === 'partlyConnected';
    if (hasBadLinks && node.isLeader && ++this.#leadingTicks > leadingTicksMax) this.stop();
  }

  /** Stops the node permanently. */
  stop(): void {
    this.#node.stop('crashed');
    this.#node.state = 'lost';
  }

  #cutSomeLinks(): void {
    const { nodes, links, queue, conditions } = this.#cluster;
    const own = this.#node.position;
    for (const { position } of nodes) {
      if (this.#random.chance(0.5)) queue.after(conditions.tickUs, links.cut(position, own));
      if (this.#random.chance(0.5)) queue.after(conditions.tickUs, links.cut(own, position));
    }
  }
}
