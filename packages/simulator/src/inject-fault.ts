/**
 * Injects the faults of a script, and makes the changes that operators make. Each function resolves when the fault has
 * ended.
 */
import { type GroupId, isSynodError, type Member, Random } from '@synod/core';
import { changeMembershipWhenCaughtUp } from '@synod/replica';
import { pick } from '@synod/testing/simulation';
import { drawTiming } from './cluster-options.js';
import type { Disk } from './machine.js';
import type { RuntimeCluster } from './runtime-cluster.js';
import type { RuntimeNode, WrongStart } from './runtime-node.js';
import type { RuntimeFault, RuntimeFaultKind } from './runtime-script.js';

interface Fault {
  readonly cluster: RuntimeCluster;
  readonly node: RuntimeNode;
  readonly group: GroupId;
  readonly random: Random;
  readonly durationMs: number;
}

type Inject = (fault: Fault) => Promise<void>;

const injections: Readonly<Record<RuntimeFaultKind, Inject>> = {
  powerLoss: (fault) => crash(fault, 'power'),
  powerLosses: async ({ cluster, node, durationMs }) => {
    await syncOrEnd(cluster, node);
    const running = cluster.nodes.filter(({ isDown }) => !isDown);
    for (const each of running) each.crash('power');
    await cluster.pause(durationMs / 10);
    await Promise.all(running.map((each) => each.start()));
  },
  kill: (fault) => crash(fault, 'process'),
  restart: async ({ cluster, node, random, durationMs }) => {
    // Spare nodes are started only when they join.
    if (node.machine.process === 0) return;
    await node.close();
    await cluster.pause(durationMs / 10);
    await node.start();
    if (random.chance(0.5)) return;
    // Close the node again while it may still be restoring its state.
    await cluster.pause(random.float());
    await node.close();
    await node.start();
  },
  pause: async ({ cluster, node, random, durationMs }) => {
    node.machine.pauseFor(durationMs);
    // The network of a resumed machine often comes back with a delay. Until then the node does not learn that the
    // others have elected a new leader.
    if (random.chance(0.5)) await isolate(cluster, node, durationMs + 50);
    else await cluster.pause(durationMs);
  },
  cut: async ({ cluster, node, random, durationMs }) => {
    const other = pick(random, cluster.nodes);
    const [from, to] = random.chance(0.5) ? [node.id, other.id] : [other.id, node.id];
    cluster.network.cut(from, to);
    await cluster.pause(durationMs);
    cluster.network.heal(from, to);
  },
  isolate: ({ cluster, node, durationMs }) => isolate(cluster, node, durationMs),
  reset: async ({ cluster, node, random }) => {
    cluster.network.break(node.id, pick(random, cluster.nodes).id);
  },
  slowDisk: async ({ cluster, node, random, durationMs }) => {
    node.machine.diskFactor = pick(random, [5, 50, 500]);
    await cluster.pause(durationMs);
    node.machine.diskFactor = 1;
  },
  fullDisk: async ({ cluster, node, random, durationMs }) => {
    fill(node, random);
    await cluster.pause(durationMs);
    empty(node);
  },
  fullDisks: async ({ cluster, random, durationMs }) => {
    for (const node of cluster.nodes) fill(node, random);
    await cluster.pause(durationMs);
    for (const node of cluster.nodes) empty(node);
  },
  diskError: async ({ cluster, node, durationMs }) => {
    const { disk } = node.machine;
    disk.mayFail = true;
    disk.drive.failFrom('dataSync', 1, 'EIO');
    await cluster.pause(durationMs);
    disk.drive.clearFailure();
  },
  members: changeMembers,
  transfer: ({ cluster, group, durationMs }) =>
    asOperator(async () => {
      await cluster.leaderOf(group)?.replica.transferLeadership(undefined, { timeoutMs: durationMs });
    }),
  campaign: async ({ node, group }) => node.groups.get(group)?.replica.campaign(),
  snapshot: async ({ node, group }) => node.groups.get(group)?.replica.requestSnapshot(),
  closeGroup: async ({ cluster, node, group, durationMs }) => {
    const { process } = node.machine;
    await node.closeGroup(group);
    await cluster.pause(durationMs / 10);
    if (process !== node.machine.process) return;
    try {
      node.openGroup(group);
    } catch (error) {
      // Some storages return the recovered state only once per start.
      if (!isSynodError(error)) throw error;
      cluster.world.reach('group needs a restart');
      await node.close();
      await node.start();
    }
  },
  emptyDisk: startOnEmptyDisk,
  silence: async ({ cluster, group, random, durationMs }) => {
    cluster.quietUntilMs = Math.max(cluster.quietUntilMs, cluster.world.nowMs + durationMs);
    if (random.chance(0.5)) return;
    // Isolate the idle leader while the others elect a new one.
    await cluster.pause(durationMs / 2);
    const leader = cluster.node(cluster.leaderOf(group)?.replica.id ?? '');
    if (leader !== undefined) await isolate(cluster, leader, durationMs);
  },
  throwingCommand: async ({ cluster, node, group, random }) => {
    const leader = cluster.leaderOf(group)?.replica;
    if (leader === undefined) return;
    const index = leader.status().engine.lastIndex + random.integer(1, 20);
    // The index may already be applied, because a deposed leader can be far behind the other nodes.
    if (cluster.commands[group]?.wasApplied(index) === true) return;
    if (random.chance(0.5)) return cluster.throwing.add(group, index);
    // If this node were a majority by itself, it could skip a command that no other node skips.
    const isSafe = cluster.options.founders.length > 2 && cluster.lastOrdinal === 0;
    cluster.throwing.add(group, index, node.id, isSafe && random.chance(0.5));
  },
  timing: changeTiming,
  brokenSnapshot: breakSnapshot,
  wrongMembers: (fault) => {
    const { cluster, node, random } = fault;
    const others = cluster.nodes.filter((other) => other !== node && random.chance(0.3));
    return startWrongly(fault, { membershipIds: [node, ...others].map(({ id }) => id) });
  },
  otherEngine: async (fault) => {
    // A wrong engine can be detected only after the group's first save has recorded the right one.
    const isRecorded = [...fault.node.groups.values()].every(
      ({ replica }) => replica.status().engine.commitIndex > 0,
    );
    if (isRecorded) await startWrongly(fault, { hasOtherEngine: true });
  },
  swappedDisks: swapDisks,
};

