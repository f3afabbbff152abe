/**
 * Measures Synod embedded in a process: three replicas, each with its own log on the real disk and real WebSocket
 * connections to the others. Shows how many entries share one fdatasync and one frame.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import * as path from 'node:path';
import { Random } from '@synod/core';
import { openReplicaHost, type Replica, type ReplicaHost } from '@synod/replica';
import { openWalDirectory, type WalStorage } from '@synod/storage-wal';
import { createWebSocketTransport, type WebSocketTransport } from '@synod/transport-ws';
import { median, quantile, ratio } from '../measuring.js';
import { type LoadResult, runClosedLoop } from './closed-loop.js';
import type { MeasuredEngine } from './measured-engines.js';

/** Results of one engine for one number of clients: medians of the rounds. */
export interface EmbeddedThroughput {
  readonly engine: string;
  readonly clients: number;
  readonly perSecond: number;
  /** Its throughput relative to that of the first engine in the same round. */
  readonly ofFirst: number;
  /** First and third quartile of the ratio `ofFirst`. */
  readonly ofFirstQuartiles: readonly [lower: number, upper: number];
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly entriesPerSync: number;
  readonly entriesPerFrame: number;
}

interface Round extends LoadResult {
  readonly entriesPerSync: number;
  readonly entriesPerFrame: number;
}

interface Cluster {
  readonly engine: MeasuredEngine;
  readonly nodes: readonly Node[];
  readonly leader: Node;
}

interface Node {
  readonly host: ReplicaHost;
  readonly replica: Replica<number>;
  readonly storage: WalStorage;
  readonly transport: WebSocketTransport;
}

/** Number of rounds for each case. The engines take turns, in reversed order every other round. */
const rounds = 24;

/**
 * Measures several numbers of clients, one after the other. Each engine has its own cluster, and the engines take
 * turns.
 *
 * @param directory - Directory for the logs.
 * @param engines - The engines to measure. The others are compared with the first one.
 * @param clientCounts - Numbers of concurrent clients.
 * @param durationMs - Duration of the measurement of each case. It is preceded by a warm-up of a quarter of this time.
 * @param commandBytes - Length of a command.
 */
export async function measureEmbedded(
  directory: string,
  engines: readonly [MeasuredEngine, ...MeasuredEngine[]],
  clientCounts: readonly number[],
  durationMs: number,
  commandBytes: number,
): Promise<readonly EmbeddedThroughput[]> {
  const folder = await mkdtemp(path.join(directory, 'embedded-'));
  const clusters: Cluster[] = [];
  try {
    for (const engine of engines) {
      const nodes = await startNodes(path.join(folder, engine.name), engine);
      clusters.push({ engine, nodes, leader: await leaderOf(nodes) });
    }
    const command = new Uint8Array(commandBytes).fill(0x78);
    const results: EmbeddedThroughput[] = [];
    for (const clients of clientCounts) {
      const found = clusters.map((cluster) => ({ ...cluster, rounds: [] as Round[] }));
      for (let round = 0; round < rounds; round++) {
        for (const each of round % 2 === 0 ? found : [...found].reverse())
          each.rounds.push(await measureRound(each.leader, clients, durationMs / rounds, command));
      }
      const firsts = found[0]?.rounds ?? [];
      results.push(...found.map((each) => summary(each.engine.name, clients, each.rounds, firsts)));
    }
    return results;
  } finally {
    for (const { nodes } of clusters) for (const node of nodes) await node.host.close();
    await rm(folder, { recursive: true, force: true });
  }
}

async function measureRound(
  leader: Node,
  clients: number,
  durationMs: number,
  command: Uint8Array,
): Promise<Round> {
  let before = counts(leader);
  const load = await runClosedLoop(
    clients,
    durationMs,
    async () => {
      await leader.replica.propose(command);
    },
    () => {
      before = counts(leader);
    },
  );
  const after = counts(leader);
  return {
    ...load,
    entriesPerSync: ratio(after.entries - before.entries, after.syncs - before.syncs),
    // The leader sends each entry to two followers.
    entriesPerFrame: ratio(2 * (after.entries - before.entries), after.frames - before.frames),
  };
}

function summary(
  engine: string,
  clients: number,
  own: readonly Round[],
  firsts: readonly Round[],
): EmbeddedThroughput {
  const shares = own.map(({ perSecond }, round) => ratio(perSecond, firsts[round]?.perSecond ?? 0));
  const middle = (of: (round: Round) => number) => median(own.map(of));
  return {
    engine,
    clients,
    perSecond: middle(({ perSecond }) => perSecond),
    ofFirst: quantile(shares, 0.5),
    ofFirstQuartiles: [quantile(shares, 0.25), quantile(shares, 0.75)],
    medianMs: middle(({ medianMs }) => medianMs),
    p99Ms: middle(({ p99Ms }) => p99Ms),
    entriesPerSync: middle(({ entriesPerSync }) => entriesPerSync),
    entriesPerFrame: middle(({ entriesPerFrame }) => entriesPerFrame),
  };
}

function counts({ storage, transport }: Node): { entries: number; syncs: number; frames: number } {
  const { entries, syncs } = storage.stats();
  return { entries, syncs, frames: transport.stats().framesSent };
}

/** Starts three connected replicas with their logs in a folder. */
export async function startNodes(folder: string, engine: MeasuredEngine): Promise<readonly Node[]> {
  const ids = ['n1', 'n2', 'n3'];
  const nodes = await Promise.all(
    ids.map(async (id) => {
      const storage = await openWalDirectory(path.join(folder, id));
      const transport = createWebSocketTransport({
        clusterId: 'bench',
        id,
        listen: { port: 0 },
        peers: [],
        random: new Random(id),
      });
      const host = await openReplicaHost({ id, membershipIds: ids, storage, transport });
      const replica = engine.openGroup(host);
      return { host, replica, storage, transport };
    }),
  );
  const peers = nodes.map(({ host, transport }) => ({ id: host.id, address: transport.address?.url ?? '' }));
  for (const { transport } of nodes) transport.updatePeers(peers);
  return nodes;
}

/** Waits for a leader, and returns its node. */
export async function leaderOf(nodes: readonly Node[]): Promise<Node> {
  const leader = await nodes[0]?.replica.waitForLeader();
  const node = nodes.find(({ replica }) => replica.id === leader);
  if (node === undefined) throw new Error('the embedded cluster has no leader');
  return node;
}
