/**
 * The simulation of whole nodes: forwarding, joining, member changes and draining, with etcd's write path and lease
 * expiry on top. A run injects faults under load, lets the cluster recover, and then disturbs it once in each of the ways
 * that clients must not notice.
 */
import type { RuntimeReport, RuntimeRunOptions, RuntimeScript } from '@synod/simulator';
import { promiseSettler, World } from '@synod/simulator/internal';
import { pick } from '@synod/testing/simulation';
import { scriptedSimulation } from '../runtime/runtime-simulation.js';
import type { EngineName, Parts, RunOptions, Simulation } from '../simulation.js';
import { EtcdClients } from './etcd-clients.js';
import { NodeCluster } from './node-cluster.js';
import { NodeFaults, nodeFaultKinds } from './node-faults.js';

/** Time in which a cluster without faults must recover, in virtual milliseconds. A start may wait 15 s for its join. */
const recoveryMsMax = 20_000;
/** Time in which a killed leader must be replaced, in virtual milliseconds. It is below the election timeout. */
const failoverMsMax = 350;
/** Time in which abandoned leases must expire, in virtual milliseconds. */
const expiryMsMax = 4000;

/** Returns the simulation of whole nodes. */
export function nodeSimulation(options: RunOptions): Simulation {
  const faults = nodeFaultKinds.filter((kind) => options.faults?.includes(kind) ?? true);
  return scriptedSimulation(options, faults, (script, logging, parts) =>
    runNodes(script, options.engine, logging, parts),
  );
}

async function runNodes(
  script: RuntimeScript,
  engine: EngineName,
  { log }: RuntimeRunOptions,
  parts: Parts,
): Promise<RuntimeReport> {
  const world = new World(promiseSettler(), log);
  const cluster = new NodeCluster(world, script, engine, parts);
  const clients = new EtcdClients(cluster);
  let recoveryMs = 0;
  const run = async () => {
    await injectFaults(cluster, clients, script);
    const endedMs = world.nowMs;
    await recover(cluster, clients);
    recoveryMs = world.nowMs - endedMs;
    if (cluster.members.length >= 3) await disturb(cluster, clients);
    await recover(cluster, clients);
    const leases = () => [...(cluster.leader?.running?.store.leaseIds() ?? [])];
    await cluster.until(
      'leases',
      () =>
        leases().length === 0 ? undefined : `the abandoned leases ${leases().join(', ')} have not expired`,
      expiryMsMax,
    );
    await Promise.all(cluster.members.map((node) => node.close()));
    clients.checkHistory();
  };
  await world.runUntil(run());
  return {
    script,
    finding: world.finding,
    traceHash: world.traceHash(),
    nodes: cluster.founders.map(({ id }) => id),
    virtualMs: world.nowMs,
    events: world.events,
    answered: clients.answered,
    recoveryMs,
    faults: world.faults.counts(),
    coverage: world.coverage.counts(),
  };
}

/** Starts nodes and clients, and resolves when all faults of the script have ended. */
async function injectFaults(
  cluster: NodeCluster,
  clients: EtcdClients,
  script: RuntimeScript,
): Promise<void> {
  const { world, network } = cluster;
  const faults = new NodeFaults(cluster);
  for (const node of cluster.members) node.start();
  clients.start('faults');
  for (const fault of script.faults)
    world.after(fault.atMs * 1000, () => cluster.spawn(faults.inject(fault)));
  await world.pause(script.durationMs);
  network.pace = { ...network.pace, lossRate: 0 };
  await cluster.until('members', () =>
    faults.active === 0 ? undefined : 'a request about members has not completed',
  );
  world.log('', () => 'all faults have ended');
}

/** Ends the clients, waits until all members are connected and have applied the whole log, and compares their states. */
async function recover(cluster: NodeCluster, clients: EtcdClients): Promise<void> {
  clients.phase = 'over';
  await cluster.until('recovery', () => whyNotRecovered(cluster), recoveryMsMax);
  await cluster.until('calls settle', () =>
    clients.active === 0 ? undefined : `${clients.active} clients still wait`,
  );
  await cluster.until('recovery', () => whyNotRecovered(cluster), recoveryMsMax);
  if (new Set(cluster.members.map(({ running }) => running?.store.hash())).size > 1)
    cluster.world.fail('equal states', 'the members have applied the same entries, but their stores differ');
}

function whyNotRecovered({ leader, members }: NodeCluster): string | undefined {
  const lastIndex = leader?.running?.node.replica.status().engine.lastIndex;
  for (const { id, running, state } of members) {
    if (running === undefined) return `${id} is ${state}`;
    const { isReady, reason, replica, host } = running.node.status();
    if (!isReady) return `${id} is not ready: ${reason}`;
    if (replica.appliedIndex !== lastIndex)
      return `${id} has applied ${replica.appliedIndex} of ${lastIndex} entries`;
    const missing = members.find((other) => other.id !== id && !host.connected.includes(other.id));
    if (missing !== undefined) return `${id} is not connected to ${missing.id}`;
  }
  return undefined;
}

/** Breaks a connection of a healthy cluster's leader, and then closes or kills one node, while clients keep calling. */
async function disturb(cluster: NodeCluster, clients: EtcdClients): Promise<void> {
  const { world, network, members, random } = cluster;
  // Lets elections and heartbeat timeouts end that the faults have caused.
  await world.pause(1600);
  await recover(cluster, clients);
  const { leader } = cluster;
  if (leader === undefined) return;
  const follower = pick(
    random,
    members.filter((node) => node !== leader),
  );
  clients.start('healthy');
  world.log(leader.id, () => `loses its connection to ${follower.id}`);
  network.break(leader.id, follower.id);
  await world.pause(1000);
  if (cluster.leader !== leader)
    world.fail('stable leader', `${leader.id} no longer leads after its connection to ${follower.id} broke`);
  const node = random.chance(0.7) ? leader : follower;
  const isGraceful = random.chance(0.5);
  if (isGraceful) await node.close();
  else node.crash('process');
  if (isGraceful && node.closedAsLeader)
    world.fail('smooth failover', `${node.id} closed without transferring its leadership`);
  const whyNoLeader = () =>
    cluster.leader === undefined ? `no node leads in place of ${node.id}` : undefined;
  await cluster.until('smooth failover', whyNoLeader, failoverMsMax);
  await world.pause(500);
  clients.phase = 'over';
  await cluster.until('calls settle', () =>
    clients.active === 0 ? undefined : `${clients.active} clients still wait`,
  );
  node.start();
}
