import { Random } from '@synod/core';
import type { SimulatedDrive } from '@synod/testing';
import { describe, expect, it } from 'vitest';
import type { WalEvent, WalSettings, WalStorage } from '../src/index.js';
import {
  entryOf,
  forgetLogEnd,
  indexesOf,
  newDrive,
  openOn,
  rejectionOf,
  storeSnapshot,
  writeOf,
} from './test-storage.js';

const small: WalSettings = { segmentBytesMax: 4096, batchBytesMax: 1024, segmentsBeforeMove: 2 };

/** An index beyond those that the tests discard, so that its entry stays live. Multi-Paxos can accept such slots. */
const far = 1024;

function segmentsOf(disk: SimulatedDrive): string[] {
  return disk.files().filter((file) => file.endsWith('.log'));
}

/** Appends entries of 500 bytes. After each ten, discards all but the last, covered by a snapshot. */
async function writeAndDiscard(storage: WalStorage, from: number, count: number): Promise<void> {
  for (let index = from; index < from + count; index++) {
    await storage.save(writeOf([entryOf(index, 1, 500)]));
    if (index % 10 !== 0) continue;
    await storeSnapshot(storage, index, Uint8Array.of(index));
    await storage.save(writeOf([], { discardThrough: { index: index - 1, term: 1 } }));
  }
}

describe('segments', () => {
  it('are created when one is full, and are all read in order', async () => {
    const disk = newDrive();
    const created: string[] = [];
    const onEvent = (event: WalEvent) => {
      if (event.type === 'segmentCreated') created.push(event.file);
    };
    const storage = await openOn(disk, { ...small, onEvent });
    for (let index = 1; index <= 30; index++) await storage.save(writeOf([entryOf(index, 1, 500)]));
    expect(created.length).toBeGreaterThan(2);
    for (const file of segmentsOf(disk)) expect(disk.bytesOf(file).length).toBeLessThanOrEqual(4096 + 100);
    expect(storage.stats().segments).toBe(segmentsOf(disk).length);
    await storage.close();
    const again = await openOn(disk, small);
    expect(again.recovery.segments).toBe(created.length + 1);
    expect(indexesOf(again)).toEqual(Array.from({ length: 30 }, (_, index) => index + 1));
  });

  it('can contain a batch that is longer than the limit of a segment', async () => {
    const disk = newDrive();
    const storage = await openOn(disk, small);
    await storage.save(writeOf([entryOf(1, 1, 20_000)]));
    await storage.save(writeOf([entryOf(2, 1, 20_000)]));
    await storage.close();
    expect((await openOn(disk, small)).recover().entries.map((entry) => entry.data.length)).toEqual([
      20_000, 20_000,
    ]);
  });

  it('are removed when a snapshot covers their entries', async () => {
    const disk = newDrive();
    const storage = await openOn(disk, small);
    await writeAndDiscard(storage, 1, 100);
    expect(segmentsOf(disk).length).toBeLessThanOrEqual(5);
    expect(segmentsOf(disk)).not.toContain('wal/00000001.log');
    await storage.close();
    const again = await openOn(disk, small);
    expect(indexesOf(again)).toEqual([100]);
  });

  it('are removed although the hard state and the discard position are there: they are written again', async () => {
    const disk = newDrive();
    const storage = await openOn(disk, small);
    await storage.save(writeOf([], { hardState: Uint8Array.of(1, 2, 3) }));
    await storeSnapshot(storage, 9, Uint8Array.of(1));
    await storage.save(writeOf([], { discardThrough: { index: 9, term: 4 } }));
    for (let term = 4; term < 100; term++) await storage.save(writeOf([entryOf(10, term, 500)]));
    expect(segmentsOf(disk)).not.toContain('wal/00000001.log');
    disk.crash(new Random(1));
    const again = await openOn(disk, small);
    const { hardState, discarded } = again.recover();
    expect(hardState).toEqual(Uint8Array.of(1, 2, 3));
    expect(discarded).toEqual({ index: 9, term: 4 });
  });

  it('are removed although live entries are there: these are moved unchanged, within a budget', async () => {
    const disk = newDrive();
    let moved = 0;
    const onEvent = (event: WalEvent) => {
      if (event.type !== 'entriesMoved') return;
      moved += event.entries;
      expect(event.bytes).toBeLessThan(2048 + 1024);
    };
    const storage = await openOn(disk, { ...small, onEvent });
    for (let index = 1; index <= 6; index++) {
      await storage.save(writeOf([entryOf(far + index, index, 300)], { hardState: Uint8Array.of(index) }));
    }
    await storage.save(writeOf([entryOf(far + 4, 40, 300)], { truncateFrom: far + 4 }));
    await writeAndDiscard(storage, 1, 200);
    expect(moved).toBeGreaterThanOrEqual(4);
    expect(segmentsOf(disk)).not.toContain('wal/00000001.log');
    expect(segmentsOf(disk).length).toBeLessThanOrEqual(8);
    disk.crash(new Random(1));
    const recovered = (await openOn(disk, small)).recover();
    expect(recovered.entries.map((entry) => [entry.index - far, entry.term])).toEqual([
      [200 - far, 1],
      [1, 1],
      [2, 2],
      [3, 3],
      [4, 40],
    ]);
    expect(recovered.entries[4]?.data).toEqual(new Uint8Array(300).fill(4));
    expect(recovered.hardState).toEqual(Uint8Array.of(6));
  });

  it('are limited in number over many restarts', async () => {
    const disk = newDrive();
    let index = 1;
    for (let start = 0; start < 10; start++) {
      const storage = await openOn(disk, small);
      if (start === 0) await storage.save(writeOf([entryOf(far, 1, 300)]));
      await writeAndDiscard(storage, index, 40);
      index += 40;
      if (start % 2 === 0) await storage.close();
      else disk.crash(new Random(start));
    }
    expect(segmentsOf(disk).length).toBeLessThanOrEqual(8);
    expect(indexesOf(await openOn(disk, small))).toEqual([400, far]);
  });
});

