import { Random } from '@synod/core';
import type { SimulatedDrive } from '@synod/testing';
import { describe, expect, it } from 'vitest';
import type { WalStorage } from '../src/index.js';
import { printed } from './durable-model.js';
import { entryOf, indexesOf, newDrive, openOn, rejectionOf, storeSnapshot, writeOf } from './test-storage.js';

const settings = { segmentBytesMax: 4096, batchBytesMax: 1024, segmentsBeforeMove: 1 };

/** Returns everything that a node reads at its start and then considers durable. */
async function visibleState(storage: WalStorage): Promise<string> {
  const { incarnations } = storage;
  const visible: unknown[] = [incarnations.own, incarnations.admitted, incarnations.known('n2')];
  const state = storage.recover();
  visible.push(printed(state), state.snapshot ?? 'no snapshot');
  const reader = await storage.openSnapshot();
  visible.push(reader === undefined ? 'none' : Buffer.from(await reader.read(0, 10_000)).toString('hex'));
  await reader?.close();
  return JSON.stringify(visible);
}

async function work(disk: SimulatedDrive): Promise<void> {
  const storage = await openOn(disk, settings);
  await storage.incarnations.admit({ id: 'n1', founders: ['n1'] });
  await storage.incarnations.record('n2', 'cd'.repeat(16));
  for (let index = 1; index <= 12; index++) {
    await storage.save(writeOf([entryOf(index, 1, 600)], { hardState: Uint8Array.of(index) }));
    await storage.save(writeOf([entryOf(100 + index, 2, 40)]));
    if (index % 5 !== 0) continue;
    await storeSnapshot(storage, index, new Uint8Array(1500).fill(index));
    await storage.save(writeOf([], { discardThrough: { index, term: 1 } }));
  }
  await storage.close();
}

async function operationsOfWork(): Promise<number> {
  const disk = newDrive();
  await work(disk);
  return disk.operations;
}

/** Opens what several power failures can leave of a disk. Rejects if one of the results counts as damaged. */
function openAfterPowerFailures(disk: SimulatedDrive, count = 6): Promise<WalStorage[]> {
  return Promise.all(
    Array.from({ length: count }, (_, seed) => {
      const crashed = disk.copyAsIs();
      crashed.crash(new Random(seed));
      return openOn(crashed, settings);
    }),
  );
}

describe('data that was read at a start', () => {
  it('survives a power failure, although the process that wrote it was killed before it could sync', async () => {
    const operations = await operationsOfWork();
    for (let count = 1; count < operations; count++) {
      const disk = newDrive();
      disk.crashAfter(count);
      await rejectionOf(work(disk));
      disk.kill();
      const visible = await visibleState(await openOn(disk, settings));
      for (let seed = 0; seed < 2; seed++) {
        const after = disk.copyAsIs();
        after.crash(new Random(seed));
        expect(await visibleState(await openOn(after, settings)), `killed at operation ${count}`).toBe(
          visible,
        );
      }
    }
  });

  it('survives after a failed sync, whose data is in the page cache but not on disk', async () => {
    for (let nth = 1; nth <= 40; nth++) {
      const disk = newDrive();
      disk.failFrom('dataSync', nth, 'EIO');
      await rejectionOf(work(disk));
      disk.clearFailure();
      disk.kill();
      const visible = await visibleState(await openOn(disk, settings));
      disk.crash(new Random(nth));
      expect(await visibleState(await openOn(disk, settings)), `sync ${nth} failed`).toBe(visible);
    }
  });

  it.each(['dataSync', 'syncDirectory'] as const)(
    'is made durable by %s before any change relies on it',
    async (sync) => {
      for (let nth = 1; ; nth++) {
        const disk = newDrive();
        disk.failFrom(sync, nth, 'EIO');
        if ((await rejectionOf(work(disk))) === undefined) break;
        disk.clearFailure();
        disk.kill();
        const interrupted = disk.copyAsIs();
        interrupted.failFrom(sync, sync === 'dataSync' ? 1 : 2, 'EIO');
        await rejectionOf(openOn(interrupted, settings));
        const segments = disk.files().filter((file) => file.endsWith('.log'));
        expect(interrupted.files()).toEqual(expect.arrayContaining(segments));
        await openAfterPowerFailures(interrupted);
        const storage = await openOn(disk, settings);
        await storage.save(writeOf([entryOf(200)]));
        for (const again of await openAfterPowerFailures(disk)) expect(indexesOf(again)).toContain(200);
      }
    },
  );

  it('does not count as closed cleanly if a sync had failed before the close', async () => {
    const disk = newDrive();
    const storage = await openOn(disk);
    disk.failFrom('dataSync', 1, 'EIO');
    await rejectionOf(storage.save(writeOf([entryOf(1)])));
    disk.clearFailure();
    await storage.close();
    expect((await openOn(disk)).recovery.closedCleanly).toBe(false);
  });

  it('no longer counts as closed cleanly, so that the next start syncs it', async () => {
    const disk = newDrive();
    await work(disk);
    await openOn(disk, settings);
    for (const { recovery } of await openAfterPowerFailures(disk, 40))
      expect(recovery.closedCleanly).toBe(false);
  });
});
