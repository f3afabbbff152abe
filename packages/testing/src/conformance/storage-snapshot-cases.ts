/** Cases about snapshots. */
import { assert } from './contract-check.js';
import {
  assertRejected,
  bytesOf,
  entryAt,
  isSameBytes,
  metaAt,
  reopen,
  type StorageCase,
  type StorageUnderTest,
  snapshotBytes,
  storeSnapshot,
  writeOf,
} from './storage-trial.js';

/** Returns the cases about storing and reading snapshots. */
export function storageSnapshotCases(storage: StorageUnderTest): readonly StorageCase[] {
  return [
    { name: 'shows a snapshot only after it is committed', run: () => showsCommitted(storage) },
    { name: 'deletes an aborted snapshot', run: () => dropsAborted(storage) },
    { name: 'keeps a committed snapshot after a crash', run: () => survivesCrash(storage) },
    { name: 'reads any range of a snapshot', run: () => readsAnyPart(storage) },
    { name: 'replaces an older snapshot by a newer one', run: () => replacesOlder(storage) },
    {
      name: 'continues to read a snapshot after a newer one replaced it',
      run: () => keepsReadingReplaced(storage),
    },
    { name: 'copies the bytes of a snapshot before write() resolves', run: () => copiesBytes(storage) },
  ];
}

const meta = metaAt({ index: 3, term: 2 });

async function showsCommitted({ newDisk }: StorageUnderTest): Promise<void> {
  const disk = await newDisk();
  const storage = await disk.open();
  const writer = await storage.group(0).beginSnapshot(meta);
  await writer.write(bytesOf(1, 5000));
  assert((await storage.group(0).openSnapshot()) === undefined, 'a snapshot is not visible before commit()');
  const again = await reopen(disk, storage, 'crashed');
  assert(again.group(0).recover().snapshot === undefined, 'a crash before commit() leaves no snapshot');
  await again.close();
}

async function dropsAborted({ newDisk }: StorageUnderTest): Promise<void> {
  const storage = await (await newDisk()).open();
  const group = storage.group(0);
  await storeSnapshot(group, metaAt({ index: 1, term: 1 }), bytesOf(1, 10));
  const writer = await group.beginSnapshot(meta);
  await writer.write(bytesOf(2, 100));
  await writer.abort();
  await assertRejected(writer.write(bytesOf(3, 1)), 'write() after abort()');
  await assertRejected(writer.commit(), 'commit() after abort()');
  assert(isSameBytes(await snapshotBytes(group), bytesOf(1, 10)), 'the previous snapshot remains');
  await storage.close();
}

async function survivesCrash({ newDisk }: StorageUnderTest): Promise<void> {
  const disk = await newDisk();
  const storage = await disk.open();
  await storage.group(0).save(writeOf([1, 2, 3, 4].map((index) => entryAt(index, 2))));
  await storeSnapshot(storage.group(0), meta, bytesOf(7, 70_000));
  const again = await reopen(disk, storage, 'crashed');
  const { snapshot, entries } = again.group(0).recover();
  assert(
    snapshot?.index === 3 && snapshot.term === 2 && snapshot.membership.members.length === 3,
    'a committed snapshot is recovered with its index, term and members',
  );
  assert(entries.length === 4, 'a snapshot alone discards no entries');
  assert(isSameBytes(await snapshotBytes(again.group(0)), bytesOf(7, 70_000)), 'it has the written bytes');
  await again.close();
}

async function readsAnyPart({ newDisk }: StorageUnderTest): Promise<void> {
  const storage = await (await newDisk()).open();
  const bytes = bytesOf(4, 3000);
  await storeSnapshot(storage.group(0), meta, bytes);
  const reader = await storage.group(0).openSnapshot();
  assert(
    reader?.bytesTotal === bytes.length && reader.meta.index === 3,
    'a reader has the length and metadata of the snapshot',
  );
  for (const [offset, length] of [
    [0, 1],
    [0, 3000],
    [1, 1],
    [511, 1026],
    [2999, 1],
    [2990, 100],
    [3000, 10],
    [5, 0],
  ] as const) {
    const part = await reader.read(offset, length);
    assert(
      isSameBytes(part, bytes.subarray(offset, offset + length)),
      `${length} bytes from offset ${offset} of 3000 are equal to the written ones`,
    );
  }
  await reader.close();
  await storage.close();
}

async function replacesOlder({ newDisk }: StorageUnderTest): Promise<void> {
  const disk = await newDisk();
  const storage = await disk.open();
  for (const index of [1, 2, 5]) {
    await storeSnapshot(storage.group(0), metaAt({ index, term: 1 }), bytesOf(index, 100 * index));
    assert(
      isSameBytes(await snapshotBytes(storage.group(0)), bytesOf(index, 100 * index)),
      'the newest snapshot is read',
    );
  }
  await storeSnapshot(storage.group(0), metaAt({ index: 6, term: 1 }), new Uint8Array(0));
  const again = await reopen(disk, storage, 'crashed');
  assert(
    again.group(0).recover().snapshot?.index === 6,
    'the newest snapshot is recovered, even if it is empty',
  );
  assert((await snapshotBytes(again.group(0)))?.length === 0, 'an empty snapshot is read as empty');
  await again.close();
}

async function keepsReadingReplaced({ newDisk }: StorageUnderTest): Promise<void> {
  const storage = await (await newDisk()).open();
  await storeSnapshot(storage.group(0), metaAt({ index: 1, term: 1 }), bytesOf(1, 2000));
  const reader = await storage.group(0).openSnapshot();
  await storeSnapshot(storage.group(0), metaAt({ index: 2, term: 1 }), bytesOf(2, 2000));
  const part = await reader?.read(1000, 1000);
  assert(
    isSameBytes(part, bytesOf(1, 2000).subarray(1000)),
    'an open reader still reads the snapshot that it opened',
  );
  await reader?.close();
  assert(
    isSameBytes(await snapshotBytes(storage.group(0)), bytesOf(2, 2000)),
    'a new reader reads the newer snapshot',
  );
  await storage.close();
}

async function copiesBytes({ newDisk }: StorageUnderTest): Promise<void> {
  const storage = await (await newDisk()).open();
  const writer = await storage.group(0).beginSnapshot(meta);
  const chunk = bytesOf(1, 600);
  await writer.write(chunk);
  chunk.fill(0);
  await writer.write(chunk);
  await writer.commit();
  const expected = new Uint8Array(1200);
  expected.set(bytesOf(1, 600));
  assert(
    isSameBytes(await snapshotBytes(storage.group(0)), expected),
    'a chunk is not used after write() has resolved',
  );
  await storage.close();
}
