/**
 * An operator who changes the members through the API, and starts nodes on empty disks under their old ids. It tries to
 * get a second disk admitted for some id: nodes miss changes, and a wiped node mostly reaches only nodes that have never
 * met its old disk, including removed ones.
 *
 * It keeps to the assumptions of the admission (`docs/contributing/epochs.md`): it copies no disk, wipes only one of the
 * founders, and starts no empty node with options that could found a second cluster.
 */
import { majority, type Random } from '@synod/core';
import type { NodeMembers } from '@synod/node';
import { pick } from '@synod/testing/simulation';
import { codeOf } from '../change-members.js';
import type { Disk } from '../machine.js';
import type { RuntimeCluster } from '../runtime-cluster.js';
import type { RuntimeNode } from '../runtime-node.js';
import type { DeployChecks } from './deploy-checks.js';

/** Number of changes that the operator attempts. */
const steps = 8;
/** Time for which the operator waits for a leader, a join or a request, in virtual milliseconds. */
const patienceMs = 2500;
/** Time for the changes that are still in progress at the end, in virtual milliseconds. */
const settleMs = 5000;

/** Executes the round `lostDisks`. */
export class LostDisks {
  readonly #cluster: RuntimeCluster;
  readonly #checks: DeployChecks;
  readonly #random: Random;
  /** The admitted disks that were taken out of their machines. */
  readonly #removedDisks = new Map<RuntimeNode, Disk>();
  /** The nodes that have had more than one disk. */
  readonly #wiped = new Set<RuntimeNode>();
  /** The nodes that are kept down, so that they miss changes. */
  #absent: readonly RuntimeNode[] = [];

  constructor(cluster: RuntimeCluster, checks: DeployChecks, random: Random) {
    this.#cluster = cluster;
    this.#checks = checks;
    this.#random = random;
  }

  /** Ends with all admitted disks back in their running nodes, so that a lost write would be noticed. */
  async run(): Promise<void> {
    const cluster = this.#cluster;
    const random = this.#random;
    cluster.members = cluster.nodes;
    this.#checks.hasOpenRequests = true;
    if (!cluster.nodes.some(hasData)) await this.#found();
    for (let step = 0; step < steps; step++) {
      if (random.chance(0.4)) this.#absent = this.#drawAbsent();
      this.#runAllBut(this.#absent);
      // The absent nodes may be needed, because the voters have changed since they were drawn.
      if (!(await this.#waitFor(() => cluster.leader()?.node.status().isReady === true))) this.#absent = [];
      const changed = await this.#changeMembers();
      if (random.chance(0.7)) await this.#wipe(random.chance(0.5) ? changed : this.#drawLittleKnown());
    }
    this.#runAllBut([]);
    await cluster.world.pause(settleMs);
  }

  /** Starts the founders with a fixed list, as `synod etcd` does. Some of them meet late or never. */
  async #found(): Promise<void> {
    const random = this.#random;
    const founders = this.#cluster.nodes.filter((node) => this.#isFounder(node));
    for (const node of founders) node.founders = this.#checks.founders;
    for (let step = 0; step < 3; step++) {
      this.#absent = founders.filter(() => random.chance(0.3));
      this.#runAllBut(this.#absent);
      await this.#cluster.world.pause(pick(random, [30, 100, 1000]));
      if (random.chance(0.1)) await this.#wipe(pick(random, founders));
    }
  }

  /** Draws a minority of the voters, and most other nodes. */
  #drawAbsent(): readonly RuntimeNode[] {
    const { voters } = this.#checks;
    const drawn = Array.from({ length: voters.length - majority(voters.length) }, () =>
      pick(this.#random, voters),
    );
    return this.#cluster.nodes.filter(({ id }) =>
      voters.includes(id) ? drawn.includes(id) : this.#random.chance(0.8),
    );
  }

