/** Measures how the cost of one item changes when a job, or what runs beside it, becomes ten times as large. */
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { cpuSeconds, type Row, times } from '../../measuring.js';
import { type BenchOptions, takeTurns } from '../harness.js';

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

const rounds = 3;
/** Share of `--seconds` for one round at one size. */
const roundShare = 1 / 20;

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
      // The first round only lets V8 compile the code.
      await measureRound(each, each.size, options);
      const [usual, large] = await takeTurns([each.size, 10 * each.size], rounds, (size) =>
        measureRound(each, size, options),
      );
      if (usual === undefined || large === undefined) continue;
      const [bytes = 0, largeBytes = 0] = [usual, large].map(({ median }) => median((round) => round.bytes));
      rows.push({
        package: name,
        item: each.item,
        'usual size': `${each.size.toLocaleString('en-US')} ${each.grows}`,
        µs: usual.median(({ µs }) => µs),
        'µs at 10x': large.median(({ µs }) => µs),
        growth: times(large.ofFirst(({ µs }) => µs)),
        bytes,
        'bytes at 10x': largeBytes,
      });
    }
  return rows;
}

/** Only one subject exists at a time, so that its background work and garbage collections count against it alone. */
async function measureRound(each: GrowthCase, size: number, options: BenchOptions) {
  const emptyBytes = await liveBytes();
  const subject = await each.open(size, options);
  try {
    const { items = 1, remote } = subject;
    const cpu = remote?.cpuSeconds ?? cpuSeconds;
    let turn = 0;
    await subject.run(turn++);
    const bytes = remote ? await remote.bytes() : (await liveBytes()) - emptyBytes;
    const repeat = async (durationMs: number): Promise<number> => {
      const first = turn;
      const start = await cpu();
      const endMs = performance.now() + durationMs;
      for (let batch = 1; turn === first || performance.now() < endMs; batch = Math.ceil((turn - first) / 2))
        for (let done = 0; done < batch; done++) {
          const result = subject.run(turn++);
          if (result instanceof Promise) await result;
        }
      return (((await cpu()) - start) * 1e6) / (turn - first) / items;
    };
    // V8 discards some compiled code when it collects the previous subject.
    await repeat((options.durationMs * roundShare) / 2);
    return {
      µs: await repeat(options.durationMs * roundShare),
      bytes: Math.max(0, Math.round(bytes / size)),
    };
  } finally {
    await subject.close?.();
  }
}

/** Returns the memory in objects and buffers that is still reachable. */
async function liveBytes(): Promise<number> {
  // Closed sockets are released in the next turn of the event loop.
  await setImmediate();
  setFlagsFromString('--expose-gc');
  // Buffers are counted until the collection after the one that has freed them.
  runInNewContext('gc(); gc({ type: "minor" })');
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** Returns a list with one element for each number below `length`. */
export function numbered<Element>(length: number, create: (number: number) => Element): Element[] {
  return Array.from({ length }, (_, number) => create(number));
}