/**
 * Injects a fault.
 *
 * @returns Resolves when the fault has ended.
 */
export async function injectFault(cluster: RuntimeCluster, fault: RuntimeFault): Promise<void> {
  const random = new Random(fault.seed);
  const group = random.integer(0, cluster.options.groups);
  const leader = fault.node < 0 ? cluster.leaderOf(group)?.replica.id : undefined;
  const node =
    cluster.nodes.find(({ id }) => id === leader) ??
    cluster.nodes[Math.max(0, fault.node) % cluster.nodes.length];
  if (node === undefined) return;
  cluster.world.faults.reach(fault.kind);
  cluster.world.log(node.id, () => `FAULT ${fault.kind} for ${fault.durationMs} ms`);
  await injections[fault.kind]({ cluster, node, group, random, durationMs: fault.durationMs });
}

/**
 * Whether the node was admitted to the cluster and uses its own disk. Only then can wrong options be detected at its
 * next start.
 */
function isFounded({ host, isMisconfigured }: RuntimeNode): boolean {
  return !isMisconfigured && host?.status().admission.admitted === true;
}

/** Cuts all connections of a node for some time. */
async function isolate(cluster: RuntimeCluster, node: RuntimeNode, durationMs: number): Promise<void> {
  const { network, nodes } = cluster;
  const others = nodes.filter((other) => other !== node);
  for (const { id } of others) {
    network.cut(node.id, id);
    network.cut(id, node.id);
  }
  await cluster.pause(durationMs);
  for (const { id } of others) {
    network.heal(node.id, id);
    network.heal(id, node.id);
  }
}

function empty(node: RuntimeNode): void {
  node.machine.drive.limitFreeSpace(Number.POSITIVE_INFINITY);
  node.machine.drive.clearFailure();
}

function fill(node: RuntimeNode, random: Random): void {
  // Either files cannot grow, or all writes fail, as on copy-on-write file systems.
  if (random.chance(0.5)) node.machine.drive.limitFreeSpace(random.integer(0, 3000));
  else node.machine.drive.failFrom('write', 1, 'ENOSPC');
}

/** Waits for the next sync, for at most 500 ms: a power failure during a sync tests recovery best. */
async function syncOrEnd(cluster: RuntimeCluster, node: RuntimeNode): Promise<void> {
  await Promise.race([node.machine.nextSync(), cluster.pause(500)]);
}

async function crash({ cluster, node, durationMs }: Fault, how: 'process' | 'power'): Promise<void> {
  if (node.isDown) return;
  if (how === 'power') await syncOrEnd(cluster, node);
  node.crash(how);
  await cluster.pause(durationMs);
  await node.start();
}

/** Stops a node for some time, and interrupts the transfer of the snapshot that it may need afterwards. */
async function breakSnapshot(fault: Fault): Promise<void> {
  const { cluster, node, random } = fault;
  await crash(fault, 'process');
  const sender = cluster.node((await Promise.race([node.nextTransfer(), cluster.pause(1000)])) ?? '');
  if (sender === undefined) return;
  // A few round trips, so that a part of the snapshot has arrived.
  await cluster.pause((random.integer(2, 10) * cluster.options.network.delayUs) / 1000);
  if (cluster.haveFaultsEnded) return;
  if (random.chance(0.3)) cluster.network.break(sender.id, node.id);
  else await crash({ ...fault, node: sender }, 'process');
}

/** Runs a request of an operator. The cluster may refuse it. */
async function asOperator(work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!isSynodError(error)) throw error;
  }
}