  /** Draws a node with data. The more nodes have never met it, the more likely it is drawn. */
  #drawLittleKnown(): RuntimeNode {
    const { nodes } = this.#cluster;
    const weighted = nodes.filter(hasData).flatMap((node) => this.#unawareOf(node).map(() => node));
    return pick(this.#random, weighted.length > 0 ? weighted : nodes);
  }

  /** Ends the partition, puts the admitted disks back, and runs the nodes that can take part, except for `absent`. */
  #runAllBut(absent: readonly RuntimeNode[]): void {
    this.#cluster.network.healAll();
    for (const [node, disk] of this.#removedDisks) this.#swapDisk(node, disk);
    this.#removedDisks.clear();
    for (const node of this.#cluster.nodes) {
      if (this.#canTakePart(node) && !absent.includes(node)) this.#start(node);
      else this.#stop(node);
    }
  }

  /** Adds, promotes or removes a node, or replaces a voter with it. The change may be interrupted. Returns the node. */
  async #changeMembers(): Promise<RuntimeNode> {
    const { nodes, world } = this.#cluster;
    const { voters } = this.#checks;
    const random = this.#random;
    const others = nodes.filter(({ id }) => !voters.includes(id));
    const unused = others.filter((each) => !hasData(each));
    const node = pick(random, unused.length > 0 && random.chance(0.7) ? unused : nodes);
    const leader = this.#cluster.node(this.#cluster.leader()?.node.id);
    if (leader === undefined) return node;
    const options = { timeoutMs: patienceMs };
    const request = async (what: string, call: (members: NodeMembers) => Promise<unknown>) => {
      const outcome = await leader.call((open) => call(open.node.members).then(() => 'done')).catch(codeOf);
      world.log(node.id, () => `OPERATOR ${what} at ${leader.id}: ${outcome}`);
      if (outcome === 'done') world.reach(`lost disks: ${what}`);
    };
    if (voters.includes(node.id)) {
      await request('remove', (members) => members.remove(node.id, options));
      return node;
    }
    if (hasData(node) || random.chance(0.6))
      await request('add', (members) => members.add(node.id, node.address, options));
    // The leader may not notice at once that it has lost its majority, and append entries that are never committed.
    if (random.chance(0.3)) this.#partition([node, leader, pick(random, nodes)]);
    this.#start(node, leader);
    await this.#waitFor(() => hasData(node));
    const old = pick(random, voters);
    const change = random.chance(voters.length < 3 ? 0.7 : 0.15)
      ? request('promote', (members) => members.promote(node.id, options))
      : request('replace', (members) => members.replace(old, node.id, options));
    if (random.chance(0.4)) await this.#interrupt(leader, change);
    await change;
    return node;
  }

  /** Stops some nodes just when the leader's membership changes, so that they miss the change or its outcome. */
  async #interrupt(leader: RuntimeNode, change: Promise<void>): Promise<void> {
    const { nodes, world } = this.#cluster;
    const random = this.#random;
    const hasEnded = change.then(() => true);
    for (let count = random.integer(1, 3); count > 0; count--)
      if (await Promise.race([leader.nextMembership(), hasEnded])) return;
    const stopped = nodes.filter(() => random.chance(0.4));
    for (const node of stopped) this.#stop(node);
    this.#absent = [...this.#absent, ...stopped];
    world.reach('lost disks: change interrupted');
  }

