/**
 * The operator of a simulated cluster. It changes the voters by deploying a list: it restarts the nodes one by one with
 * a new list of voters (`peers`). A node is "empty" until it has been admitted to the cluster.
 */
import type { NodeId, Random } from '@synod/core';
import { pick } from '@synod/testing/simulation';
import { recover } from '../cluster-checks.js';
import type { RuntimeCluster } from '../runtime-cluster.js';
import type { RuntimeNode } from '../runtime-node.js';
import { type DeployChecks, textOf } from './deploy-checks.js';
import type { DeployFaultKind, DeployRoundKind } from './deploy-script.js';
import { LostDisks } from './lost-disks.js';
import { removeCorrectVoters, type WrongStates } from './wrong-states.js';

type List = readonly NodeId[];

/** Time in which a list must take effect once it is deployed and the faults have ended, in virtual milliseconds. */
const completionMsMax = 20_000;

/** Executes the rounds of one run. */
export class DeployOperator {
  readonly #cluster: RuntimeCluster;
  readonly #checks: DeployChecks;
  readonly #wrongStates: WrongStates;
  readonly #faultKinds: readonly DeployFaultKind[];
  /** The faults that have not ended yet. */
  #faults: Promise<void>[] = [];
  /** The list of the last finished deploy. */
  #list: List;
  #random: Random;

  constructor(
    cluster: RuntimeCluster,
    checks: DeployChecks,
    wrongStates: WrongStates,
    faults: readonly DeployFaultKind[],
    random: Random,
  ) {
    this.#cluster = cluster;
    this.#checks = checks;
    this.#wrongStates = wrongStates;
    this.#faultKinds = faults;
    this.#list = checks.voters;
    this.#random = random;
  }

  /** Starts the founding members. A sole founder may start without a list, on an address that no other node knows. */
  async found(): Promise<void> {
    const [first, ...others] = this.#nodesOf(this.#list);
    if (first !== undefined && others.length === 0 && this.#random.chance(0.7)) {
      first.peers = [];
      first.address = 'ws://127.0.0.1:1';
      first.isOff = false;
      await first.start();
      await this.#settle(this.#list);
    } else {
      await this.#roll(this.#list, this.#order(this.#list));
      await this.#finish(this.#list);
    }
  }

  /** Executes one round of the script. Falls back to a plain deploy if `kind` is impossible in the current cluster. */
  async run(kind: DeployRoundKind, random: Random): Promise<void> {
    const checks = this.#checks;
    const { voters, isOverridden } = checks;
    this.#random = random;
    checks.beginRound();
    this.#cluster.world.log('', () => `round: ${kind}`);
    if (kind === 'lostDisks') return await this.#loseDisks();
    if (kind === 'divergence') return await this.#diverge();
    if (kind === 'manual' && voters.length > 1) return await this.#removeByHand();
    if (kind === 'wipe' && voters.length > 1) return await this.#wipe();
    // Keep one current voter in every list, because a list of only empty nodes could found a second cluster.
    const kept = pick(random, voters);
    const list = this.#drawList(kept);
    const order = this.#order(list);
    const removed = order.filter(({ id }) => !list.includes(id));
    const stale = kind === 'stale' && voters.length > 2 ? removed[0] : undefined;
    if (kind === 'correction' || (kind === 'rollback' && !isOverridden)) {
      await this.#roll(list, order.slice(0, random.integer(1, order.length + 1)));
      const next = kind === 'rollback' ? this.#list : this.#drawList(kept);
      await this.#roll(next, this.#order(next));
      this.#cluster.world.reach(kind);
      return await this.#finish(next);
    }
    await this.#roll(
      list,
      order.filter((node) => node !== stale),
      kind === 'hasty' ? removed : [],
    );
    // A hasty round stops the removed nodes too early. That must be safe, but it may stall the deploy, in which case
    // the operator starts these nodes again.
    if (kind === 'hasty') {
      await this.#cluster.world.pause(2000);
      if (textOf(checks.voters) !== textOf(list) || !this.#isDone(list)) await this.#roll(list, removed);
    }
    await this.#finish(list);
    if (stale !== undefined) this.#cluster.world.reach('stale list');
  }