describe('missing and damaged segments', () => {
  async function diskWithSegments(): Promise<SimulatedDrive> {
    const disk = newDrive();
    const storage = await openOn(disk, small);
    for (let index = 1; index <= 40; index++) await storage.save(writeOf([entryOf(index, 1, 500)]));
    disk.crash(new Random(1));
    expect(segmentsOf(disk).length).toBeGreaterThanOrEqual(5);
    return disk;
  }

  it('are detected wherever one is missing', async () => {
    const names = segmentsOf(await diskWithSegments());
    for (const lost of names) {
      const disk = await diskWithSegments();
      disk.lose(lost);
      expect(await rejectionOf(openOn(disk, small)), lost).toMatchObject({
        code: 'STORAGE_CORRUPT',
        file: lost,
        found: 'no such file',
      });
    }
  });

  it('are detected if any segment before the last is truncated', async () => {
    const disk = await diskWithSegments();
    const file = 'wal/00000002.log';
    const whole = disk.bytesOf(file).slice();
    for (const length of [whole.length - 1, whole.length - 20, whole.length - 34, whole.length - 35, 700]) {
      disk.damage(file, whole.subarray(0, length));
      expect(await rejectionOf(openOn(disk, small)), `${length}`).toMatchObject({
        code: 'STORAGE_CORRUPT',
        file,
      });
    }
    disk.damage(file, Buffer.concat([whole, Buffer.from('more')]));
    expect(await rejectionOf(openOn(disk, small))).toMatchObject({ file, offset: whole.length });
  });

  it('are detected for every flipped bit before the last batch', async () => {
    const disk = await diskWithSegments();
    const random = new Random(5);
    const files = segmentsOf(disk);
    for (let count = 0; count < 300; count++) {
      const file = files[random.integer(0, files.length - 1)] ?? '';
      const damaged = disk.copy();
      const bytes = damaged.bytesOf(file).slice();
      const position = random.integer(0, bytes.length);
      bytes[position] = (bytes[position] ?? 0) ^ (1 << random.integer(0, 8));
      damaged.damage(file, bytes);
      const error = await rejectionOf(openOn(damaged, small));
      expect(error, `${file} at ${position}`).toMatchObject({ code: 'STORAGE_CORRUPT', file });
    }
  });

  it('are detected if the last one has its temporary name and a wrong header', async () => {
    const disk = await diskWithSegments();
    const last = segmentsOf(disk).at(-1) ?? expect.unreachable();
    const file = `${last}.tmp`;
    disk.damage(last, disk.bytesOf('wal/00000001.log'));
    forgetLogEnd(disk);
    await disk.boot().rename(last, file);
    expect(await rejectionOf(openOn(disk, small))).toMatchObject({ code: 'STORAGE_CORRUPT', file });
  });

  it('are detected if one is replaced by another', async () => {
    const disk = await diskWithSegments();
    disk.damage('wal/00000002.log', disk.bytesOf('wal/00000003.log'));
    expect(await rejectionOf(openOn(disk, small))).toMatchObject({
      code: 'STORAGE_CORRUPT',
      file: 'wal/00000002.log',
      offset: 0,
    });
  });

  it('are detected while the log runs if their entries must be moved', async () => {
    const disk = newDrive();
    const storage = await openOn(disk, small);
    await storage.save(writeOf([entryOf(far, 1, 300)]));
    const bytes = disk.bytesOf('wal/00000001.log').slice();
    bytes[200] = (bytes[200] ?? 0) ^ 1;
    disk.damage('wal/00000001.log', bytes);
    const failed = writeAndDiscard(storage, 1, 100);
    expect(await rejectionOf(failed)).toMatchObject({ code: 'STORAGE_CORRUPT', file: 'wal/00000001.log' });
    expect(await rejectionOf(storage.save(writeOf([])))).toMatchObject({ code: 'STORAGE_CORRUPT' });
  });
});
