/** Faults of whole nodes, and an operator who changes the members through the nodes' own API. */
import { isSynodError, type NodeId, Random } from '@synod/core';
import type { ClusterMember, MemberService } from '@synod/node';
import type { RuntimeFault, RuntimeFaultKind } from '@synod/simulator';
import { pick } from '@synod/testing/simulation';
import type { NodeCluster } from './node-cluster.js';
import type { SimulatedNode } from './simulated-node.js';

/** Kinds of faults. With `members`, a node joins, is removed, is replaced, or moves to another address. */
export const nodeFaultKinds: readonly RuntimeFaultKind[] = [
  'powerLoss',
  'powerLosses',
  'kill',
  'restart',
  'pause',
  'cut',
  'isolate',
  'reset',
  'slowDisk',
  'transfer',
  'members',
];

/** Injects the faults of one run. */
export class NodeFaults {
  /** Number of faults that have begun and not ended. */
  active = 0;
  readonly #cluster: NodeCluster;
  #isChanging = false;

  constructor(cluster: NodeCluster) {
    this.#cluster = cluster;
  }

  /** Injects a fault, and resolves when it has ended. */
  async inject(fault: RuntimeFault): Promise<void> {
    const { world, members, leader } = this.#cluster;
    const node = (fault.node < 0 ? leader : undefined) ?? members[Math.abs(fault.node) % members.length];
    if (node === undefined) return;
    world.faults.reach(fault.kind);
    world.log(node.id, () => `FAULT ${fault.kind} for ${fault.durationMs} ms`);
    this.active++;
    await this.#inject(fault, node, new Random(fault.seed));
    this.active--;
  }

  async #inject({ kind, durationMs }: RuntimeFault, node: SimulatedNode, random: Random): Promise<void> {
    const { world, network, nodes, members } = this.#cluster;
    const other = pick(random, members);
    if (kind === 'members') return await this.#changeMembers(node, random);
    if (kind === 'reset') return network.break(node.id, other.id);
    if (kind === 'transfer') return await transfer(node, undefined);
    const cuts = kind === 'cut' ? [[node.id, other.id] as const] : [];
    if (kind === 'isolate') for (const { id } of nodes) cuts.push([node.id, id], [id, node.id]);
    const stopped = kind === 'powerLosses' ? [...nodes] : [];
    if (kind === 'powerLoss' || kind === 'kill') stopped.push(node);
    for (const each of stopped) each.crash(kind === 'kill' ? 'process' : 'power');
    for (const cut of cuts) network.cut(...cut);
    if (kind === 'pause') node.machine.pauseFor(durationMs);
    if (kind === 'slowDisk') node.machine.diskFactor = 100;
    if (kind === 'restart') await node.close();
    await world.pause(durationMs);
    if (kind === 'slowDisk') node.machine.diskFactor = 1;
    for (const cut of cuts) network.heal(...cut);
    for (const each of [node, ...stopped]) each.start();
  }

  /** Makes one change, unless another is in progress. The cluster keeps at least three members. */
  async #changeMembers(node: SimulatedNode, random: Random): Promise<void> {
    const cluster = this.#cluster;
    if (this.#isChanging || !cluster.members.includes(node)) return;
    this.#isChanging = true;
    const count = cluster.members.length;
    const change = pick(random, ['replace', ...(count < 3 ? [] : ['move']), count > 3 ? 'remove' : 'add']);
    cluster.world.log(node.id, () => `OPERATOR ${change}`);
    if (change === 'move') await this.#move(node, random);
    else {
      const added = change === 'remove' ? undefined : await this.#join();
      const leaves = change !== 'add';
      const expected = [
        ...cluster.members.filter((each) => !leaves || each !== node),
        ...(added ? [added] : []),
      ];
      await this.#request(random, expected, (members) => {
        if (added === undefined) return members.remove(node.id);
        return leaves ? members.replace(node.id, added.id) : members.promote(added.id);
      });
      cluster.members = expected;
      if (leaves) {
        await node.close();
        node.crash('process');
        node.state = 'retired';
      }
    }
    // Nodes that have missed the change must find a leader whose address they do not know.
    const newest = change === 'move' ? node : cluster.members.at(-1);
    if (newest !== undefined && random.chance(0.5)) await transfer(newest, newest.id);
    cluster.world.reach(`members: ${change}`);
    this.#isChanging = false;
  }

  async #join(): Promise<SimulatedNode> {
    const node = this.#cluster.createNode();
    node.joins = true;
    node.start();
    await this.#cluster.until('members', () =>
      node.state === 'up' ? undefined : `${node.id} has not joined`,
    );
    return node;
  }

  async #move(node: SimulatedNode, random: Random): Promise<void> {
    const cluster = this.#cluster;
    // A node that has never run with the others has nothing to move.
    await cluster.until('members', () =>
      node.running?.node.hasCaughtUp ? undefined : `${node.id} has not caught up`,
    );
    await node.close();
    node.crash('process');
    node.address = `ws://${node.id}:${random.integer(7001, 60_000)}`;
    node.joins = true;
    node.start();
    await cluster.until('members', () => (node.state === 'up' ? undefined : `${node.id} has not moved`));
  }

  /** Repeats a request at random nodes until one reports success, and checks the members that it returns. */
  async #request(
    random: Random,
    expected: readonly SimulatedNode[],
    request: (members: MemberService) => Promise<readonly ClusterMember[]>,
  ): Promise<void> {
    const { world } = this.#cluster;
    for (; ; await world.pause(100)) {
      const outcome = await pick(random, expected)
        .call(({ node }) => request(node.members))
        .catch(expectSynodError);
      // An earlier attempt, whose answer was lost, has removed the node.
      if (outcome === 'NODE_NOT_FOUND') return;
      if (typeof outcome === 'string') continue;
      const actual = outcome
        .map(({ id, role }) => `${role} ${id}`)
        .sort()
        .join(', ');
      const wanted = expected
        .map(({ id }) => `voter ${id}`)
        .sort()
        .join(', ');
      if (actual !== wanted) world.fail('members', `a change ended with ${actual} instead of ${wanted}`);
      return;
    }
  }
}

/** Asks a node to have the leadership transferred. The request may fail. */
async function transfer(asked: SimulatedNode, to: NodeId | undefined): Promise<void> {
  await asked
    .call(({ node }) => node.members.transferLeadership(to, { timeoutMs: 2000 }))
    .catch(expectSynodError);
}

/** Returns the code of a SynodError, and throws any other error. */
function expectSynodError(error: unknown): string {
  if (isSynodError(error)) return error.code;
  throw error;
}
