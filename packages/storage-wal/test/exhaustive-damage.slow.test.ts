/**
 * Truncates a small log at every length and flips one bit of each byte, after a crash. The storage must
 * find a prefix of the entries that includes all acknowledged ones, or report the damage. `SYNOD_WAL_ENTRIES` makes the
 * log longer.
 */
import { compareBytes, isSynodError } from '@synod/core';
import type { SimulatedDrive } from '@synod/testing';
import { describe, expect, it } from 'vitest';
import type { WalSettings } from '../src/index.js';
import { entryOf, forgetLogEnd, newDrive, openOn, writeOf } from './test-storage.js';

const entries = Number(process.env.SYNOD_WAL_ENTRIES ?? 3);
const segment = 'wal/00000001.log';

interface WrittenLog {
  readonly disk: SimulatedDrive;
  /** End offsets of the header and of each batch. */
  readonly ends: readonly number[];
}

/** Returns a log with one batch for each entry, as a killed process leaves it. No data byte is zero. */
async function writtenLog(settings: WalSettings): Promise<WrittenLog> {
  const disk = newDrive();
  const measured = newDrive();
  const storage = await openOn(disk, settings);
  const plain = await openOn(measured);
  const ends = [measured.bytesOf(segment).length];
  for (let index = 1; index <= entries; index++) {
    const write = writeOf([entryOf(index, 1, 600)], { hardState: Uint8Array.of(index) });
    await storage.save(write);
    await plain.save(write);
    ends.push(measured.bytesOf(segment).length);
  }
  disk.kill();
  return { disk: disk.copy(), ends };
}

/**
 * Opens the log and returns the number of entries found, `refused` if it is rejected, or `wrong` if the entries are not
 * a prefix.
 */
async function found(
  disk: SimulatedDrive,
  bytes: Uint8Array,
  settings: WalSettings,
): Promise<number | 'refused' | 'wrong'> {
  const damaged = disk.copy();
  damaged.damage(segment, bytes);
  try {
    const state = (await openOn(damaged, settings)).recover();
    const isRight = state.entries.every(({ index, term, data }, at) => {
      const written = entryOf(at + 1, 1, 600);
      return index === written.index && term === written.term && compareBytes(data, written.data) === 0;
    });
    return isRight && (state.hardState?.[0] ?? 0) === state.entries.length ? state.entries.length : 'wrong';
  } catch (error) {
    if (!isSynodError(error) || error.code !== 'STORAGE_CORRUPT') throw error;
    return 'refused';
  }
}

function flipped(bytes: Uint8Array, position: number): Uint8Array {
  const copy = bytes.slice();
  copy[position] = (copy[position] ?? 0) ^ (1 << ((position * 5) % 8));
  return copy;
}

describe.each([
  ['without preallocation', { preallocateBytes: 0, sectorBytes: 512 }],
  ['with preallocation', { preallocateBytes: 6000, sectorBytes: 512 }],
] as const)('after a crash, %s', (_, settings) => {
  it('a flipped bit in any byte is detected, including the last batch, and no wrong entry is ever returned', async () => {
    const { disk, ends } = await writtenLog(settings);
    forgetLogEnd(disk);
    const whole = disk.bytesOf(segment);
    const end = ends.at(-1) ?? 0;
    for (let position = 0; position < end; position++)
      expect(await found(disk, flipped(whole, position), settings), `byte ${position}`).toBe('refused');
    expect(await found(disk, whole, settings)).toBe(entries);
    // Preallocated zeros contain no data, so a flipped bit there is truncated.
    if (whole.length > end) expect(await found(disk, flipped(whole, end + 700), settings)).toBe(entries);
  }, 600_000);

  it('a log that has lost any acknowledged byte at its end is refused', async () => {
    const { disk, ends } = await writtenLog(settings);
    const whole = disk.bytesOf(segment);
    for (let length = 0; length < (ends.at(-1) ?? 0); length++)
      for (const bytes of [whole.subarray(0, length), whole.slice().fill(0, length)])
        expect(await found(disk, bytes, settings), `${length} bytes`).toBe('refused');
  }, 600_000);

  it('without log-end, a log that is truncated at any byte is treated as after a crash: its complete batches are found', async () => {
    const { disk, ends } = await writtenLog(settings);
    forgetLogEnd(disk);
    const whole = disk.bytesOf(segment);
    for (let length = ends[0] ?? 0; length <= (ends.at(-1) ?? 0); length++) {
      const batches = ends.filter((end) => end <= length).length - 1;
      expect(await found(disk, whole.subarray(0, length), settings), `${length} bytes`).toBe(batches);
    }
    for (let length = 0; length < (ends[0] ?? 0); length++)
      expect(await found(disk, whole.subarray(0, length), settings), `${length} bytes`).toBe('refused');
  }, 600_000);

  it('an unacknowledged last batch is truncated if and only if a sector of it is missing', async () => {
    const { disk, ends } = await writtenLog(settings);
    forgetLogEnd(disk);
    const whole = disk.bytesOf(segment);
    const [start = 0, end = 0] = ends.slice(-2);
    const sectors: [number, number][] = [];
    for (let from = start; from < end; from = (Math.floor(from / 512) + 1) * 512)
      sectors.push([from, Math.min(end, (Math.floor(from / 512) + 1) * 512)]);
    for (let kept = 0; kept < 2 ** sectors.length - 1; kept++) {
      const torn = whole.slice();
      for (const [at, [from, to]] of sectors.entries()) if (!(kept & (1 << at))) torn.fill(0, from, to);
      expect(await found(disk, torn, settings), `sectors ${kept.toString(2)}`).toBe(entries - 1);
    }
  });
});

describe('a batch behind a damaged one', () => {
  it('proves with any of its bytes that the damaged one was durable', async () => {
    const settings = { preallocateBytes: 6000, sectorBytes: 512 };
    const { disk, ends } = await writtenLog(settings);
    forgetLogEnd(disk);
    const [start = 0, end = 0] = ends.slice(-2);
    const bytes = disk.bytesOf(segment).slice();
    // Only a few bytes of the last batch remain, and a sector of the previous one is missing.
    bytes.fill(0, start, end - 9);
    const from = Math.ceil(((ends.at(-3) ?? 0) + 16) / 512) * 512;
    bytes.fill(0, from, Math.min(from + 512, start));
    expect(await found(disk, bytes, settings)).toBe('refused');
  });
});
