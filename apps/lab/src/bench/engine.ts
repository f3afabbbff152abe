/**
 * Measures the commits per second of an engine alone: three nodes in one thread, without a disk, with every message
 * encoded and decoded as on the wire. Includes only the protocol and its codec.
 */
import type { ProposedCommand } from '@synod/core';
import { cpuSeconds, type Row, times } from '../measuring.js';
import { type BenchOptions, takeTurns } from './harness.js';
import { asInNode, InMemoryCluster, measuredEngines } from './in-memory-cluster.js';

interface Round {
  readonly perSecond: number;
  /** Commits per second of processor time of the whole process, including its garbage collector. */
  readonly perProcessorSecond: number;
  readonly messageBytesPerCommit: number;
  readonly messagesPerCommit: number;
  readonly entriesPerSave: number;
}

const rounds = 10;

/** The numbers of commands in flight, with the length of each command. */
const loads = [
  [1, 64],
  [64, 64],
  [64, 1024],
  [1024, 64],
] as const;

/** Each engine as a node drives it, and with its defaults, with which it copies all bytes that pass in or out. */
const candidates = [
  ...measuredEngines.map((engine) => ({ ...asInNode(engine), name: `${engine.name} in a node` })),
  ...measuredEngines,
];

/** Commands between two snapshots, as in the defaults of `@synod/node`. */
const snapshotCommands = 10_000;

/** Measures both engines with several numbers of commands in flight. Each round has a new cluster and a warm-up. */
export async function measureEngines({ durationMs }: BenchOptions): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [inFlight, bytes] of loads) {
    const data = new Uint8Array(bytes).fill(0x78);
    const commands = Array.from({ length: inFlight }, (_, proposal) => ({ proposal, data }));
    const results = await takeTurns(candidates, rounds, (engine) => {
      const cluster = new InMemoryCluster(engine);
      run(cluster, commands, durationMs / rounds / 4);
      return run(cluster, commands, durationMs / rounds);
    });
    for (const { candidate, median, ofFirst } of results)
      rows.push({
        engine: candidate.name,
        'in flight': inFlight,
        'B/command': bytes,
        'commits/s': median((round) => round.perSecond),
        'commits/CPU s': median((round) => round.perProcessorSecond),
        '/ first': times(ofFirst((round) => round.perProcessorSecond)),
        'message B/commit': median((round) => round.messageBytesPerCommit),
        'messages/commit': median((round) => round.messagesPerCommit),
        'entries/save': median((round) => round.entriesPerSave),
      });
  }
  return rows;
}

/** Keeps commands in flight for some time. At the end, all proposed commands are committed on all nodes. */
function run(cluster: InMemoryCluster, commands: readonly ProposedCommand[], durationMs: number): Round {
  const inFlight = commands.length;
  const { committed, messages, messageBytes, disk } = cluster;
  const { saves, savedEntries } = disk;
  let untilSnapshot = snapshotCommands;
  const processorBefore = process.cpuUsage();
  const began = performance.now();
  let commits = 0;
  while (performance.now() - began < durationMs) {
    // Reading the clock is expensive compared with a commit, so the clock is read only every 16 turns.
    for (let turn = 0; turn < 16; turn++) {
      cluster.propose(commands);
      cluster.settle();
      commits += inFlight;
      untilSnapshot -= inFlight;
      if (untilSnapshot > 0) continue;
      cluster.compact();
      untilSnapshot = snapshotCommands;
    }
    if (cluster.committed !== committed + commits) throw new Error('a command was not committed');
  }
  if (cluster.committedEverywhere !== committed + commits)
    throw new Error('a command was not committed on every node');
  return {
    perSecond: (commits * 1000) / (performance.now() - began),
    perProcessorSecond: commits / cpuSeconds(processorBefore),
    messageBytesPerCommit: (cluster.messageBytes - messageBytes) / commits,
    messagesPerCommit: (cluster.messages - messages) / commits,
    entriesPerSave: (disk.savedEntries - savedEntries) / (disk.saves - saves),
  };
}
