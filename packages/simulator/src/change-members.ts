/** An operator who changes the members through the nodes' own API, and checks the result. */
import { isSynodError, type Random } from '@synod/core';
import type { ClusterMember, MemberService } from '@synod/node';
import { pick } from '@synod/testing/simulation';
import type { RuntimeCluster } from './runtime-cluster.js';
import type { RuntimeNode } from './runtime-node.js';

const options = { timeoutMs: 3000 };

/**
 * Adds a node, or removes, replaces or moves the given one, unless another change is in progress. Resolves when the
 * change is complete, which may be only after the faults have ended.
 */
export async function changeMembers(
  cluster: RuntimeCluster,
  node: RuntimeNode,
  random: Random,
): Promise<void> {
  const { world, members, learners, nodes, addresses } = cluster;
  if (cluster.isChanging || nodes.some(({ isMisconfigured }) => isMisconfigured)) return;
  const outside = nodes.filter((each) => !members.includes(each));
  const isMember = members.includes(node);
  // The other groups run on the founding members, so these must stay connected.
  const mayLeave = isMember && (cluster.groups.length === 1 || !cluster.founders.includes(node));
  const changes = [
    ...(outside.length > 0 ? ['add'] : []),
    ...(outside.length > 0 && mayLeave ? ['replace', 'replace'] : []),
    ...(mayLeave && members.some((each) => each !== node && !learners.has(each)) ? ['remove'] : []),
    ...(isMember && addresses !== undefined && members.length > 1 ? ['move'] : []),
  ];
  if (changes.length === 0) return;
  const change = pick(random, changes);
  world.log(node.id, () => `OPERATOR ${change}`);
  cluster.isChanging = true;
  cluster.throwing.haveMembersChanged = true;
  const added = change === 'add' || change === 'replace' ? pick(random, outside) : undefined;
  if (added !== undefined) await add(cluster, added, random);
  if (change === 'move') await move(cluster, node, random);
  else if (change !== 'add') await remove(cluster, node, added, random);
  else if (added !== undefined && random.chance(0.8)) {
    learners.delete(added);
    await request(cluster, random, (service) => service.promote(added.id, options));
  }
  // Nodes that have missed the change must find a leader whose address they do not know.
  const newest = added ?? node;
  if (random.chance(0.5))
    await newest.call(0, (open) => open.node.members.transferLeadership(newest.id, options)).catch(codeOf);
  world.reach(`members: ${change}`);
  cluster.isChanging = false;
}

/** Makes a node a learner. A new node joins by itself if it has an address. A removed one returns with its old disk. */
async function add(cluster: RuntimeCluster, node: RuntimeNode, random: Random): Promise<void> {
  const address = cluster.addresses && node.address;
  node.joins = address !== undefined && node.machine.process === 0;
  node.isOff = false;
  void node.start();
  if (node.joins) await hasStarted(cluster, node);
  cluster.members = [...cluster.members, node];
  cluster.learners.add(node);
  if (!node.joins) await request(cluster, random, (service) => service.add(node.id, address, options));
}

/** Removes a member, which may be down meanwhile, or replaces it by a learner. Half of the removed nodes keep running. */
async function remove(
  cluster: RuntimeCluster,
  node: RuntimeNode,
  successor: RuntimeNode | undefined,
  random: Random,
): Promise<void> {
  // A node that joins would add itself again.
  node.joins = false;
  const { members, learners } = cluster;
  const isDispensable =
    members.length - learners.size >= 3 && members.every(({ running }) => running?.hasCaughtUp);
  node.isOff = isDispensable && random.chance(0.4);
  if (node.isOff || node.state === 'starting') node.crash();
  void node.start();
  const wasLearner = cluster.learners.delete(node);
  if (successor !== undefined && !wasLearner) cluster.learners.delete(successor);
  cluster.members = cluster.members.filter((each) => each !== node);
  await request(cluster, random, (service) =>
    successor === undefined || wasLearner
      ? service.remove(node.id, options)
      : service.replace(node.id, successor.id, options),
  );
  node.isOff = random.chance(0.5);
  if (!node.isOff) return void node.start();
  await node.close();
  node.crash();
}

async function move(cluster: RuntimeCluster, node: RuntimeNode, random: Random): Promise<void> {
  // A node that has never run with the others has nothing to move.
  while (node.running?.hasCaughtUp !== true || node.isMisconfigured) await cluster.world.pause(20);
  await node.close();
  node.crash();
  node.address = `ws://${node.id}:${random.integer(7001, 60_000)}`;
  node.joins = true;
  void node.start();
  await hasStarted(cluster, node);
}

async function hasStarted({ world }: RuntimeCluster, node: RuntimeNode): Promise<void> {
  while (node.state !== 'up' || node.isMisconfigured) await world.pause(20);
}

/** Repeats a request at random members until one reports success, and checks the voters that it returns. */
async function request(
  { world, members, learners }: RuntimeCluster,
  random: Random,
  run: (service: MemberService) => Promise<readonly ClusterMember[]>,
): Promise<void> {
  for (; ; await world.pause(100)) {
    const outcome = await pick(random, members)
      .call(0, ({ node }) => run(node.members))
      .catch(codeOf);
    world.log('', () => `OPERATOR gets ${JSON.stringify(outcome)}`);
    // An earlier attempt, whose answer was lost, has removed the node.
    if (outcome === 'NODE_NOT_FOUND') return;
    if (typeof outcome === 'string') continue;
    const [actual, wanted] = [
      outcome.filter(({ role }) => role === 'voter'),
      members.filter((member) => !learners.has(member)),
    ].map((voters) =>
      voters
        .map(({ id }) => id)
        .sort()
        .join(', '),
    );
    if (actual !== wanted)
      world.fail('members', `a change ended with the voters ${actual} instead of ${wanted}`);
    return;
  }
}

/** Returns the code of a SynodError, and throws any other error. A cluster may refuse any request of an operator. */
export function codeOf(error: unknown): string {
  if (isSynodError(error)) return error.code;
  throw error;
}
