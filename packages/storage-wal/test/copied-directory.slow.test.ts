/** A storage makes a copied directory durable before it acknowledges a write. */
import { posix } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isSynodError, Random } from '@synod/core';
import type { SimulatedDrive } from '@synod/testing';
import { describe, expect, it } from 'vitest';
import { entryOf, newDrive, openOn, storeSnapshot, writeOf } from './test-storage.js';

const settings = { segmentBytesMax: 4096 };
const entries = Array.from({ length: 20 }, (_, at) => entryOf(at + 1, 1, 600));
const seeds = Array.from({ length: 50 }, (_, seed) => seed);

/** Returns a drive to which all but the last entry, and a snapshot, were copied without a sync, as `cp` does. */
async function unsyncedCopy(): Promise<SimulatedDrive> {
  const source = newDrive();
  const storage = await openOn(source, settings);
  for (const entry of entries.slice(0, -1)) await storage.save(writeOf([entry]));
  await storeSnapshot(storage, 5, new Uint8Array(100).fill(7));
  await storage.close();

  const target = newDrive();
  const fileSystem = target.boot();
  for (const path of source.files()) {
    await fileSystem.makeDirectory(posix.dirname(path));
    const file = await fileSystem.open(path, 'create');
    await file.write([source.bytesOf(path)], 0);
    await file.close();
  }
  return target;
}

/** Returns whether the log opens with all entries and the snapshot. */
async function isComplete(drive: SimulatedDrive): Promise<boolean> {
  try {
    const recovered = (await openOn(drive, settings)).recover();
    return recovered.snapshot?.index === 5 && isDeepStrictEqual([...recovered.entries], entries);
  } catch (error) {
    if (isSynodError(error)) return false;
    throw error;
  }
}

describe.each([
  ['a power loss', false],
  ['a killed process, a restart and a power loss', true],
])('a copied directory after a write and %s', (_, restarts) => {
  async function seedsWithLoss(drive: SimulatedDrive): Promise<number[]> {
    const storage = await openOn(drive, settings);
    await storage.save(writeOf(entries.slice(-1)));
    if (restarts) {
      drive.kill();
      await openOn(drive, settings);
    }
    const lost: number[] = [];
    for (const seed of seeds) {
      const crashed = drive.copyAsIs();
      crashed.crash(new Random(seed));
      if (!(await isComplete(crashed))) lost.push(seed);
    }
    return lost;
  }

  it('is complete although the copy was not synced', async () => {
    expect(await seedsWithLoss(await unsyncedCopy())).toEqual([]);
  });
});
