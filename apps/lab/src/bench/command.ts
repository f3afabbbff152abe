/** `npm run bench`: runs the benchmarks of engines, log, transport, cluster and load balancer, and prints tables. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import * as os from 'node:os';
import * as path from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { someOf } from '../flags.js';
import { alignedTable, type Row } from '../output/table.js';
import { measurePicks } from './balancer-picks.js';
import { measureCluster } from './cluster-throughput.js';
import { measureEmbedded } from './embedded-throughput.js';
import { type EngineThroughput, measureEngines, profileEngine } from './engine-throughput.js';
import { measureFailover } from './failover.js';
import { type IdleCase, measureIdleGroups } from './idle-groups.js';
import { measureLifeRaft } from './liferaft-peer.js';
import { measureCommands, measureSnapshotPauses } from './machine-commands.js';
import { measuredEngines } from './measured-engines.js';
import type { FunctionShare } from './profilers.js';
import { transportPart } from './transport-part.js';
import { measureDisk, measureWal } from './wal-throughput.js';

const parts = [
  'engine',
  'wal',
  'embedded',
  'commands',
  'snapshots',
  'transport',
  'cluster',
  'failover',
  'idle-groups',
  'balancer',
] as const;
type Part = (typeof parts)[number];

interface Flags {
  readonly seconds: number;
  readonly only: readonly Part[];
  readonly data: string;
  readonly json?: string;
  readonly profile: boolean;
}

type Results = Record<string, unknown>;

const clientCounts = [1, 64, 256];

const writerCounts = [1, 16, 256];

const inFlightCounts = [1, 64, 256, 1024];

/** The subcommand `bench`. */
export const command = new Command('bench')
  .description(
    'Measures Synod on this machine. All results come from the same run, so that they are comparable.',
  )
  .option('--seconds <n>', 'duration of each measurement', parseSeconds, 3)
  .option('--only <parts>', `comma-separated: ${parts.join(', ')}`, someOf(parts), parts)
  .option('--data <dir>', 'directory for durable data, on the disk to measure', os.tmpdir())
  .option('--json <file>', 'also writes the results to a file')
  .option(
    '--profile',
    'engine: also lists the functions that use most processor time and those that allocate most',
    false,
  )
  .addHelpText('after', '\nExample:\n  $ npm run bench -- --only engine,embedded --seconds 5')
  .action(run);

