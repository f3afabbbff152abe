/** Injects the faults of an `ApplicationScript` into a simulated run. Each injection resolves when its fault ends. */
import { Random } from '@synod/core';
import type { Call, EtcdServices } from '@synod/etcd-client/internal/wire';
import { pick } from '@synod/testing/simulation';
import { freeDisk } from '../machine.js';
import type { CutDirection } from '../simulated-network.js';
import type { Deployment } from './deployment.js';
import type { Host } from './host.js';
import { type ApplicationFault, type ApplicationFaultKind, hostNameOf, needsNode } from './script.js';

interface Fault {
  readonly deployment: Deployment;
  readonly host: Host;
  readonly random: Random;
  readonly durationMs: number;
}

/** Time in which a process must end after it was told to, in milliseconds. */
const shutdownMsMax = 60_000;
/** Time after which a paused node is also cut off from its peers, to simulate missed heartbeats, in milliseconds. */
const heartbeatsMissedMs = 1500;

const injections: Readonly<Record<ApplicationFaultKind, (fault: Fault) => Promise<unknown>>> = {
  kill: (fault) => keepDown(fault, () => fault.host.kill()),
  powerLoss: (fault) =>
    Promise.all([isolate(fault, fault.deployment.hosts), keepDown(fault, () => fault.host.kill('power'))]),
  shutdown: (fault) => keepDown(fault, () => shutDown(fault.deployment, fault.host)),
  pause,
  isolate: (fault) => isolate(fault, fault.deployment.hosts),
  cutFromPeers: (fault) => isolate(fault, fault.deployment.nodes),
  cutLink: (fault) => isolate(fault, [pick(fault.random, fault.deployment.nodes)]),
  cutOneWay: (fault) => isolate(fault, fault.deployment.hosts, fault.random.chance(0.5) ? 'out' : 'in'),
  slowDisk: async ({ deployment, host, random, durationMs }) => {
    host.diskFactor = pick(random, [5, 20]);
    await deployment.world.pause(durationMs);
    host.diskFactor = 1;
  },
  hungDisk: (fault) => breakDisk(fault, 'hung', () => fault.host.hangDisk()),
  fullDisk: fillDisk,
  fullDisks: (fault) => Promise.all(fault.deployment.nodes.map((host) => fillDisk({ ...fault, host }))),
  emptyDisk,
  outage: async ({ deployment, durationMs }) => {
    deployment.outages++;
    await deployment.world.pause(durationMs);
    deployment.outages--;
  },
  transfer: async ({ host }) =>
    host.later(0, () => void host.current?.node?.transferLeadership().catch(ignore)),
  compact: async ({ deployment: { history }, host }) => {
    const { revision } = history;
    operate(host, ({ KV }, call) => KV.Compact({ revision, physical: false }, call));
  },
  revoke: async ({ deployment: { history }, host, random }) => {
    const leases = [...history.current.values()].flatMap(({ lease }) => (lease === 0n ? [] : [lease]));
    // Prefer the oldest key's lease, to hit a lock holder: each contender for a lock writes a key, and the oldest wins.
    const ID = leases[random.chance(0.5) ? 0 : random.integer(0, leases.length + 1)];
    if (ID === undefined) return;
    operate(host, ({ Lease }, call) => {
      history.revoked.add(ID);
      return Lease.LeaseRevoke({ ID }, call);
    });
  },
};

/** Injects a fault, and resolves when it has ended. */
export async function injectFault(deployment: Deployment, fault: ApplicationFault): Promise<void> {
  const { world, hosts } = deployment;
  const { kind, durationMs } = fault;
  const host = targetOf(deployment, fault);
  if (host === undefined) return;
  const isHarmless = kind === 'outage' || kind === 'compact' || kind === 'revoke';
  const affected = isHarmless ? [] : host.isNode ? hosts : [host];
  world.faults.reach(kind);
  world.log(host.id, () => `FAULT ${kind} for ${durationMs} ms`);
  // The checks allow the hosts passed to `changed` to lose their locks. Leave out a host that shuts down gracefully,
  // because the shutdown must not make it lose its locks.
  deployment.changed(affected.filter((each) => kind !== 'shutdown' || each !== host));
  await injections[kind]({ deployment, host, random: new Random(fault.seed), durationMs });
  world.log(host.id, () => `END of ${kind}`);
  deployment.changed(affected);
}

