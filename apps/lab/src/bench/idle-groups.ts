/**
 * Measures the cost of many idle groups: three hosts in one process, each with all groups. Every case runs in a
 * separate process, so that its memory and processor time can be measured.
 */
import { spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import * as path from 'node:path';
import { fileURLToPath } from 'node:url';
import { type NodeId, type NodeStorage, Random, type Transport } from '@synod/core';
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { createRaftEngine, raftMessageCodec } from '@synod/raft';
import { openReplicaHost, type Replica, type ReplicaHost } from '@synod/replica';
import { openWalDirectory } from '@synod/storage-wal';
import { createWebSocketTransport } from '@synod/transport-ws';
import { processorMs } from '../measuring.js';
import { CommandCounter } from './command-counter.js';

/** One case. */
export interface IdleCase {
  /** In-memory network and storage, or WebSockets and a log on the real disk. */
  readonly over: 'memory' | 'websocket';
  /** Groups on each of the three hosts. */
  readonly groups: number;
  /** Whether idle groups quiesce. */
  readonly quiesce: boolean;
}

/** Results of one case. */
export interface IdleGroups extends IdleCase {
  /** Processor time to open all groups on all hosts, without elections, in milliseconds. */
  readonly openMs: number;
  /**
   * Processor time in milliseconds from opening the groups until every host knows the leader of every group. If
   * quiescence is enabled, the groups must also have become quiescent.
   */
  readonly settleMs: number;
  /** Wall-clock time of the same phase as `settleMs`. Other programs on the machine can lengthen it. */
  readonly settleElapsedMs: number;
  /** Time to commit one command in each of a hundred idle groups, in milliseconds. */
  readonly wakeMs: number;
  /** Processor time while idle, in percent of one core. */
  readonly idlePercent: number;
  /** Frames that the three hosts sent per second; `undefined` without WebSockets. */
  readonly framesPerSecond: number | undefined;
  /** Resident memory of the whole process while idle, in MiB. */
  readonly residentMiB: number;
}

const ids: readonly NodeId[] = ['n1', 'n2', 'n3'];
const tickMs = 50;
const wokenGroups = 100;

interface Node {
  readonly host: ReplicaHost;
  readonly replicas: readonly Replica<number>[];
}

interface Environment {
  readonly storageOf: (id: NodeId) => Promise<NodeStorage>;
  readonly transportOf: (id: NodeId) => Transport;
  /** Connects the nodes. */
  readonly connect: () => void;
  readonly framesSent: () => number | undefined;
}

/** Measures one case in a separate process. */
export async function measureIdleGroups(
  directory: string,
  durationMs: number,
  { over, groups, quiesce }: IdleCase,
): Promise<IdleGroups> {
  const program = fileURLToPath(new URL('./idle-groups-process.js', import.meta.url));
  const child = spawn(
    process.execPath,
    [program, directory, String(durationMs), over, String(groups), String(quiesce)],
    { stdio: ['ignore', 'pipe', 'inherit'] },
  );
  let output = '';
  child.stdout.on('data', (chunk: Buffer) => {
    output += chunk.toString();
  });
  const code = await new Promise<number | null>((resolve, reject) => {
    child.on('error', reject);
    child.on('close', resolve);
  });
  if (code !== 0) throw new Error(`the process with ${groups} idle groups exited with code ${code}`);
  return JSON.parse(output) as IdleGroups;
}

/** Measures one case in this process. */
export async function runIdleGroups(
  directory: string,
  durationMs: number,
  idle: IdleCase,
): Promise<IdleGroups> {
  const folder = await mkdtemp(path.join(directory, 'idle-'));
  const environment = idle.over === 'memory' ? inMemory() : onSocketsAndDisk(folder);
  const hosts = await Promise.all(
    ids.map(async (id) =>
      openReplicaHost({
        id,
        membershipIds: ids,
        storage: await environment.storageOf(id),
        transport: environment.transportOf(id),
        tickMs,
        quiesceAfterTicks: idle.quiesce ? 20 : 0,
      }),
    ),
  );
  environment.connect();
  await Promise.all(hosts.map((host) => host.admitted));
  const cpuBefore = process.cpuUsage();
  const nodes = hosts.map((host) => openGroups(host, idle.groups));
  const openMs = processorMs(cpuBefore);
  const settleElapsedMs = await timed(() =>
    until(() => nodes.every((node) => isSettled(node, idle.quiesce))),
  );
  const settleMs = processorMs(cpuBefore) - openMs;
  const wakeMs = await timed(() => commandInSome(nodes));
  await until(() => nodes.every((node) => isSettled(node, idle.quiesce)));
  const measured = await measureIdling(durationMs, environment);
  await Promise.all(hosts.map((host) => host.close()));
  await rm(folder, { recursive: true, force: true });
  return { ...idle, openMs, settleMs, settleElapsedMs, wakeMs, ...measured };
}

async function measureIdling(durationMs: number, environment: Environment) {
  // Wait until the work that follows the elections is done.
  await new Promise((resolve) => setTimeout(resolve, 1000));
  const framesBefore = environment.framesSent();
  const cpuBefore = process.cpuUsage();
  const began = performance.now();
  await new Promise((resolve) => setTimeout(resolve, durationMs));
  const elapsedMs = performance.now() - began;
  const idleMs = processorMs(cpuBefore);
  const frames = environment.framesSent();
  return {
    idlePercent: (idleMs / elapsedMs) * 100,
    framesPerSecond:
      frames === undefined || framesBefore === undefined
        ? undefined
        : ((frames - framesBefore) * 1000) / elapsedMs,
    residentMiB: process.memoryUsage().rss / 2 ** 20,
  };
}

function openGroups(host: ReplicaHost, groups: number): Node {
  const replicas = Array.from({ length: groups }, (_, group) =>
    host.openGroup({
      group,
      createEngine: (start) => createRaftEngine(start),
      codec: raftMessageCodec,
      stateMachine: new CommandCounter(),
    }),
  );
  return { host, replicas };
}

function isSettled({ host, replicas }: Node, quiesce: boolean): boolean {
  if (quiesce) return host.status().quiescent === replicas.length;
  return replicas.every(({ leader }) => leader !== undefined);
}

async function commandInSome(nodes: readonly Node[]): Promise<void> {
  const command = new Uint8Array(64);
  const leaders = nodes.flatMap(({ replicas }) =>
    replicas.slice(0, wokenGroups).filter(({ isLeader }) => isLeader),
  );
  await Promise.all(leaders.map((leader) => leader.propose(command)));
}

async function timed(work: () => Promise<void>): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}