async function run({ seconds, only, data, json, profile }: Flags): Promise<void> {
  // Outside production mode, the package `synod` runs each handler twice to check that it is deterministic.
  process.env.NODE_ENV ??= 'production';
  const directory = await mkdtemp(path.join(data, 'synod-bench-'));
  const results: Results = { machine: machine(), seconds };
  print(`${results.machine}\n`);
  try {
    for (const part of only) results[part] = await measure[part](directory, seconds * 1000, profile);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  if (json !== undefined) await writeFile(json, `${JSON.stringify(results, undefined, 2)}\n`);
}

const measure: Readonly<
  Record<Part, (directory: string, durationMs: number, profiled: boolean) => Promise<unknown>>
> = {
  async engine(_directory, durationMs, profiled) {
    print(
      '## Engine only: three nodes in one thread, no disk, all messages encoded and decoded, 64 B commands\n',
    );
    const ours = measureEngines(measuredEngines, inFlightCounts, durationMs, 64);
    const peer = await measureLifeRaft(durationMs, 64);
    print(alignedTable(ours.map(engineRow)));
    print(`\n${engineNotes}`);
    const ratio = peer === undefined ? undefined : (ours[0]?.commitsPerSecond ?? 0) / peer;
    print(
      ratio === undefined
        ? '\n@markwylde/liferaft did not complete the measurement.\n'
        : `\n@markwylde/liferaft, one in flight, in memory: ${Math.round(peer ?? 0)} commits/s; our Raft is ${ratio.toFixed(1)}x.\n`,
    );
    if (!profiled) return { ours, peer };
    const profiles = measuredEngines.flatMap((engine) =>
      [1, 256].map((inFlight) => profileEngine(engine, inFlight, durationMs, 64)),
    );
    for (const { engine, inFlight, time, heap } of profiles) {
      print(`Processor time of ${engine} by function, ${inFlight} in flight:\n`);
      print(`${alignedTable(time.map((share) => shareRow(share)))}\n`);
      print(`Allocations of ${engine} by function, ${inFlight} in flight:\n`);
      print(`${alignedTable(heap.map((share) => shareRow(share, 'heap B/commit')))}\n`);
    }
    return { ours, peer, profiles };
  },
  async wal(directory, durationMs) {
    print(
      '## Write-ahead log and bare disk: records of 2 KiB, each writer waits until its record is durable\n',
    );
    const levels = await measureWal(directory, writerCounts, durationMs);
    const rows: Row[] = levels.map((each) => ({
      what: each.what,
      writers: each.writers,
      'records/s': each.recordsPerSecond,
      'median ms': each.medianMs,
      'p99 ms': each.p99Ms,
      'records/fdatasync': each.recordsPerSync,
      'latency / bare disk': `${each.timeOfBare.toFixed(2)}x`,
      'throughput / bare disk': `${each.throughputOfBare.toFixed(2)}x`,
    }));
    print(`${alignedTable(rows)}\n`);
    return levels;
  },
  async embedded(directory, durationMs) {
    const disk = await measureDisk(directory, durationMs);
    print(
      '## Embedded: three replicas in one process, with a real disk and real WebSockets, 256 B commands\n',
    );
    print(
      `Bare disk: ${Math.round(disk.syncsPerSecond)} syncs/s of 2 KiB, median ${disk.medianMs.toFixed(2)} ms.\n`,
    );
    const levels = await measureEmbedded(directory, measuredEngines, clientCounts, durationMs, 256);
    const rows: Row[] = levels.map((each) => ({
      engine: each.engine,
      clients: each.clients,
      'commits/s': each.perSecond,
      '/ Raft': `${each.ofFirst.toFixed(2)}x`,
      quartiles: each.ofFirstQuartiles.map((share) => share.toFixed(2)).join(' to '),
      'median ms': each.medianMs,
      'p99 ms': each.p99Ms,
      'entries/fdatasync': each.entriesPerSync,
      'entries/frame': each.entriesPerFrame,
      '/ bare disk': `${(each.perSecond / disk.syncsPerSecond).toFixed(2)}x`,
    }));
    print(`${alignedTable(rows)}\n`);
    return { disk, levels };
  },
  async commands(directory, durationMs) {
    print('## Package synod: typed commands and replica.propose, three nodes in one process, 256 B\n');
    const rows: Row[] = [];
    for (const engine of measuredEngines)
      rows.push(...(await measureCommands(directory, engine, clientCounts, durationMs)));
    print(`${alignedTable(rows)}\n`);
    return rows;
  },
  async snapshots(directory) {
    print('## Package synod: calls of one client while its node takes a snapshot of 100 MB\n');
    const rows: Row[] = [];
    for (const keys of [100_000, 1_000_000]) rows.push(...(await measureSnapshotPauses(directory, keys)));
    print(`${alignedTable(rows)}\n`);
    return rows;
  },
  transport: (_directory, durationMs) => transportPart(durationMs, print),
  async cluster(directory, durationMs) {
    print('## Cluster: three processes, REST, 256 B values\n');
    const levels = await measureCluster(directory, clientCounts, durationMs, 256);
    const rows = levels.map(
      (each): Row => ({
        clients: each.clients,
        'writes/s': each.writesPerSecond,
        'median ms': each.writeMedianMs,
        'p99 ms': each.writeP99Ms,
        'entries/fdatasync': each.entriesPerSync,
        'entries/frame': each.entriesPerFrame,
        'linearizable reads/s': each.readsPerSecond,
        'read median ms': each.readMedianMs,
        'read p99 ms': each.readP99Ms,
      }),
    );
    print(`${alignedTable(rows)}\n`);
    return levels;
  },
  async failover() {
    print('## Failover: from SIGKILL of the leader to the next acknowledged write\n');
    const failover = await measureFailover(5);
    const { rounds, medianMs, leastMs, mostMs } = failover;
    print(`${alignedTable([{ rounds, 'median ms': medianMs, 'min ms': leastMs, 'max ms': mostMs }])}\n`);
    return failover;
  },
  async 'idle-groups'(directory, durationMs) {
    print('## Idle groups: three hosts in one process, each with all groups, without commands\n');
    const cases = [];
    for (const idle of idleCases) cases.push(await measureIdleGroups(directory, durationMs, idle));
    const rows: Row[] = cases.map((each) => ({
      over: each.over,
      groups: each.groups,
      quiescence: each.quiesce ? 'yes' : 'no',
      'open, CPU ms': each.openMs,
      'settle, CPU ms': each.settleMs,
      'settle, ms': each.settleElapsedMs,
      'wake 100 groups, ms': each.wakeMs,
      '% of a core': each.idlePercent,
      'frames/s': each.framesPerSecond ?? '-',
      'resident MiB': each.residentMiB,
    }));
    print(`${alignedTable(rows)}\n`);
    return cases;
  },
  async balancer(_directory, durationMs) {
    print('## Load balancer: pick an endpoint and complete the request, one request in flight\n');
    const costs = await measurePicks([3, 100, 10_000], durationMs / 10);
    const rows = costs.map(
      (each): Row => ({
        endpoints: each.endpoints,
        'load balancer': each.name,
        'ns/pick': each.nanoseconds,
        '/ undici': `${each.ofUndici.toPrecision(2)}x`,
        'heap B/pick': each.heapBytes,
      }),
    );
    print(`${alignedTable(rows)}\n`);
    return costs;
  },
};

const idleCases: readonly IdleCase[] = [
  { over: 'memory', groups: 1000, quiesce: false },
  { over: 'memory', groups: 1000, quiesce: true },
  { over: 'websocket', groups: 1000, quiesce: false },
  { over: 'websocket', groups: 1000, quiesce: true },
  { over: 'websocket', groups: 10_000, quiesce: true },
];

const engineNotes =
  'commits/s: median of ten rounds, in which all cases and engines take turns; best: the fastest round. Per CPU second:\n' +
  'with the time of all threads, including the garbage collector. / Raft: median of the ratios within each round. Every\n' +
  'message is encoded, copied and decoded, every save is confirmed, and every state machine applies every command. Heap:\n' +
  'allocations of all three nodes and of the loop that drives them.';

function engineRow(each: EngineThroughput): Row {
  return {
    engine: each.engine,
    'in flight': each.inFlight,
    'commits/s': each.commitsPerSecond,
    best: each.bestCommitsPerSecond,
    'commits/CPU s': each.commitsPerProcessorSecond,
    '/ Raft': `${each.ofFirst.toFixed(2)}x`,
    'heap B/commit': each.heapBytesPerCommit,
    'message B/commit': each.messageBytesPerCommit,
    'messages/commit': each.messagesPerCommit,
    'entries/save': each.entriesPerSave,
  };
}

function shareRow({ name, place, amount, percent }: FunctionShare, unit?: string): Row {
  const row = { function: name, place, percent: percent.toFixed(1) };
  return unit === undefined ? row : { ...row, [unit]: amount };
}

function machine(): string {
  const [cpu] = os.cpus();
  const memory = Math.round(os.totalmem() / 2 ** 30);
  return `${os.cpus().length} x ${cpu?.model ?? 'unknown processor'}, ${memory} GiB, Node ${process.versions.node}`;
}

function parseSeconds(text: string): number {
  const seconds = Number(text);
  if (!(seconds > 0 && seconds <= 600))
    throw new InvalidArgumentError('It must be a number of seconds above 0 and at most 600.');
  return seconds;
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}
