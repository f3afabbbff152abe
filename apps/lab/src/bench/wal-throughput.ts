/**
 * Compares the write-ahead log with the bare disk. Each writer waits until its record is durable before it writes the
 * next one. The bare disk is measured with a loop of write and fdatasync with the same record length. Log and disk are
 * measured alternately in one run. There are two bare-disk loops. One appends, like a log without preallocated zeros;
 * the other overwrites, which is the best that this disk can do.
 */

import { mkdtemp, open, rm } from 'node:fs/promises';
import * as path from 'node:path';
import type { Entry } from '@synod/core';
import { openWalDirectory, type WalSettings } from '@synod/storage-wal';
import { median, quantile } from '../measuring.js';

/** Length of a record, in bytes. */
const recordBytes = 2048;
/** Number of rounds. All cases take turns in each round. */
const rounds = 8;

/** Results of one case: medians of the rounds. */
export interface WalThroughput {
  readonly what: string;
  readonly writers: number;
  readonly recordsPerSecond: number;
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly recordsPerSync: number;
  /** Its median latency relative to the bare appending loop in the same round. */
  readonly timeOfBare: number;
  /** Its throughput relative to the bare appending loop in the same round. */
  readonly throughputOfBare: number;
}

interface Round {
  readonly recordsPerSecond: number;
  readonly medianMs: number;
  readonly p99Ms: number;
  readonly recordsPerSync: number;
}

interface Case {
  readonly what: string;
  readonly writers: number;
  readonly measure: (directory: string, durationMs: number) => Promise<Round>;
}

/**
 * Measures the log and the bare disk.
 *
 * @param directory - Directory on the disk to measure.
 * @param writerCounts - Numbers of concurrent writers. Each writes to its own group.
 * @param durationMs - Total duration of all rounds of a case.
 */
export async function measureWal(
  directory: string,
  writerCounts: readonly number[],
  durationMs: number,
): Promise<readonly WalThroughput[]> {
  const cases = casesFor(writerCounts);
  const results = cases.map((): Round[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [at, { measure }] of cases.entries()) {
      const folder = await mkdtemp(path.join(directory, 'wal-'));
      results[at]?.push(await measure(folder, durationMs / rounds));
      await rm(folder, { recursive: true });
    }
  }
  const bare = results[0] ?? [];
  return cases.map(({ what, writers }, at) => summary(what, writers, results[at] ?? [], bare));
}

function casesFor(writerCounts: readonly number[]): readonly Case[] {
  const ofLog = (what: string, settings: WalSettings) =>
    writerCounts.map(
      (writers): Case => ({
        what,
        writers,
        measure: (folder, durationMs) => measureLog(folder, writers, durationMs, settings),
      }),
    );
  return [
    {
      what: 'bare disk, appending',
      writers: 1,
      measure: (folder, durationMs) => measureBare(folder, durationMs, false),
    },
    {
      what: 'bare disk, overwriting',
      writers: 1,
      measure: (folder, durationMs) => measureBare(folder, durationMs, true),
    },
    ...ofLog('write-ahead log', {}),
    ...ofLog('write-ahead log without preallocation', { preallocateBytes: 0 }),
  ];
}

async function measureBare(folder: string, durationMs: number, overwrites: boolean): Promise<Round> {
  const file = await open(path.join(folder, 'bare'), 'w');
  const block = Buffer.alloc(recordBytes, 0x78);
  if (overwrites) {
    await file.write(Buffer.alloc(1 << 24), 0);
    await file.datasync();
  }
  const took: number[] = [];
  const began = performance.now();
  for (let position = 0; performance.now() < began + durationMs; position += block.length) {
    const start = performance.now();
    await file.write(block, 0, block.length, overwrites ? position % (1 << 24) : position);
    await file.datasync();
    took.push(performance.now() - start);
  }
  const elapsedMs = performance.now() - began;
  await file.close();
  return roundOf(took, elapsedMs, took.length);
}

async function measureLog(
  folder: string,
  writers: number,
  durationMs: number,
  settings: WalSettings,
): Promise<Round> {
  const storage = await openWalDirectory(folder, settings);
  const data = new Uint8Array(recordBytes).fill(0x78);
  const took: number[] = [];
  const began = performance.now();
  await Promise.all(
    Array.from({ length: writers }, async (_, group) => {
      for (let index = 1; performance.now() < began + durationMs; index++) {
        const start = performance.now();
        const entry: Entry = { index, term: 1, kind: 'command', data };
        await storage.group(group).save({ receipt: { sequence: index, last: entry }, entries: [entry] });
        took.push(performance.now() - start);
      }
    }),
  );
  const elapsedMs = performance.now() - began;
  const { syncs } = storage.stats();
  await storage.close();
  return roundOf(took, elapsedMs, syncs);
}

function roundOf(took: number[], elapsedMs: number, syncs: number): Round {
  took.sort((left, right) => left - right);
  return {
    recordsPerSecond: (took.length * 1000) / elapsedMs,
    medianMs: quantile(took, 0.5),
    p99Ms: quantile(took, 0.99),
    recordsPerSync: took.length / syncs,
  };
}

function summary(
  what: string,
  writers: number,
  results: readonly Round[],
  bare: readonly Round[],
): WalThroughput {
  const middle = (pick: (round: Round, at: number) => number) => median(results.map(pick));
  return {
    what,
    writers,
    recordsPerSecond: middle((round) => round.recordsPerSecond),
    medianMs: middle((round) => round.medianMs),
    p99Ms: middle((round) => round.p99Ms),
    recordsPerSync: middle((round) => round.recordsPerSync),
    timeOfBare: middle((round, at) => round.medianMs / (bare[at]?.medianMs ?? Number.NaN)),
    throughputOfBare: middle(
      (round, at) => round.recordsPerSecond / (bare[at]?.recordsPerSecond ?? Number.NaN),
    ),
  };
}

/** The limit of this machine's disk for sequential small appends, each followed by fdatasync. */
export interface DiskCeiling {
  readonly syncsPerSecond: number;
  readonly medianMs: number;
}

/** Repeatedly appends 2 KiB and syncs, for a given time. */
export async function measureDisk(directory: string, durationMs: number): Promise<DiskCeiling> {
  const folder = await mkdtemp(path.join(directory, 'disk-'));
  const file = await open(path.join(folder, 'appended'), 'w');
  const block = Buffer.alloc(2048, 0x78);
  const took: number[] = [];
  const until = performance.now() + durationMs;
  try {
    for (let position = 0; performance.now() < until; position += block.length) {
      const began = performance.now();
      await file.write(block, 0, block.length, position);
      await file.datasync();
      took.push(performance.now() - began);
    }
  } finally {
    await file.close();
    await rm(folder, { recursive: true, force: true });
  }
  took.sort((left, right) => left - right);
  const total = took.reduce((sum, each) => sum + each, 0);
  return { syncsPerSecond: (took.length * 1000) / total, medianMs: took[Math.floor(took.length / 2)] ?? 0 };
}
