/**
 * Measures the commits per second of an engine alone: three nodes in one thread, without a disk, with every message
 * encoded and decoded as on the wire. Includes only the protocol and its codec.
 */

import { median } from '../measuring.js';
import { allocatedBytes } from './allocation.js';
import type { DrivenCluster, MeasuredEngine } from './measured-engines.js';
import { allocators, type FunctionShare, profile } from './profilers.js';

/** Results of one case. */
export interface EngineThroughput {
  /** Name of the engine. */
  readonly engine: string;
  readonly inFlight: number;
  /** Commits per second of elapsed time; median of the rounds. */
  readonly commitsPerSecond: number;
  /** The fastest round, which other load on the machine affected least. */
  readonly bestCommitsPerSecond: number;
  /**
   * Commits per second of processor time of the whole process, including its garbage collector; median of the rounds.
   */
  readonly commitsPerProcessorSecond: number;
  /** Commits per second of processor time, relative to the first engine in the same round; median of the rounds. */
  readonly ofFirst: number;
  /** Bytes allocated on the JavaScript heap, by all three nodes and the loop that drives them. */
  readonly heapBytesPerCommit: number;
  /** Bytes of the messages, which are copied once on arrival. */
  readonly messageBytesPerCommit: number;
  readonly messagesPerCommit: number;
  readonly entriesPerSave: number;
}

/** Profile of the processor time and the allocations of one case. */
export interface EngineProfile {
  /** Name of the engine. */
  readonly engine: string;
  readonly inFlight: number;
  /** Functions that used most processor time; amounts are in milliseconds. */
  readonly time: readonly FunctionShare[];
  /** Functions that allocated most on the JavaScript heap; amounts are in bytes per commit. */
  readonly heap: readonly FunctionShare[];
}

interface Round {
  readonly commits: number;
  readonly seconds: number;
  readonly processorSeconds: number;
}

/** Number of rounds for each case. All cases and engines take turns. */
const rounds = 10;

/** Commands between two snapshots, as in the defaults of `@synod/replica`. */
const snapshotCommands = 10_000;

/** Number of functions in a profile. */
const functionsNamed = 12;

/**
 * Measures the engines with a constant number of commands in flight.
 *
 * @param engines - The engines to measure. The others are compared with the first one.
 * @param cases - Numbers of commands in flight.
 * @param durationMs - Duration of the measurement of each case. It is preceded by a warm-up of a quarter of this time.
 * @param commandBytes - Length of a command.
 */
export function measureEngines(
  engines: readonly [MeasuredEngine, ...MeasuredEngine[]],
  cases: readonly number[],
  durationMs: number,
  commandBytes: number,
): readonly EngineThroughput[] {
  const command = new Uint8Array(commandBytes).fill(0x78);
  const found = cases.map((inFlight) => ({
    inFlight,
    byEngine: engines.map((engine) => ({ engine, rounds: [] as Round[] })),
  }));
  for (let round = 0; round < rounds; round++) {
    for (const { inFlight, byEngine } of found) {
      for (const each of byEngine) {
        const cluster = each.engine.newCluster();
        run(cluster, command, inFlight, durationMs / rounds / 4);
        each.rounds.push(run(cluster, command, inFlight, durationMs / rounds));
      }
    }
  }
  return found.flatMap(({ inFlight, byEngine }) => {
    const firsts = byEngine[0]?.rounds ?? [];
    return byEngine.map((each) => ({
      engine: each.engine.name,
      inFlight,
      commitsPerSecond: median(each.rounds.map(({ commits, seconds }) => commits / seconds)),
      bestCommitsPerSecond: Math.max(...each.rounds.map(({ commits, seconds }) => commits / seconds)),
      commitsPerProcessorSecond: median(each.rounds.map(byProcessorTime)),
      ofFirst: median(
        each.rounds.flatMap((own, round) => {
          const first = firsts[round];
          return first === undefined ? [] : [byProcessorTime(own) / byProcessorTime(first)];
        }),
      ),
      ...count(each.engine, command, inFlight, durationMs / rounds),
    }));
  });
}

function byProcessorTime({ commits, processorSeconds }: Round): number {
  return commits / processorSeconds;
}

/**
 * Returns bytes per commit, messages per commit, and entries per save. They are measured in a separate round, because
 * counting bytes takes time.
 */
function count(
  engine: MeasuredEngine,
  command: Uint8Array,
  inFlight: number,
  durationMs: number,
): Pick<
  EngineThroughput,
  'heapBytesPerCommit' | 'messageBytesPerCommit' | 'messagesPerCommit' | 'entriesPerSave'
> {
  const cluster = engine.newCluster();
  const { messages, messageBytes, saves, savedEntries } = cluster;
  let commits = 0;
  const heapBytes = allocatedBytes(() => {
    commits = run(cluster, command, inFlight, durationMs).commits;
  });
  return {
    heapBytesPerCommit: heapBytes / commits,
    messageBytesPerCommit: (cluster.messageBytes - messageBytes) / commits,
    messagesPerCommit: (cluster.messages - messages) / commits,
    entriesPerSave: (cluster.savedEntries - savedEntries) / (cluster.saves - saves),
  };
}

/**
 * Returns the functions that use most processor time and those that allocate most. After a warm-up, each of the two
 * profiles is taken in a separate round.
 *
 * @param engine - The engine to measure.
 * @param inFlight - Number of commands in flight.
 * @param durationMs - Duration of each profile.
 * @param commandBytes - Length of a command.
 */
export function profileEngine(
  engine: MeasuredEngine,
  inFlight: number,
  durationMs: number,
  commandBytes: number,
): EngineProfile {
  const command = new Uint8Array(commandBytes).fill(0x78);
  const cluster = engine.newCluster();
  run(cluster, command, inFlight, durationMs / 4);
  const time = profile(() => run(cluster, command, inFlight, durationMs), functionsNamed);
  let commits = 0;
  const heap = allocators(() => {
    commits = run(cluster, command, inFlight, durationMs).commits;
  }, functionsNamed);
  return {
    engine: engine.name,
    inFlight,
    time,
    heap: heap.map((share) => ({ ...share, amount: share.amount / commits })),
  };
}

/** Keeps commands in flight for some time. At the end, all proposed commands are committed on all nodes. */
function run(cluster: DrivenCluster, command: Uint8Array, inFlight: number, durationMs: number): Round {
  const commands = Array.from({ length: inFlight }, (_, proposal) => ({ proposal, data: command }));
  const before = cluster.committed;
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
    if (cluster.committed !== before + commits) throw new Error('a command was not committed');
  }
  const seconds = (performance.now() - began) / 1000;
  const { user, system } = process.cpuUsage(processorBefore);
  if (cluster.committedEverywhere !== before + commits)
    throw new Error('a command was not committed on every node');
  return { commits, seconds, processorSeconds: (user + system) / 1e6 };
}
