/**
 * Damages data that a disk has synced. Only a minority of the voters is damaged at a time, and a node counts as damaged
 * until it has repaired its disk.
 */
import { majority, type Random, votersOf } from '@synod/core';
import type { SimulatedDrive } from '@synod/testing';
import { pick } from '@synod/testing/simulation';
import type { RuntimeCluster } from './runtime-cluster.js';
import type { RuntimeNode } from './runtime-node.js';

const logEndPath = 'log-end';
/** Time between two checks whether a node has repaired its disk, in milliseconds. */
const checkMs = 50;

/** Adds a node to `cluster.damaged` if the cluster should tolerate damage to it now. Returns whether it was added. */
export function reserveDamage(cluster: RuntimeCluster, node: RuntimeNode): boolean {
  const { members, learners, damaged, nodes } = cluster;
  const status = node.state === 'up' ? node.running?.status() : undefined;
  if (status === undefined || damaged.has(node) || cluster.isChanging || cluster.haveFaultsEnded)
    return false;
  if (nodes.some(({ isMisconfigured }) => isMisconfigured) || !members.includes(node)) return false;
  const voters = members.filter((member) => !learners.has(member));
  const intact = voters.filter((voter) => voter !== node && !damaged.has(voter));
  // A voter repairs its log only if it has saved the fact that there are at least three voters; `isKnown` checks this.
  // The disk must also hold Synod's write-ahead log, recognized by its file `log-end`, because this code does not know
  // the files of a custom storage.
  const isKnown =
    status.isReady && status.savesInFlight === 0 && votersOf(status.engine.membership).length >= 3;
  if (intact.length < majority(voters.length) || !isKnown || !node.machine.drive.files().includes(logEndPath))
    return false;
  damaged.add(node);
  return true;
}

/** Ends a node's process, and then cuts, zeroes, changes or deletes a file of its log or its snapshot. */
export function loseData(cluster: RuntimeCluster, node: RuntimeNode, random: Random): void {
  node.crash();
  const { drive } = node.machine;
  const path = drawFile(drive, random);
  const bytes = drive.bytesOf(path);
  let { length } = bytes;
  while (length > 0 && bytes[length - 1] === 0) length--;
  const offset = Math.max(0, length - random.integer(1, pick(random, [100, 1000, length + 2])));
  const how = pick(random, ['truncated', 'zeroed', 'changed', 'deleted'] as const);
  cluster.world.log(node.id, () => `${path} is ${how} at ${offset} of ${length}`);
  if (how === 'deleted') drive.lose(path);
  else if (how === 'changed') flipBit(drive, path, offset);
  else drive.damage(path, how === 'zeroed' ? bytes.fill(0, offset) : bytes.subarray(0, offset));
}

/** Flips a bit on a running node's disk. If it is in a snapshot, waits for the repair; otherwise restarts the node. */
export async function rot(
  cluster: RuntimeCluster,
  node: RuntimeNode,
  random: Random,
  durationMs: number,
): Promise<void> {
  const { drive } = node.machine;
  const path = drawFile(drive, random);
  const offset = random.integer(0, drive.bytesOf(path).length);
  cluster.world.log(node.id, () => `${path} rots at ${offset}`);
  const rotten = flipBit(drive, path, offset);
  const isRotten = () => drive.files().includes(path) && drive.bytesOf(path)[offset] === rotten;
  if (path.endsWith('.snapshot'))
    return awaitRepair(cluster, `${node.id} keeps the rotten ${path}`, isRotten);
  await cluster.pause(durationMs);
  node.crash();
  await node.start();
}

/** Waits until a node is up and repaired, then removes it from `cluster.damaged` so that another can be damaged. */
export async function releaseDamage(cluster: RuntimeCluster, node: RuntimeNode): Promise<void> {
  // The repair is complete only when the node has deleted the file `damaged.mark`. Its state in memory changes earlier.
  const isDamaged = () => node.state !== 'up' || node.machine.drive.files().includes('damaged.mark');
  await awaitRepair(cluster, `${node.id} has not repaired its log`, isDamaged);
  cluster.damaged.delete(node);
}

async function awaitRepair(
  cluster: RuntimeCluster,
  problem: string,
  isDamaged: () => boolean,
): Promise<void> {
  while (isDamaged() && !cluster.haveFaultsEnded) await cluster.pause(checkMs);
  await cluster.world.until('damage repaired', () => isDamaged() && problem);
}

/**
 * Chooses a snapshot or log segment to damage, preferring the last file. First makes `log-end` (the file that records
 * the length of the log) durable, because a real system would have flushed it by now.
 */
function drawFile(drive: SimulatedDrive, random: Random): string {
  drive.damage(logEndPath, drive.bytesOf(logEndPath));
  const files = drive.files().filter((path) => /\.(log|snapshot)$/.test(path));
  return pick(random, random.chance(0.4) ? files.slice(-1) : files);
}

function flipBit(drive: SimulatedDrive, path: string, offset: number): number {
  const bytes = drive.bytesOf(path);
  const flipped = (bytes[offset] ?? 0) ^ (1 << (offset % 8));
  drive.damage(path, bytes.fill(flipped, offset, offset + 1));
  return flipped;
}
