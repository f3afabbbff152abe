/**
 * Injects faults into nodes. Every few seconds it kills the leader, or followers, or both, or pauses the leader until
 * another one has been elected. A majority always keeps running, and all nodes return after a short time. The same seed
 * gives the same faults, but not the same timing relative to the cluster.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@synod/core';
import { waitFor } from '@synod/testing/internal/processes';
import type { ClusterProcess } from './cluster-process.js';

/** Number of injected faults. */
export interface FaultCounts {
  /** Leaders killed. */
  leaders: number;
  /** Followers killed. */
  followers: number;
  /** Nodes killed again while they were starting. */
  starting: number;
  /** Leaders paused with SIGSTOP. */
  paused: number;
}

/**
 * Kills and restarts nodes. At the end, all nodes are running.
 *
 * @param cluster - A cluster with fault injection enabled.
 * @param random - Selects times and nodes.
 * @param isEnough - Decides after each fault whether to stop.
 */
export async function killNodes(
  cluster: ClusterProcess,
  random: Random,
  isEnough: (counts: FaultCounts) => boolean,
): Promise<FaultCounts> {
  const counts: FaultCounts = { leaders: 0, followers: 0, starting: 0, paused: 0 };
  for (;;) {
    await waitUntilAllRun(cluster);
    if (isEnough(counts)) return counts;
    await sleep(random.integer(1_000, 2_500));
    if (random.chance(0.15)) await pauseLeader(cluster, random, counts);
    else await killSome(cluster, random, counts);
  }
}

async function killSome(cluster: ClusterProcess, random: Random, counts: FaultCounts): Promise<void> {
  const { leader, followers } = await roles(cluster);
  const victims = chooseVictims(leader, followers, random);
  await Promise.all(victims.map((id) => cluster.kill(id)));
  counts.leaders += victims.includes(leader) ? 1 : 0;
  counts.followers += victims.filter((id) => id !== leader).length;
  await sleep(random.integer(300, 1_500));
  for (const id of victims) await cluster.restartOnly(id);
  const [victim] = victims;
  if (victim === undefined || !random.chance(0.25)) return;
  await sleep(random.integer(0, 400));
  await cluster.kill(victim);
  counts.starting++;
  await sleep(random.integer(0, 300));
  await cluster.restartOnly(victim);
}

function chooseVictims(leader: string, followers: readonly string[], random: Random): readonly string[] {
  const minority = Math.floor(followers.length / 2);
  const first = random.integer(0, followers.length);
  const anyFollowers = [...followers.slice(first), ...followers.slice(0, first)];
  if (random.chance(0.2)) return anyFollowers.slice(0, minority);
  return [leader, ...anyFollowers.slice(0, random.integer(0, minority))];
}

/** After the pause, the old leader still considers itself the leader, although the others have elected a new one. */
async function pauseLeader(cluster: ClusterProcess, random: Random, counts: FaultCounts): Promise<void> {
  const { leader } = await roles(cluster);
  await signal(cluster, leader, 'SIGSTOP');
  counts.paused++;
  await sleep(random.integer(1_000, 3_000));
  await signal(cluster, leader, 'SIGCONT');
}

/**
 * Pauses the followers, kills all nodes, and lets the followers elect a leader before the old one returns. Detects writes
 * that the old leader acknowledged without its followers.
 *
 * @param cluster - A cluster with fault injection enabled.
 */
export async function killAllWithFollowersPaused(cluster: ClusterProcess): Promise<void> {
  const { leader, followers } = await roles(cluster);
  await Promise.all(followers.map((id) => signal(cluster, id, 'SIGSTOP')));
  await sleep(500);
  await Promise.all([leader, ...followers].map((id) => cluster.kill(id)));
  for (const id of followers) await cluster.restartOnly(id);
  await cluster.leader(leader);
  await cluster.restartOnly(leader);
  await waitUntilAllRun(cluster);
}

/**
 * Kills a minority of the followers, then all other nodes, and restarts first the minority with just enough other nodes
 * for a majority. Detects writes that are lost if a follower without them becomes leader.
 *
 * @param cluster - A cluster with fault injection enabled.
 */
export async function restartWithLaggingFollowers(cluster: ClusterProcess): Promise<void> {
  const { leader, followers } = await roles(cluster);
  const minority = Math.floor(followers.length / 2);
  const lagging = followers.slice(0, minority);
  const upToDate = followers.slice(minority);
  await Promise.all(lagging.map((id) => cluster.kill(id)));
  await sleep(700);
  await Promise.all([leader, ...upToDate].map((id) => cluster.kill(id)));
  const [firstUpToDate, ...otherUpToDate] = upToDate;
  for (const id of [...lagging, ...(firstUpToDate === undefined ? [] : [firstUpToDate])])
    await cluster.restartOnly(id);
  await cluster.leader(leader);
  for (const id of [...otherUpToDate, leader]) await cluster.restartOnly(id);
  await waitUntilAllRun(cluster);
}

async function roles(
  cluster: ClusterProcess,
): Promise<{ readonly leader: string; readonly followers: readonly string[] }> {
  const leader = await cluster.leader();
  const { nodes } = await cluster.cluster();
  return { leader, followers: nodes.map(({ id }) => id).filter((id) => id !== leader) };
}

/** Nodes that are still starting do not count as running. */
async function waitUntilAllRun(cluster: ClusterProcess): Promise<void> {
  await waitFor('all nodes to run', async () => {
    const { nodes } = await cluster.cluster();
    for (const { id, process } of nodes) {
      if (process?.exit?.code !== undefined) throw new Error(`${id} has exited: ${process.exit.message}`);
    }
    return nodes.every(({ healthy }) => healthy);
  });
}

async function signal(cluster: ClusterProcess, id: string, name: 'SIGSTOP' | 'SIGCONT'): Promise<void> {
  const pid = (await cluster.node(id)).process?.pid;
  if (pid === undefined) throw new Error(`${id} is not running`);
  process.kill(pid, name);
}
