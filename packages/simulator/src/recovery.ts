/**
 * The checks that run after all faults have ended: all replicas reach the same state, storages detect damaged data, and
 * all nodes can be closed.
 */
import { FingerprintBuilder, type GroupId, isSynodError, type NodeStorage, Random } from '@synod/core';
import type { SimulatedDrive } from '@synod/testing';
import type { RuntimeCluster } from './runtime-cluster.js';
import type { RuntimeNode } from './runtime-node.js';
import type { OpenStorage } from './runtime-subject.js';
import { describeError } from './world.js';

/** Maximum time in which a cluster without faults must recover, in virtual milliseconds. */
const recoveryMsMax = 10_000;

/** Time between two checks, in virtual milliseconds. */
const pollIntervalMs = 20;

/**
 * Waits until every group has a leader and every member has applied all entries, and compares the states of the
 * members.
 *
 * @param cluster - The cluster, without faults. Its clients start no new operations.
 */
export async function recover(cluster: RuntimeCluster): Promise<void> {
  const { world } = cluster;
  const startMs = world.nowMs;
  const why = () => whyNotRecovered(cluster);
  while (why() !== undefined) {
    // Random loss ends halfway through. Each lost snapshot chunk costs a retry interval, so with continuing loss a
    // correct cluster could miss any deadline.
    if (world.nowMs - startMs > recoveryMsMax / 2)
      cluster.network.pace = { ...cluster.network.pace, lossRate: 0 };
    if (world.nowMs - startMs > recoveryMsMax) {
      return world.fail('recovery', `${recoveryMsMax} ms after everything was repaired, ${why()}`);
    }
    await world.pause(pollIntervalMs);
  }
  checkStates(cluster);
}

/**
 * Closes all nodes, and checks that each `close()` resolves.
 *
 * @param cluster - The cluster after its recovery.
 */
export async function closeAll(cluster: RuntimeCluster): Promise<void> {
  const { nodes, world } = cluster;
  const isOpen = (node: RuntimeNode) => node.closing > 0 || !node.isDown;
  for (let waits = 0; nodes.some(isOpen); waits++) {
    // Repeated, because a node that is not a member may still be starting.
    for (const node of nodes) void node.close();
    if (waits * pollIntervalMs > recoveryMsMax) {
      const ids = nodes.filter(isOpen).map(({ id }) => id);
      return world.fail('closes end', `close() of ${ids.join(' ')} never completes`);
    }
    await world.pause(pollIntervalMs);
  }
}

/** Returns why the cluster has not recovered yet; `undefined` if it has. */
function whyNotRecovered(cluster: RuntimeCluster): string | undefined {
  for (let group = 0; group < cluster.options.groups; group++) {
    const reason = whyGroupNotRecovered(cluster, group);
    if (reason !== undefined) return `group ${group}: ${reason}`;
  }
  return undefined;
}

function whyGroupNotRecovered(cluster: RuntimeCluster, group: GroupId): string | undefined {
  const leader = cluster.leaderOf(group)?.replica.status();
  if (leader === undefined) return 'no replica leads';
  const { commitIndex, lastIndex, term, id, membership } = leader.engine;
  if (membership.outgoingVoters.length > 0) return `${id} has not completed a membership change`;
  if (commitIndex !== lastIndex) return `${id} has committed ${commitIndex} of ${lastIndex} entries`;
  for (const member of membership.members) {
    const replica = cluster.node(member.id)?.groups.get(group)?.replica.status();
    if (replica === undefined) return `${member.id} has no open replica`;
    if (replica.appliedIndex !== commitIndex)
      return `${member.id} has applied ${replica.appliedIndex} of ${commitIndex} entries (${replica.explanation})`;
    if (replica.engine.term !== term)
      return `${member.id} is in term ${replica.engine.term}, its leader in ${term}`;
  }
  return undefined;
}

/** Checks that all members of a group have the same state as the leader. */
function checkStates(cluster: RuntimeCluster): void {
  const { world } = cluster;
  cluster.workloads.forEach((workload, group) => {
    const leader = cluster.leaderOf(group);
    if (leader === undefined) return;
    const expected = workload.hash(leader.machine);
    for (const { id } of leader.replica.status().engine.membership.members) {
      const machine = cluster.node(id)?.groups.get(group)?.machine;
      if (machine !== undefined && workload.hash(machine) !== expected)
        world.fail(
          'equal states',
          `group ${group}: ${id} has a different state than its leader ${leader.replica.id}`,
        );
    }
  });
}

/**
 * Flips one bit on a copy of each node's disk, and reads the storage on it. The storage must either reject with
 * `STORAGE_CORRUPT` or `STORAGE_VERSION`, or return the same data as from the intact disk.
 *
 * @param cluster - The cluster, while its nodes run: a storage that was closed can detect damage more easily.
 * @param open - Opens a storage.
 */
export async function checkDamage(
  { nodes, options, world }: RuntimeCluster,
  open: OpenStorage,
): Promise<void> {
  for (const { id, machine } of nodes) {
    const read = async (drive: SimulatedDrive) => {
      const opening = { node: id, fileSystem: drive.boot(), settings: new Random(0), reach: () => undefined };
      return digestOf(await open(opening), options.groups);
    };
    const intact = machine.drive.copyAsIs();
    // The power losses empty the page cache, which may hold unsynced data, or the byte as it was before the flip.
    intact.crash();
    const damaged = intact.copyAsIs();
    const bit = damaged.corruptBit();
    if (bit === undefined) continue;
    damaged.crash();
    const expected = await read(intact);
    const where = `${id}, with a flipped bit at offset ${bit.offset} of ${bit.path},`;
    try {
      if ((await read(damaged)) !== expected) world.fail('damage detected', `${where} recovers other data`);
    } catch (error) {
      if (isSynodError(error) && ['STORAGE_CORRUPT', 'STORAGE_VERSION'].includes(error.code))
        world.reach('damaged storage refused');
      else world.fail('damage detected', `${where} fails with the wrong error: ${describeError(error)}`);
    }
  }
}

/** Returns a digest of the logs and snapshots of all groups, and closes the storage. */
async function digestOf(storage: NodeStorage, groups: number): Promise<string> {
  const digest = new FingerprintBuilder().text(storage.incarnations.own);
  for (let number = 0; number < groups; number++) {
    const group = storage.group(number);
    digest.plain(group.recover());
    const snapshot = await group.openSnapshot();
    if (snapshot === undefined) continue;
    for (let offset = 0; offset < snapshot.bytesTotal; ) {
      const chunk = await snapshot.read(offset, snapshot.bytesTotal - offset);
      digest.bytes(chunk);
      offset += chunk.length;
    }
    await snapshot.close();
  }
  await storage.close();
  return digest.digest();
}
