/** Operators who change the members through the nodes' own API and check the result. */
import { isSynodError, type Random, votersOf } from '@synod/core';
import type { ClusterMember } from '@synod/node';
import type { MemberService } from '@synod/node/internal';
import { pick } from '@synod/testing/simulation';
import type { RuntimeCluster } from './runtime-cluster.js';
import type { RuntimeNode } from './runtime-node.js';

/** An operator during one change. */
interface Operator {
  readonly cluster: RuntimeCluster;
  readonly random: Random;
  /** The nodes that no other operator may change meanwhile. */
  readonly own: readonly RuntimeNode[];
}

const options = { timeoutMs: 3000 };

/**
 * Makes one random change: adds a node, removes or replaces `node`, or moves `node` to a new address. Changes of other
 * nodes may run concurrently. Resolves when the change is complete, which may be only after the faults have ended.
 */
export async function changeMembers(
  cluster: RuntimeCluster,
  node: RuntimeNode,
  random: Random,
): Promise<void> {
  const { world, members, learners, nodes, addresses, changing } = cluster;
  if (changing.has(node) || nodes.some(({ isMisconfigured }) => isMisconfigured)) return;
  // Skip the change while a disk is damaged, because the damaged nodes could be a majority of the new voters.
  if (cluster.damaged.size > 0) return;
  const others = nodes.filter((each) => !changing.has(each));
  const outside = others.filter((each) => !members.includes(each));
  const staying = others.filter((each) => each !== node && members.includes(each) && !learners.has(each));
  const isMember = members.includes(node);
  const changes = [
    ...(outside.length > 0 ? ['add'] : []),
    ...(outside.length > 0 && isMember ? ['replace', 'replace'] : []),
    ...(isMember && staying.length > 0 ? ['remove'] : []),
    ...(isMember && addresses !== undefined && members.length > 1 && !cluster.isChanging ? ['move'] : []),
  ];
  if (changes.length === 0) return;
  const change = pick(random, changes);
  world.log(node.id, () => `OPERATOR ${change}`);
  cluster.haveMembersChanged = true;
  const added = change === 'add' || change === 'replace' ? pick(random, outside) : undefined;
  // An exclusive change reserves all nodes, so that no other change runs at the same time. Only an exclusive change may
  // keep a member down, because doing so during another change could leave no quorum.
  const isExclusive = change === 'move' || (!cluster.isChanging && random.chance(0.5));
  const own = isExclusive
    ? nodes
    : nodes.filter((each) => each === added || (each === node && change !== 'add'));
  if (cluster.isChanging) world.reach('members: overlapping changes');
  for (const each of own) changing.add(each);
  const operator = { cluster, random, own };
  if (added !== undefined) await add(operator, added);
  if (change === 'move') await move(operator, node);
  else if (change !== 'add') await remove(operator, node, added);
  else if (added !== undefined && random.chance(0.8)) {
    learners.delete(added);
    await request(operator, (service) => service.promote(added.id, options));
  }
  // Sometimes make the added or changed node the leader. This tests that nodes that have missed the change can find a
  // leader whose address they do not know.
  const newest = added ?? node;
  if (random.chance(0.5))
    await newest.call((open) => open.node.members.transferLeadership(newest.id, options)).catch(codeOf);
  world.reach(`members: ${change}`);
  for (const each of own) changing.delete(each);
}

/**
 * Adds a node as a learner. If the node has never run and the cluster uses addresses, it asks to join by itself.
 * Otherwise the operator calls `add`. A node that was removed earlier returns with its old disk.
 */
async function add(operator: Operator, node: RuntimeNode): Promise<void> {
  const { cluster } = operator;
  const address = cluster.addresses && node.address;
  node.joins = address !== undefined && node.machine.process === 0;
  node.isOff = false;
  void node.start();
  if (node.joins) await hasStarted(cluster, node);
  cluster.members = [...cluster.members, node];
  cluster.learners.add(node);
  if (!node.joins) await request(operator, (service) => service.add(node.id, address, options));
}

/**
 * Removes a member, or replaces it with the learner `successor`. Sometimes the member is down during the change.
 * Afterwards, it is left running in half of the cases.
 */