  /** Draws a list of one to five nodes that differs from the last one. */
  #drawList(kept: NodeId): List {
    const random = this.#random;
    const others = this.#shuffled(this.#cluster.nodes.map(({ id }) => id).filter((id) => id !== kept));
    const isVoter = (id: NodeId) => Number(this.#checks.voters.includes(id));
    // Most lists only grow or shrink.
    if (random.chance(0.7)) others.sort((left, right) => isVoter(right) - isVoter(left));
    const list = [kept, ...others.slice(0, pick(random, [0, 1, 2, 2, 2, 4, 4]))];
    const isKnown = [this.#list, this.#checks.voters].some((known) => textOf(known) === textOf(list));
    return isKnown ? this.#drawList(kept) : list;
  }

  /** Returns the listed nodes and those that run, in a random order, or with the empty ones first. */
  #order(list: List): readonly RuntimeNode[] {
    const nodes = this.#shuffled(this.#cluster.nodes.filter(({ id, isOff }) => list.includes(id) || !isOff));
    const hasData = ({ id }: RuntimeNode) => Number(this.#checks.admitted.has(id));
    return this.#random.chance(0.3) ? nodes.sort((left, right) => hasData(left) - hasData(right)) : nodes;
  }

  /** Restarts nodes with a list, under faults. The nodes in `stopped` are only stopped. */
  async #roll(
    list: List,
    nodes: readonly RuntimeNode[],
    stopped: readonly RuntimeNode[] = [],
  ): Promise<void> {
    const cluster = this.#cluster;
    const { world } = cluster;
    const random = this.#random;
    world.log('', () => `deploys ${textOf(list)} to ${nodes.map(({ id }) => id).join(' ')}`);
    cluster.members = cluster.nodes.filter(({ id, isOff }) => list.includes(id) || !isOff);
    const empty = nodes.filter(({ id }) => !this.#checks.admitted.has(id));
    for (const node of nodes) {
      this.#maybeInjectFault();
      await this.#stop(node);
      await world.pause(pick(random, [0, 50, 500]));
      // An empty node refuses to start with a list that does not name it.
      if (stopped.includes(node) || (!list.includes(node.id) && !this.#checks.admitted.has(node.id)))
        continue;
      node.peers = list;
      node.address = node.firstAddress;
      node.isOff = false;
      this.#checks.noteList(node.id, list);
      await node.start();
      // If the empty nodes were all started first, pause longer after the last of them. This tests that they do not
      // found a second cluster while the nodes with data still have the old list.
      const isLastEmpty = node === empty.at(-1) && nodes.indexOf(node) === empty.length - 1;
      await world.pause(isLastEmpty ? 1500 : pick(random, [0, 100, 400, 1200]));
    }
  }

  async #stop(node: RuntimeNode): Promise<void> {
    node.isOff = true;
    await node.close();
    node.crash();
  }

  #maybeInjectFault(): void {
    const random = this.#random;
    if (this.#faultKinds.length === 0 || !random.chance(0.5)) return;
    const kind = pick(random, this.#faultKinds);
    this.#faults.push(this.#injectFault(kind, random.fork(`${this.#cluster.world.nowUs}`)));
  }

  async #injectFault(kind: DeployFaultKind, random: Random): Promise<void> {
    const { world, network, members } = this.#cluster;
    await world.pause(random.integer(0, 1500));
    const leader = this.#cluster.node(this.#cluster.leader()?.node.id);
    const node = (random.chance(0.4) ? leader : undefined) ?? pick(random, members);
    const durationMs = pick(random, [100, 1000, 2500]);
    world.faults.reach(kind);
    world.log(node.id, () => `${kind} for ${durationMs} ms`);
    if (kind === 'pause') node.machine.pauseFor(durationMs);
    else if (kind !== 'partition') node.crash(kind === 'kill' ? 'process' : 'power');
    const side = kind === 'partition' ? members.filter((each) => each === node || random.chance(0.3)) : [];
    const others = this.#cluster.nodes.filter((each) => !side.includes(each));
    const cuts = side.map(({ id }) => network.cut(id, others));
    await world.pause(durationMs);
    for (const heal of cuts) heal();
    await node.start();
  }

  /** Waits for the end of the faults, and until the list has taken effect. Then stops most of the removed nodes. */
  async #finish(list: List): Promise<void> {
    const { world, nodes, network } = this.#cluster;
    await this.#endFaults();
    const whyNot = () => {
      const reasons = this.#nodesOf(list).map(({ running }) => running?.status().reason);
      return (
        !this.#isDone(list) && `the list ${textOf(list)} is not done: ${[...new Set(reasons)].join(' | ')}`
      );
    };
    // Stop the random packet loss after half of the allowed time, because each lost request costs a full timeout.
    let isWaiting = true;
    world.after(1000 * (completionMsMax / 2), () => {
      if (isWaiting) network.endLoss();
    });
    await world.until('members', whyNot, completionMsMax);
    isWaiting = false;
    this.#checks.check();
    if (textOf(this.#checks.voters) !== textOf(list))
      world.fail(
        'members',
        `the list ${textOf(list)} is done, but the voters are ${textOf(this.#checks.voters)}`,
      );
    this.#list = list;
    const unlisted = nodes.filter(({ id }) => !list.includes(id));
    await Promise.all(unlisted.filter(() => this.#random.chance(0.8)).map((node) => this.#stop(node)));
    await this.#settle(list);
  }

  #isDone(list: List): boolean {
    return this.#nodesOf(list).every(({ running }) => running?.status().wantedVoters?.state === 'done');
  }

  async #endFaults(): Promise<void> {
    await Promise.all(this.#faults);
    this.#faults = [];
  }

  async #settle(voters: List): Promise<void> {
    this.#cluster.members = this.#nodesOf(voters);
    await recover(this.#cluster);
    this.#checks.check();
  }

  async #removeByHand(): Promise<void> {
    const { world } = this.#cluster;
    const removed = pick(this.#random, this.#checks.voters);
    const voters = this.#checks.voters.filter((id) => id !== removed);
    this.#checks.noteRequest(voters);
    await pick(this.#random, this.#nodesOf(voters)).call(({ node }) => node.members.remove(removed));
    await this.#settle(voters);
    await this.#roll(this.#list, this.#order(this.#list));
    await this.#endFaults();
    await this.#settle(voters);
    await world.pause(2500);
    world.reach('manual change');
  }

  async #wipe(): Promise<void> {
    const node = pick(this.#random, this.#nodesOf(this.#checks.voters));
    const { machine } = node;
    const { disk } = machine;
    node.crash();
    machine.insert(machine.newDisk('empty'));
    node.isMisconfigured = true;
    await node.start();
    await this.#cluster.world.pause(2000);
    node.crash();
    machine.insert(disk);
    node.isMisconfigured = false;
    await node.start();
    await this.#settle(this.#checks.voters);
  }

  async #loseDisks(): Promise<void> {
    const checks = this.#checks;
    await new LostDisks(this.#cluster, checks, this.#random).run();
    // A founder may never be admitted: it may have lost a disk that others have recorded, or too many founders have left.
    await this.#settle(checks.voters.filter((id) => checks.admitted.has(id)));
  }

  async #diverge(): Promise<void> {
    const checks = this.#checks;
    // Fewer than three voters cannot outvote one of them.
    while (checks.voters.length < 3) {
      const list = this.#drawList(pick(this.#random, checks.voters));
      if (list.length < 3) continue;
      await this.#roll(list, this.#order(list));
      await this.#finish(list);
    }
    checks.hasOpenRequests = true;
    await removeCorrectVoters(this.#cluster, this.#wrongStates, {
      voters: this.#shuffled(this.#nodesOf(checks.voters)),
      random: this.#random,
      beforeRequest: () => this.#maybeInjectFault(),
    });
    await this.#endFaults();
    await this.#settle(checks.voters);
  }

  #nodesOf(list: List): readonly RuntimeNode[] {
    return this.#cluster.nodes.filter(({ id }) => list.includes(id));
  }

  #shuffled<Item>(items: readonly Item[]): Item[] {
    const keyed = items.map((item) => ({ item, key: this.#random.float() }));
    return keyed.sort((left, right) => left.key - right.key).map(({ item }) => item);
  }
}