/** Tells a process to end, and waits until it has. */
export async function shutDown(deployment: Deployment, host: Host): Promise<void> {
  const { current } = host;
  host.later(0, () => current?.shutdown.abort());
  const whyNot = () => current?.isAlive === true && `${host.id} has not shut down`;
  await deployment.world.until('documented behaviour', whyNot, shutdownMsMax);
  deployment.changed(host.isNode ? deployment.hosts : []);
}

function targetOf(deployment: Deployment, { kind, target }: ApplicationFault): Host | undefined {
  const { leader, lastHolder, hosts, script } = deployment;
  if (typeof target === 'number') return hosts.find(({ id }) => id === hostNameOf(script, kind, target));
  const holder = target === 'holder' ? lastHolder?.host : undefined;
  return holder !== undefined && (holder.isNode || !needsNode(kind)) ? holder : (leader ?? hosts[0]);
}

async function keepDown({ deployment, host, durationMs }: Fault, end: () => unknown): Promise<void> {
  host.keptDown++;
  await Promise.all([end(), deployment.world.pause(durationMs)]);
  host.keptDown--;
  deployment.start(host);
}

async function pause(fault: Fault): Promise<void> {
  const { deployment, host, durationMs } = fault;
  host.pauseFor(durationMs);
  host.pausedUntilMs = Math.max(host.pausedUntilMs, deployment.world.nowMs + durationMs);
  await deployment.world.pause(Math.min(durationMs, heartbeatsMissedMs));
  if (host.isNode && durationMs > heartbeatsMissedMs)
    await isolate({ ...fault, durationMs: durationMs - heartbeatsMissedMs }, deployment.nodes);
  else await deployment.world.pause(Math.max(0, durationMs - heartbeatsMissedMs));
}

async function isolate(fault: Fault, hosts: readonly Host[], direction?: CutDirection): Promise<void> {
  const { deployment, host, durationMs } = fault;
  const others = hosts.filter((other) => other !== host);
  const heal = deployment.network.cut(host.id, others, direction);
  await deployment.world.pause(durationMs);
  heal();
}

/** @param begin - Breaks the disk, and returns the function that repairs it. */
async function breakDisk(
  { deployment, host, durationMs }: Fault,
  how: NonNullable<Host['diskFault']>,
  begin: () => () => void,
): Promise<void> {
  if (host.diskFault !== undefined) return;
  host.diskFault = how;
  const repair = begin();
  await deployment.world.pause(durationMs);
  repair();
  host.diskFault = undefined;
}

function fillDisk(fault: Fault): Promise<void> {
  const { drive } = fault.host;
  return breakDisk(fault, 'full', () => {
    fault.host.noteFullDisk(fault.durationMs);
    // Either files cannot grow, or all writes fail, as on copy-on-write file systems.
    if (fault.random.chance(0.5)) drive.limitFreeSpace(0);
    else drive.failFrom('write', 1, 'ENOSPC');
    return () => freeDisk(drive);
  });
}

async function emptyDisk(fault: Fault): Promise<void> {
  const { deployment, host } = fault;
  // The peers should refuse a node that returns with an empty disk, but can do so only after they have recorded the id
  // of its old disk. So skip the fault unless there are peers and all nodes are ready.
  if (deployment.nodes.length === 1 || !deployment.nodes.every(({ current }) => current?.node?.isReady))
    return;
  const restartWith = (disk: Host['disk']) => {
    host.kill();
    host.insert(disk);
    deployment.start(host);
  };
  await breakDisk(fault, 'empty', () => {
    const own = host.disk;
    restartWith(host.newDisk('empty'));
    return () => restartWith(own);
  });
}

/** Calls the etcd API of a node as an operator would, and ignores any error. */
function operate(host: Host, run: (services: EtcdServices, call: Call) => unknown): void {
  const { signal } = new AbortController();
  const call = { metadata: () => undefined, commonName: undefined, timeoutMs: 5000, requestBytes: 0, signal };
  const attempt = async (services: EtcdServices | undefined) => services && run(services, call);
  host.later(0, () => void attempt(host.current?.port?.protocols.services).catch(ignore));
}

function ignore(): void {}