async function until(holds: () => boolean): Promise<void> {
  const end = performance.now() + 300_000;
  while (!holds()) {
    if (performance.now() > end) throw new Error('the groups did not become idle within 300 s');
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

function inMemory(): Environment {
  const network = new MemoryNetwork();
  return {
    storageOf: (id) => Promise.resolve(new MemoryNodeStorage(String(ids.indexOf(id)).repeat(32))),
    transportOf: (id) => network.transport(id),
    connect: () => {},
    framesSent: () => undefined,
  };
}

function onSocketsAndDisk(folder: string): Environment {
  const transports = new Map(
    ids.map((id) => [
      id,
      createWebSocketTransport({
        clusterId: 'bench',
        id,
        listen: { port: 0 },
        peers: [],
        random: new Random(id),
      }),
    ]),
  );
  return {
    storageOf: (id) => openWalDirectory(path.join(folder, id)),
    transportOf: (id) => {
      const transport = transports.get(id);
      if (transport === undefined) throw new Error(`the benchmark has no node ${id}`);
      return transport;
    },
    connect: () => {
      const peers = [...transports].map(([id, { address }]) => ({ id, address: address?.url ?? '' }));
      for (const transport of transports.values()) transport.updatePeers(peers);
    },
    framesSent: () =>
      [...transports.values()].reduce((sum, transport) => sum + transport.stats().framesSent, 0),
  };
}