  /** Starts a node on an empty disk, on one side of a partition. */
  async #wipe(node: RuntimeNode): Promise<void> {
    const { nodes, world } = this.#cluster;
    const random = this.#random;
    const isFounder = this.#isFounder(node);
    if (isFounder && !this.#mayWipeFounder(node)) return;
    const unaware = this.#unawareOf(node);
    const others = nodes.filter((each) => each !== node && this.#canTakePart(each));
    const side = (unaware.length > 0 ? unaware : others).filter(() => random.chance(0.9));
    const contacts = side.filter(hasData);
    const contact = contacts.length > 0 ? pick(random, contacts) : undefined;
    // With its first options, a sole founder would found a second cluster. Others need the founders that kept their disks.
    const mayKeepOptions = isFounder && node.peers === undefined && this.#checks.founders.length > 1;
    if (contact === undefined && !mayKeepOptions) return;
    if (hasData(node)) this.#removedDisks.set(node, node.machine.disk);
    this.#swapDisk(node, node.machine.newDisk(`empty ${world.nowUs}`));
    this.#wiped.add(node);
    world.faults.reach('lostDisk');
    world.log(node.id, () => 'OPERATOR wipes the disk');
    this.#partition([node, ...side]);
    for (const each of side) this.#start(each);
    await world.pause(pick(random, [0, 500, 2000]));
    this.#start(node, mayKeepOptions && random.chance(0.5) ? undefined : contact);
    await this.#waitFor(() => node.isDown || hasData(node));
  }

  #mayWipeFounder(node: RuntimeNode): boolean {
    const { founders, admitted } = this.#checks;
    // Two wiped founders could accept each other's new disks.
    if ([...this.#wiped].some((each) => each !== node && this.#isFounder(each))) return false;
    // A disk that is not admitted is lost for good. The founders that have recorded it may then never be admitted, so a
    // majority must be admitted already.
    return hasData(node) || admitted.size >= majority(founders.length);
  }

  /** Returns the nodes that can take part, and have recorded no disk of `node`. */
  #unawareOf(node: RuntimeNode): readonly RuntimeNode[] {
    const others = this.#cluster.nodes.filter((each) => each !== node && this.#canTakePart(each));
    return others.filter(({ machine }) => machine.disk.incarnations?.known(node.id) === undefined);
  }

  #canTakePart(node: RuntimeNode): boolean {
    return hasData(node) || this.#isFounder(node);
  }

  #isFounder({ id }: RuntimeNode): boolean {
    return this.#checks.founders.includes(id);
  }

  #swapDisk(node: RuntimeNode, disk: Disk): void {
    this.#stop(node);
    // The periodic check could miss an admission just before the swap.
    this.#checks.check();
    node.machine.insert(disk);
  }

  #partition(side: readonly RuntimeNode[]): void {
    const { nodes, network, world } = this.#cluster;
    const others = nodes.filter((node) => !side.includes(node));
    network.healAll();
    for (const { id } of side) network.cut(id, others);
    world.log('', () => `partition: ${side.map(({ id }) => id).join(' ')}`);
  }

  /** Starts a node. If it is empty, it finds the cluster through `contact`, which it has in `join` or in `peers`. */
  #start(node: RuntimeNode, contact?: RuntimeNode): void {
    if (hasData(node)) node.joins = false;
    else if (contact !== undefined) {
      node.joins = this.#random.chance(0.5);
      node.contact = contact;
      node.peers = node.joins ? [] : [...new Set([node.id, contact.id, ...this.#checks.voters])];
    }
    // An empty disk may be refused if its id has had another one. So may that of a founder that was removed meanwhile.
    node.isMisconfigured = !hasData(node) && (this.#wiped.has(node) || this.#isFounder(node));
    node.isOff = false;
    this.#cluster.world.spawn(node.start());
  }

  #stop(node: RuntimeNode): void {
    node.isOff = true;
    node.crash(this.#random.chance(0.5) ? 'process' : 'power');
  }

  /** Waits for a limited time, and returns whether the condition holds. */
  async #waitFor(holds: () => boolean): Promise<boolean> {
    const { world } = this.#cluster;
    const endMs = world.nowMs + patienceMs;
    while (!holds() && world.nowMs < endMs) await world.pause(50);
    return holds();
  }
}

/** Returns whether the node's present disk is admitted. */
function hasData({ machine }: RuntimeNode): boolean {
  return machine.disk.incarnations?.admitted === true;
}