async function remove(
  operator: Operator,
  node: RuntimeNode,
  successor: RuntimeNode | undefined,
): Promise<void> {
  const { cluster, random, own } = operator;
  // Clear `joins`, or the removed node would add itself again at its next start.
  node.joins = false;
  const { members, learners } = cluster;
  const isDispensable =
    members.length - learners.size >= 3 && members.every(({ running }) => running?.hasCaughtUp);
  node.isOff = own === cluster.nodes && isDispensable && random.chance(0.7);
  if (node.isOff || node.state === 'starting') node.crash();
  void node.start();
  const wasLearner = cluster.learners.delete(node);
  if (successor !== undefined && !wasLearner) cluster.learners.delete(successor);
  cluster.members = cluster.members.filter((each) => each !== node);
  await request(operator, (service) =>
    successor === undefined || wasLearner
      ? service.remove(node.id, options)
      : service.replace(node.id, successor.id, options),
  );
  node.isOff = random.chance(0.5);
  if (!node.isOff) return void node.start();
  await node.close();
  node.crash();
}

async function move({ cluster, random }: Operator, node: RuntimeNode): Promise<void> {
  // Let the node catch up at its old address first, so that the move affects an established member.
  while (node.running?.hasCaughtUp !== true || node.isMisconfigured) await cluster.world.pause(20);
  await node.close();
  node.crash();
  node.address = `ws://${node.id}:${random.integer(7001, 60_000)}`;
  node.joins = true;
  void node.start();
  const isRecorded = () =>
    cluster
      .committedMembership()
      ?.members.some(({ id, address }) => id === node.id && address === node.address);
  while (isRecorded() !== true) await cluster.world.pause(20);
  await hasStarted(cluster, node);
}

async function hasStarted({ world }: RuntimeCluster, node: RuntimeNode): Promise<void> {
  while (node.state !== 'up' || node.isMisconfigured) await world.pause(20);
}

/** Repeats a request at random members until one reports success. Sometimes a second caller does the same. */
async function request(
  operator: Operator,
  run: (service: MemberService) => Promise<readonly ClusterMember[]>,
): Promise<void> {
  const { cluster, random } = operator;
  const { world } = cluster;
  const repeat = async (firstPauseMs: number) => {
    for (await world.pause(firstPauseMs); ; await world.pause(100)) {
      const outcome = await pick(random, cluster.members)
        .call(({ node }) => run(node.members))
        .catch(codeOf);
      world.log('', () => `OPERATOR gets ${JSON.stringify(outcome)}`);
      // Faults can cause many kinds of refusal. A request that is refused forever violates the rule `members`.
      if (typeof outcome === 'string') continue;
      const voters = outcome.filter(({ role }) => role === 'voter').map(({ id }) => id);
      checkVoters(cluster, operator.own, 'returned', voters);
      const committed = cluster.committedMembership();
      // The nodes of a concurrent change are checked when that change ends.
      const settled = cluster.nodes.filter(
        (node) => operator.own.includes(node) || !cluster.changing.has(node),
      );
      if (committed !== undefined)
        checkVoters(cluster, settled, 'committed', [...votersOf(committed), ...committed.outgoingVoters]);
      return;
    }
  };
  await Promise.all([repeat(0), random.chance(0.3) && repeat(random.integer(0, 20))]);
}

/** Checks that each node in `nodes` is in `voters` if, and only if, the operators have made it a voter. */
function checkVoters(
  { world, members, learners }: RuntimeCluster,
  nodes: readonly RuntimeNode[],
  what: string,
  voters: readonly string[],
): void {
  const wrong = nodes.find(
    (node) => voters.includes(node.id) !== (members.includes(node) && !learners.has(node)),
  );
  if (wrong !== undefined)
    world.fail(
      'members',
      `a change ended, but the ${what} voters ${voters.join(', ')} are wrong about ${wrong.id}`,
    );
}

/** Returns the code of a SynodError, which is an expected way for a request to fail. Rethrows any other error. */
export function codeOf(error: unknown): string {
  if (isSynodError(error)) return error.code;
  throw error;
}
