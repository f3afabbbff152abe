/** `npm run lab -- store`: measures the key-value state machine with many keys, without a log or a network. */
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import {
  encodeCompact,
  encodeGrantLease,
  encodePut,
  encodeRevokeLease,
  encodeSetHistoryLimit,
  KvStateMachine,
} from '@synod/kv';
import { LmdbBlocks } from '@synod/kv/lmdb';
import { Command, Option } from 'commander';
import { parseCount } from '../flags.js';
import { cpuSeconds, processorMs } from '../measuring.js';
import { alignedTable, type Row } from '../output/table.js';

interface Flags {
  readonly store: 'memory' | 'lmdb';
  readonly keys: number;
  readonly valueBytes: number;
  readonly leases: number;
}

/** The subcommand `store`. */
export const command = new Command('store')
  .description(
    'Measures the CPU time and memory of the key-value state machine, with keys of 16 bytes in random order.',
  )
  .addOption(
    new Option('--store <kind>', 'where the values are kept').choices(['memory', 'lmdb']).default('memory'),
  )
  .option('--keys <count>', 'number of keys', parseCount, 2_000_000)
  .option('--value-bytes <bytes>', 'size of each value', parseCount, 256)
  .option('--leases <count>', 'number of leases', parseCount, 100_000)
  .action(run);

async function run(flags: Flags): Promise<void> {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'synod-store-'));
  const file = path.join(directory, 'store.mdb');
  const blocks = flags.store === 'lmdb' ? new LmdbBlocks({ file }) : undefined;
  try {
    const rows: Row[] = [];
    const before = await memoryInUse();
    const phases = phasesOf(new KvStateMachine({ blocks }), flags, path.join(directory, 'snapshot'));
    let started = process.cpuUsage();
    for (const phase of phases) {
      const seconds = cpuSeconds(started);
      const { heapUsed, arrayBuffers, rss } = await memoryInUse();
      rows.push({
        phase,
        'CPU s': seconds,
        'heap B/key': (heapUsed - before.heapUsed) / flags.keys,
        'buffers B/key': (arrayBuffers - before.arrayBuffers) / flags.keys,
        'resident B/key': (rss - before.rss) / flags.keys,
        'file B/key': blocks === undefined ? 0 : fs.statSync(file).size / flags.keys,
      });
      started = process.cpuUsage();
    }
    process.stdout.write(`${alignedTable(rows)}\n`);
  } finally {
    await blocks?.close();
    fs.rmSync(directory, { recursive: true });
  }
}

/** Runs the phases, and yields the name of each phase when it has finished. */
function* phasesOf(
  machine: KvStateMachine,
  { keys, valueBytes, leases }: Flags,
  snapshotFile: string,
): Generator<string> {
  let index = 0;
  const apply = (bytes: Uint8Array) => machine.apply(++index, bytes);
  const value = new Uint8Array(valueBytes).fill(1);
  apply(encodeSetHistoryLimit(Number.POSITIVE_INFINITY));
  for (let number = 0; number < keys; number++) apply(encodePut({ key: keyOf(number), value }));
  yield 'put all keys';
  for (let number = 0; number < keys; number++) machine.get(keyOf((number * 7919) % keys));
  yield 'get all keys';
  for (let number = 0; number < keys; number += 2) apply(encodePut({ key: keyOf(number), value }));
  yield 'overwrite every second key';
  apply(encodeCompact(machine.revision));
  yield 'compact';
  yield `reclaim (longest step: ${Math.round(reclaimAll(machine))} ms)`;
  save(machine, snapshotFile);
  yield 'write a snapshot';
  restore(machine, snapshotFile);
  yield 'restore it';
  for (let id = 1n; id <= leases; id++) {
    apply(encodeGrantLease({ id, ttlSeconds: 60 }));
    apply(encodePut({ key: `leased/${id}`, value, lease: id }));
  }
  yield `grant ${leases} leases with a key each`;
  for (let id = 1n; id <= leases; id++) apply(encodeRevokeLease(id));
  yield 'revoke them';
}

function keyOf(number: number): string {
  return (Math.imul(number, 0x9e3779b1) >>> 0).toString().padStart(16, 'k');
}

/** Reclaims all unused space in steps, and returns the CPU time of the longest step in milliseconds. */
function reclaimAll(machine: KvStateMachine): number {
  let longestMs = 0;
  for (let hasMore = true; hasMore; ) {
    const started = process.cpuUsage();
    hasMore = machine.reclaim();
    longestMs = Math.max(longestMs, processorMs(started));
  }
  return longestMs;
}

function save(machine: KvStateMachine, file: string): void {
  for (const chunk of machine.snapshot()) fs.appendFileSync(file, chunk);
}

function restore(machine: KvStateMachine, file: string): void {
  const receiver = machine.restore();
  const descriptor = fs.openSync(file, 'r');
  const chunk = new Uint8Array(64 * 1024);
  for (let length = fs.readSync(descriptor, chunk); length > 0; length = fs.readSync(descriptor, chunk)) {
    receiver.write(chunk.subarray(0, length));
  }
  fs.closeSync(descriptor);
  receiver.finish();
}

async function memoryInUse(): Promise<NodeJS.MemoryUsage> {
  setFlagsFromString('--expose-gc');
  // Collect twice, because buffers are freed in the background after a garbage collection.
  for (let round = 0; round < 2; round++) {
    runInNewContext('gc()');
    await sleep(50);
  }
  // On Linux, pages of the LMDB file are not counted, because the system can evict them.
  const status = process.platform === 'linux' ? fs.readFileSync('/proc/self/status', 'utf8') : '';
  const usage = process.memoryUsage();
  return { ...usage, rss: Number(/RssAnon:\s*(\d+)/.exec(status)?.[1]) * 1024 || usage.rss };
}
