/** Measures how the cost of one item changes when a job, or what runs beside it, becomes ten times as large. */
import { setTimeout as sleep } from 'node:timers/promises';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { cpuSeconds, type Row, times } from '../../measuring.js';
import type { BenchOptions } from '../harness.js';

/** An operation that is measured at two sizes. */
export interface GrowthCase {
  /** The item whose CPU time is measured. */
  readonly item: string;
  /** What the size counts. Memory is reported for one of these. */
  readonly grows: string;
  /** The usual size. */
  readonly size: number;
  /** Builds a subject of a size. */
  open(size: number, options: BenchOptions): Subject | Promise<Subject>;
}

/** What a case has built. */
export interface Subject {
  /** Does the operation once. `turn` counts the calls. */
  run(turn: number): unknown;
  /** Number of items in one `run`. Default 1. */
  readonly items?: number;
  /** For a subject in another process: its CPU time in seconds, and the bytes that it has gained since it was empty. */
  readonly remote?: Record<'cpuSeconds' | 'bytes', () => Promise<number>>;
  close?(): unknown;
}

/** A round consists of slices, and counts the fastest. The others include the work of V8's compiler. */
const slices = 6;
/** CPU time of one slice, as a share of `--seconds`. */
const sliceShare = 1 / 40;
/** Pause in which a closed subject releases its sockets and timers. */
const settleMs = 100;

/** Returns a table with one row for each case. The cases are grouped by the name of their package. */
export async function measureGrowth(
  groups: Readonly<Record<string, readonly GrowthCase[]>>,
  options: BenchOptions,
): Promise<Row[]> {
  const rows: Row[] = [];
  for (const [name, cases] of Object.entries(groups))
    for (const each of cases) {
      const title = `${name}: ${each.item}`;
      if (options.rows?.some((text) => title.includes(text)) === false) continue;
      process.stderr.write(`${title}\n`);
      rows.push({ package: name, ...(await measureCase(each, options)) });
    }
  return rows;
}

async function measureCase(each: GrowthCase, options: BenchOptions): Promise<Row> {
  // The first round loads and compiles the code, which would count as memory of the subject.
  await measureRound(each, each.size, options);
  const before = await measureRound(each, each.size, options);
  const large = await measureRound(each, 10 * each.size, options);
  // Code becomes faster the longer it runs, which would hide growth if the large size came last.
  const after = await measureRound(each, each.size, options);
  const microseconds = Math.min(before.microseconds, after.microseconds);
  return {
    item: each.item,
    'usual size': `${each.size.toLocaleString('en-US')} ${each.grows}`,
    µs: microseconds,
    'µs at 10x': large.microseconds,
    growth: times(large.microseconds / microseconds),
    bytes: Math.max(before.bytes, after.bytes),
    'bytes at 10x': large.bytes,
  };
}

/** Only one subject exists at a time, so that its background work and garbage collections count against it alone. */
async function measureRound(each: GrowthCase, size: number, options: BenchOptions) {
  await sleep(settleMs);
  const emptyBytes = liveBytes();
  const subject = await each.open(size, options);
  try {
    await subject.run(0);
    const bytes = subject.remote ? await subject.remote.bytes() : liveBytes() - emptyBytes;
    return {
      microseconds: await fastestSlice(subject, (options.durationMs * sliceShare) / 1000),
      bytes: Math.max(0, Math.round(bytes / size)),
    };
  } finally {
    await subject.close?.();
  }
}

/** Returns the CPU time for one item in the fastest slice, in microseconds. */
async function fastestSlice({ run, items = 1, remote }: Subject, sliceSeconds: number): Promise<number> {
  const cpu = remote?.cpuSeconds ?? cpuSeconds;
  let fastest = Number.POSITIVE_INFINITY;
  let turn = 1;
  for (let slice = 0; slice < slices; slice++) {
    const start = await cpu();
    let runs = 0;
    let seconds = 0;
    while (seconds < sliceSeconds) {
      for (const end = 1.25 * runs + 1; runs < end; runs++) {
        const result = run(turn++);
        if (result instanceof Promise) await result;
      }
      seconds = (await cpu()) - start;
    }
    fastest = Math.min(fastest, (seconds * 1e6) / runs / items);
  }
  return fastest;
}

/** Returns the memory in objects and buffers that is still reachable, without compiled code. */
function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  // Buffers are counted until the collection after the one that has freed them.
  runInNewContext('gc(); gc({ type: "minor" })');
  const spaces = getHeapSpaceStatistics().filter(({ space_name }) => !space_name.startsWith('code'));
  return spaces.reduce((bytes, space) => bytes + space.space_used_size, process.memoryUsage().arrayBuffers);
}

/** Returns a list with one element for each number below `length`. */
export function numbered<Element>(length: number, create: (number: number) => Element): Element[] {
  return Array.from({ length }, (_, number) => create(number));
}
