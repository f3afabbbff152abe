/** Cases about failing and full disks. */
import { logStart, type NodeStorage } from '@synod/core';
import { assert } from './contract-check.js';
import {
  assertRejected,
  assertState,
  entryAt,
  reopen,
  type StorageCase,
  type StorageDisk,
  type StorageUnderTest,
  writeOf,
} from './storage-trial.js';

/** Number of calls of `pause` within which a storage must report that its disk is full. */
const turnsMax = 1000;

/** Returns the cases about disk faults. Faults that the disk under test cannot simulate are skipped. */
export function storageDiskCases(storage: StorageUnderTest): readonly StorageCase[] {
  return [
    {
      name: 'fails permanently when a sync fails, without losing acknowledged writes',
      run: () => failsForGood(storage),
    },
    { name: 'waits for space on a full disk, or fails permanently', run: () => waitsForSpace(storage) },
  ];
}

async function failsForGood({ newDisk }: StorageUnderTest): Promise<void> {
  const disk = await newDisk();
  if (disk.failSyncs === undefined) return;
  const storage = await disk.open();
  await storage.group(0).save(writeOf([entryAt(1)]));
  disk.failSyncs();
  const first = await assertRejected(storage.group(0).save(writeOf([entryAt(2)])), 'a save whose sync fails');
  assert(first.effect === 'unknown', 'the effect of a save whose sync fails is unknown');
  await assertRejected(storage.group(0).save(writeOf([entryAt(3)])), 'a save after a failed one');
  await assertRejected(
    storage.group(1).save(writeOf([entryAt(1)])),
    'a save for another group after a failed save',
  );
  await storage.close().catch(() => undefined);
  const again = await reopen(disk, storage, 'crashed');
  const indexes = again
    .group(0)
    .recover()
    .entries.map(({ index }) => index);
  assert(indexes[0] === 1, 'earlier acknowledged writes are recovered');
  assert(!indexes.includes(3), 'writes that were rejected after the failure are not recovered');
  await again.close();
}

async function waitsForSpace({ newDisk, pause = () => Promise.resolve() }: StorageUnderTest): Promise<void> {
  const disk = await newDisk();
  if (disk.fill === undefined) return;
  const storage = await disk.open();
  await storage.group(0).save(writeOf([entryAt(1)]));
  disk.fill();
  if (storage.space === undefined) return failsOnFullDisk(disk, storage);
  const order: number[] = [];
  const saves = [2, 3, 4].map((index) =>
    storage
      .group(0)
      .save(writeOf([entryAt(index, 1, 100_000)]))
      .then(() => order.push(index)),
  );
  for (const save of saves) save.catch(() => undefined);
  for (let turn = 0; turn < turnsMax && !storage.space.isFull; turn++) await pause();
  assert(storage.space.isFull, 'a storage whose saves wait for space reports that it is full');
  await storage.space.retry();
  disk.empty?.();
  await storage.space.retry();
  await Promise.all(saves);
  assert(!storage.space.isFull, 'a storage is not full any more after its saves completed');
  assert(
    order.join(' ') === '2 3 4',
    `waiting saves complete in their order, not in the order ${order.join(' ')}`,
  );
  const again = await reopen(disk, storage, 'crashed');
  const entries = [entryAt(1), ...[2, 3, 4].map((index) => entryAt(index, 1, 100_000))];
  assertState(again, 0, { discarded: logStart, entries });
  await again.close();
}

async function failsOnFullDisk(disk: StorageDisk, storage: NodeStorage): Promise<void> {
  await assertRejected(storage.group(0).save(writeOf([entryAt(2, 1, 100_000)])), 'a save without space');
  disk.empty?.();
  await assertRejected(storage.group(0).save(writeOf([entryAt(3)])), 'a save after a failed one');
  const again = await reopen(disk, storage, 'crashed');
  const indexes = again
    .group(0)
    .recover()
    .entries.map(({ index }) => index);
  assert(indexes[0] === 1 && !indexes.includes(3), 'acknowledged writes are recovered, and no later ones');
  await again.close();
}
