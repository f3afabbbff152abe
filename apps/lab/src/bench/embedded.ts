/**
 * Measures Synod embedded in a process: three nodes, each with its own log on the real disk and real WebSocket
 * connections to the others. Shows how many entries share one fdatasync and one frame.
 */

import { open } from 'node:fs/promises';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type EngineKind, Random } from '@synod/core';
import { systemClock as clock, systemDefer as defer, type NodeMachine, Scheduler } from '@synod/node';
import { type InternalNode, openInternalNode } from '@synod/node/internal';
import { openWalDirectory, type WalStorage } from '@synod/storage-wal';
import { createWebSocketTransport, type WebSocketTransport } from '@synod/transport-ws';
import { quantile, type Row, times } from '../measuring.js';
import { type BenchOptions, takeTurns } from './harness.js';
import { measuredEngines } from './in-memory-cluster.js';

interface Node {
  readonly node: InternalNode<number>;
  readonly storage: WalStorage;
  readonly transport: WebSocketTransport;
}

const rounds = 24;
const command = new Uint8Array(256).fill(0x78);

/** Measures each engine with 1, 64 and 256 concurrent clients. Each engine has its own cluster. */
export async function measureEmbedded({ directory, durationMs }: BenchOptions): Promise<Row[]> {
  const diskSyncs = await measureDisk(directory, durationMs);
  const clusters: { readonly name: string; readonly nodes: readonly Node[] }[] = [];
  try {
    for (const engine of measuredEngines)
      clusters.push({
        name: engine.name,
        nodes: await startNodes(path.join(directory, engine.name), engine.kind),
      });
    const rows: Row[] = [];
    const rate = (round: { readonly perSecond: number }) => round.perSecond;
    for (const clients of [1, 64, 256]) {
      const results = await takeTurns(clusters, rounds, ({ nodes }) =>
        measureRound(nodes, clients, durationMs / rounds),
      );
      for (const { candidate, median, ofFirst } of results)
        rows.push({
          engine: candidate.name,
          clients,
          'commits/s': median(rate),
          '/ Raft': times(ofFirst(rate)),
          quartiles: [0.25, 0.75].map((share) => ofFirst(rate, share).toFixed(2)).join(' to '),
          'median ms': median((round) => round.medianMs),
          'p99 ms': median((round) => round.p99Ms),
          'entries/fdatasync': median((round) => round.entriesPerSync),
          'entries/frame': median((round) => round.entriesPerFrame),
          'bare disk, syncs/s': diskSyncs,
        });
    }
    return rows;
  } finally {
    for (const { nodes } of clusters) for (const { node } of nodes) await node.stop();
  }
}

/** Returns how often per second the disk completes an append of 2 KiB that is followed by fdatasync. */
async function measureDisk(directory: string, durationMs: number): Promise<number> {
  const file = await open(path.join(directory, 'bare-disk'), 'w');
  const block = Buffer.alloc(2048, 0x78);
  const began = performance.now();
  try {
    let syncs = 0;
    for (; performance.now() - began < durationMs; syncs++) {
      await file.write(block, 0, block.length, syncs * block.length);
      await file.datasync();
    }
    return (syncs * 1000) / (performance.now() - began);
  } finally {
    await file.close();
  }
}

/** Starts three connected nodes with their logs in a folder. */
async function startNodes(folder: string, engine: EngineKind): Promise<readonly Node[]> {
  const ids = ['n1', 'n2', 'n3'];
  const nodes = await Promise.all(
    ids.map(async (id) => {
      const storage = await openWalDirectory(path.join(folder, id));
      const transport = createWebSocketTransport({
        cluster: 'bench',
        id,
        listen: { port: 0 },
        peers: {},
        random: new Random(id),
      });
      const platform = {
        storage,
        transport,
        clock,
        defer,
        scheduler: new Scheduler(clock, defer),
        random: new Random(id),
      };
      const settings = { engine, snapshotEntries: 100_000 };
      const node = await openInternalNode({
        id,
        founders: ids,
        platform,
        machine: commandCounter(),
        ...settings,
      });
      return { node, storage, transport };
    }),
  );
  const peers = Object.fromEntries(
    nodes.map(({ node, transport }) => [node.id, transport.address?.url ?? '']),
  );
  for (const { transport } of nodes) transport.updatePeers(peers);
  return nodes;
}

/** Runs clients, each of which proposes its next command when the previous one is committed. A warm-up comes first. */
async function measureRound(nodes: readonly Node[], clients: number, durationMs: number) {
  const leaderId = await nodes[0]?.node.waitForLeader();
  const leader = nodes.find(({ node }) => node.id === leaderId);
  if (leader === undefined) throw new Error('the embedded cluster has no leader');
  const counts = () => ({
    ...leader.storage.stats(),
    frames: leader.transport.stats().framesSent,
    atMs: performance.now(),
  });
  const latenciesMs: number[] = [];
  let phase: 'warm-up' | 'measurement' | 'over' = 'warm-up';
  const loops = Array.from({ length: clients }, async () => {
    while (phase !== 'over') {
      const beganMs = performance.now();
      const beganIn = phase;
      // A proposal can fail if a busy machine causes an election. The client then waits briefly and continues, so the
      // failure lowers the measured rate instead of aborting the benchmark.
      const isCommitted = await leader.node.propose(command).then(
        () => true,
        () => sleep(20, false),
      );
      if (isCommitted && beganIn === 'measurement' && phase === beganIn)
        latenciesMs.push(performance.now() - beganMs);
    }
  });
  await sleep(durationMs / 4);
  const before = counts();
  phase = 'measurement';
  await sleep(durationMs);
  phase = 'over';
  const after = counts();
  await Promise.all(loops);
  const entries = after.entries - before.entries;
  return {
    perSecond: (latenciesMs.length * 1000) / (after.atMs - before.atMs),
    medianMs: quantile(latenciesMs, 0.5),
    p99Ms: quantile(latenciesMs, 0.99),
    entriesPerSync: entries / Math.max(1, after.syncs - before.syncs),
    // The leader sends each entry to two followers. The frames include heartbeats.
    entriesPerFrame: (2 * entries) / Math.max(1, after.frames - before.frames),
  };
}

/** Returns a state machine that only counts commands, so that only the replication is measured. */
function commandCounter(): NodeMachine<number> {
  let commands = 0;
  const write = (bytes: Uint8Array) => {
    commands = Buffer.from(bytes).readDoubleLE();
  };
  return {
    keptState: null,
    apply: () => ++commands,
    snapshot: () => [new Uint8Array(Float64Array.of(commands).buffer)],
    restore: () => ({ write, finish: () => undefined }),
  };
}