/** Adds, removes or replaces a node in the membership of a group. */
function changeMembers({ cluster, group, random, durationMs }: Fault): Promise<void> {
  return asOperator(async () => {
    const leader = cluster.leaderOf(group)?.replica;
    if (leader === undefined) return;
    const { members } = leader.status().engine.membership;
    cluster.lastOrdinal = Math.max(cluster.lastOrdinal, ...members.map((member) => member.ordinal));
    const outside = cluster.nodes.filter(({ id }) => !members.some((member) => member.id === id));
    const target = [...members];
    const voters = members.filter(({ role }) => role === 'voter');
    if (voters.length > 1 && random.chance(0.6)) target.splice(target.indexOf(pick(random, voters)), 1);
    if (outside.length > 0 && (target.length < 3 || random.chance(0.6))) {
      const node = pick(random, outside);
      // Spare nodes do not run before they join.
      if (cluster.nodes.some(({ isMisconfigured }) => isMisconfigured)) return;
      void node.start();
      const ordinal = ++cluster.lastOrdinal;
      const role: Member['role'] = random.chance(0.8) ? 'voter' : 'learner';
      target.push({ id: node.id, ordinal, role });
    }
    const change = { members: target, outgoingVoters: [] };
    const timeoutMs = 500 + durationMs;
    const { clock } = cluster.node(leader.id)?.machine ?? {};
    if (clock === undefined) return;
    if (random.chance(0.5)) await changeMembershipWhenCaughtUp(leader, change, { clock, timeoutMs });
    else await leader.changeMembership(change, { timeoutMs, admitLagging: random.chance(0.5) });
  });
}

/**
 * Restarts the nodes one after the other with a new timing. With leases, nodes with different timings refuse each
 * other.
 */
async function changeTiming({ cluster, group, random, durationMs }: Fault): Promise<void> {
  const { options, nodes } = cluster;
  const hasLeases = options.timing.leaseDriftTicks !== undefined;
  const timing = drawTiming(random, options.tickMs, hasLeases, options.timing);
  options.timing = timing;
  const leader = cluster.leaderOf(group)?.replica.id;
  const others = nodes.filter(({ id }) => id !== leader);
  // An isolated leader trusts its lease while the others restart, so the restarted nodes must still respect the old
  // lease duration.
  const isolated = hasLeases && random.chance(0.5) ? cluster.node(leader ?? '') : undefined;
  const isolation = isolated === undefined ? undefined : isolate(cluster, isolated, durationMs);
  // The leader is restarted last, so that the leadership moves only once.
  for (const node of [...others, ...nodes.filter(({ id }) => id === leader)]) {
    if (node === isolated) await isolation;
    if (node.isDown || options.timing !== timing) continue;
    await node.close();
    await node.start();
    await cluster.pause(durationMs / 10);
  }
}

/** Starts a node with wrong options, which the node or its peers must refuse, and then with the right ones. */
async function startWrongly({ cluster, node, durationMs }: Fault, wrong: WrongStart): Promise<void> {
  if (!isFounded(node)) return;
  await node.close();
  if (!node.isDown) return;
  node.isMisconfigured = true;
  await node.start(wrong);
  await cluster.pause(durationMs);
  node.crash('process');
  node.isMisconfigured = false;
  await node.start();
}

/**
 * Starts a node with an empty disk, and then with its original disk. The peers must refuse the node while it has the
 * empty disk, because it has lost its votes.
 */
async function startOnEmptyDisk({ cluster, node, durationMs }: Fault): Promise<void> {
  // Peers refuse the node only if they have recorded the incarnation of its old disk, so all of them must be connected.
  const { nodes, options } = cluster;
  const peers = nodes.filter((other) => other !== node && other.machine.process > 0);
  const connected = node.host?.status().connected.length ?? 0;
  if (options.founders.length === 1 || connected < peers.length || !isFounded(node)) return;
  await node.close();
  if (!node.isDown) return;
  const own = node.machine.disk;
  node.isMisconfigured = true;
  node.machine.insert(node.machine.newDisk('replacement'));
  await node.start();
  await cluster.pause(durationMs);
  node.crash('process');
  node.machine.insert(own);
  node.isMisconfigured = false;
  await node.start();
}

/** Swaps the disks of two nodes, which must then refuse to start. Afterwards, starts them with their own disks. */
async function swapDisks({ cluster, node, random, durationMs }: Fault): Promise<void> {
  const other = pick(random, cluster.nodes);
  if (other === node || !isFounded(node) || !isFounded(other)) return;
  const pair = [node, other];
  const start = () => Promise.all(pair.map((each) => each.start()));
  await Promise.all(pair.map((each) => each.close()));
  // Another fault may have changed the nodes in the meantime.
  const areReady = pair.every(({ isDown, isMisconfigured }) => isDown && !isMisconfigured);
  if (!areReady) return void (await start());
  const [disk, otherDisk] = [node.machine.disk, other.machine.disk];
  const insert = (first: Disk, second: Disk, isWrong: boolean) => {
    for (const each of pair) each.crash('process');
    node.machine.insert(first);
    other.machine.insert(second);
    for (const each of pair) each.isMisconfigured = isWrong;
  };
  insert(otherDisk, disk, true);
  await start();
  await cluster.pause(durationMs);
  insert(disk, otherDisk, false);
  await start();
}
