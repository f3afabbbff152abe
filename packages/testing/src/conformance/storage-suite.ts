/** Conformance suite for durable storages, as cases for any test runner. It uses a storage only through its contract. */

import {
  type Bytes,
  ByteWriter,
  createMembership,
  isIncarnation,
  logStart,
  type NodeIdentity,
  type NodeStorage,
  Random,
  writeMembership,
} from '@synod/core';
import { assert } from '../stepped/contract-check.js';
import { DiskModel } from '../stepped/disk-model.js';
import {
  assertRejected,
  assertState,
  bytesOf,
  entryAt,
  isSameBytes,
  isSameState,
  metaAt,
  reopen,
  type StorageCase,
  type StorageDisk,
  type StorageUnderTest,
  snapshotBytes,
  storeSnapshot,
  writeOf,
} from './storage-trial.js';

/**
 * Returns the test cases of the `NodeStorage` contract for one storage. Each case uses its own disks and is independent
 * of the others.
 *
 * @returns The cases, most fundamental first.
 *
 * @example In vitest, for a storage in a directory.
 * ```ts
 * describe('the contract of storages', () => {
 *   const newDisk = async () => {
 *     const folder = await mkdtemp(join(tmpdir(), 'my-storage-'));
 *     return { open: () => openMyStorage(folder), crash: () => undefined };
 *   };
 *   for (const { name, run } of storageCases({ newDisk })) it(name, run);
 * });
 * ```
 */
export function storageCases(storage: StorageUnderTest): readonly StorageCase[] {
  const cases = { ...writeCases, ...snapshotCases, ...registerCases, ...diskCases };
  return Object.entries(cases).map(([name, run]) => ({ name, run: () => run(storage) }));
}

/** Test functions by case name. */
type StorageCases = Readonly<Record<string, (storage: StorageUnderTest) => Promise<void>>>;

const ends = ['closed', 'crashed'] as const;

/** Cases about saving. */
const writeCases: StorageCases = {
  'is empty at first': async ({ newDisk }) => {
    const storage = await (await newDisk()).open();
    assertState(storage, 0, { discarded: logStart, entries: [] });
    assert((await storage.group(0).openSnapshot()) === undefined, 'there is no snapshot at first');
    await storage.close();
  },

  'recovers every part of a saved write': async ({ newDisk }) => {
    for (const end of ends) {
      const disk = await newDisk();
      const storage = await disk.open();
      const entries = [
        { ...entryAt(1), proposal: 7 },
        { ...entryAt(2, 2), kind: 'noop' as const, data: new Uint8Array(0) },
        { ...entryAt(3, 2), kind: 'membership' as const, data: membershipBytes() },
      ];
      const identity = { engine: 'paxos', promisedMs: 500, settings: 'limit=5' } as const;
      await storage
        .group(0)
        .save(writeOf(entries, { hardState: bytesOf(1, 9), identity: { engine: 'paxos', promisedMs: 0 } }));
      await storage.group(0).save(writeOf([], { identity }));
      await storage.group(0).save(writeOf([entryAt(4, 2, 3000)]));
      const again = await reopen(disk, storage, end);
      // Proposal numbers are not stored: they are only valid until the process restarts.
      const expected = [...entries.map(({ index, term, kind, data }) => ({ index, term, kind, data }))];
      const hardState = bytesOf(1, 9);
      const stored = [...expected, entryAt(4, 2, 3000)];
      assertState(again, 0, { discarded: logStart, entries: stored, hardState, identity });
      await again.close();
    }
  },

  'applies the parts of a write in the documented order': async ({ newDisk }) => {
    const disk = await newDisk();
    const storage = await disk.open();
    const group = storage.group(0);
    await group.save(
      writeOf(
        [1, 2, 3, 4, 5].map((index) => entryAt(index)),
        { hardState: bytesOf(1, 3) },
      ),
    );
    await storeSnapshot(group, metaAt({ index: 2, term: 1 }), bytesOf(2, 10));
    const discardThrough = { index: 2, term: 1 };
    await group.save(writeOf([entryAt(4, 2)], { discardThrough, truncateFrom: 4, hardState: bytesOf(2, 5) }));
    // A lower position must not undo the earlier discard.
    await group.save(writeOf([], { discardThrough: { index: 1, term: 1 } }));
    const again = await reopen(disk, storage, 'crashed');
    assertState(again, 0, {
      discarded: discardThrough,
      entries: [entryAt(3), entryAt(4, 2)],
      hardState: bytesOf(2, 5),
      snapshot: metaAt({ index: 2, term: 1 }),
    });
    await again.close();
  },

  'accepts entries out of order, and replaces an entry under a higher term': async ({ newDisk }) => {
    const disk = await newDisk();
    const storage = await disk.open();
    await storage.group(0).save(writeOf([entryAt(5), entryAt(9)]));
    await storage.group(0).save(writeOf([entryAt(2), entryAt(9, 3)]));
    await storage.group(0).save(writeOf([entryAt(3, 2), entryAt(5, 4)]));
    const again = await reopen(disk, storage, 'crashed');
    const entries = [entryAt(2), entryAt(3, 2), entryAt(5, 4), entryAt(9, 3)];
    assertState(again, 0, { discarded: logStart, entries });
    await again.close();
  },

  'separates groups': async ({ newDisk }) => {
    const disk = await newDisk();
    const storage = await disk.open();
    const groups = [0, 1, 4_000_000_000];
    await Promise.all(
      groups.map((group, at) =>
        storage.group(group).save(writeOf([entryAt(at + 1, at + 1)], { hardState: bytesOf(at, 4) })),
      ),
    );
    await storage.group(1).save(writeOf([], { truncateFrom: 1 }));
    const again = await reopen(disk, storage, 'crashed');
    assertState(again, 0, { discarded: logStart, entries: [entryAt(1, 1)], hardState: bytesOf(0, 4) });
    assertState(again, 1, { discarded: logStart, entries: [], hardState: bytesOf(1, 4) });
    assertState(again, 4_000_000_000, {
      discarded: logStart,
      entries: [entryAt(3, 3)],
      hardState: bytesOf(2, 4),
    });
    assertState(again, 2, { discarded: logStart, entries: [] });
    await again.close();
  },

  'saves in the order of the calls, even if they overlap': async ({ newDisk }) => {
    const storage = await (await newDisk()).open();
    const settled: number[] = [];
    const lengths = [10, 20_000, 10, 300_000, 0, 1000];
    await Promise.all(
      lengths.map(async (length, at) => {
        await storage.group(0).save(writeOf([entryAt(at + 1, 1, length)]));
        settled.push(at);
      }),
    );
    assert(
      settled.join(' ') === [...settled].sort((left, right) => left - right).join(' '),
      `overlapping saves complete in their order, not in the order ${settled.join(' ')}`,
    );
    await storage.close();
  },

  // Each write stores its number twice, in an entry and in the hard state: after a crash either both are there or
  // neither.
  'recovers a write completely or not at all after a crash': async ({
    newDisk,
    pause = () => Promise.resolve(),
  }) => {
    for (let waits = 0; waits < 12; waits++) {
      const disk = await newDisk();
      const storage = await disk.open();
      let acknowledged = 0;
      const saves = Array.from({ length: 10 }, async (_, at) => {
        const entry = entryAt(at + 1, 1, 400 * at);
        await storage.group(0).save(writeOf([entry], { hardState: Uint8Array.of(at + 1) }));
        acknowledged = at + 1;
      });
      for (const save of saves) save.catch(() => undefined);
      for (let turn = 0; turn < waits; turn++) await (turn % 3 === 2 ? pause() : undefined);
      await disk.crash();
      const promised = acknowledged;
      const again = await disk.open();
      const { entries, hardState } = again.group(0).recover();
      const kept = entries.length;
      assert(
        kept >= promised,
        `the ${promised} acknowledged writes are recovered after a crash, not only ${kept}`,
      );
      assert(
        (hardState?.[0] ?? 0) === kept && entries.every(({ index }, at) => index === at + 1),
        `writes are atomic: with ${kept} entries the hard state must be ${kept}, not ${hardState?.[0]}`,
      );
      await again.close();
    }
  },

  'completes pending saves when it is closed, and rejects later ones': async ({ newDisk }) => {
    const disk = await newDisk();
    const storage = await disk.open();
    const group = storage.group(0);
    const saved = group.save(writeOf([entryAt(1)]));
    const closed = storage.close();
    await Promise.all([saved, closed]);
    await assertRejected(group.save(writeOf([entryAt(2)])), 'a save after close()');
    const again = await disk.open();
    assertState(again, 0, { discarded: logStart, entries: [entryAt(1)] });
    await again.close();
  },

  'matches a simple model for random writes and crashes': async ({ newDisk }) => {
    for (let seed = 1; seed <= 3; seed++) {
      const random = new Random(seed);
      const disk = await newDisk();
      const models = [new DiskModel(), new DiskModel()];
      for (let restarts = 0; restarts < 4; restarts++) {
        const storage = await disk.open();
        assertModels(storage, models, `seed ${seed}, restart ${restarts}`);
        for (let count = 0; count < 40; count++) await saveAtRandom(storage, models, random);
        if (random.chance(0.5)) await storage.close();
        else await disk.crash();
      }
    }
  },
};

function membershipBytes(): Bytes {
  const writer = new ByteWriter();
  writeMembership(writer, createMembership(['n1', 'n2', 'n3']));
  return writer.take();
}

function assertModels(storage: NodeStorage, models: readonly DiskModel[], when: string): void {
  for (const [group, model] of models.entries()) {
    const found = storage.group(group).recover();
    assert(isSameState(found, model.recover()), `${when}: group ${group} has exactly the saved state`);
  }
}

async function saveAtRandom(
  storage: NodeStorage,
  models: readonly DiskModel[],
  random: Random,
): Promise<void> {
  const number = random.integer(0, models.length);
  const model = models[number];
  if (model === undefined) return;
  const group = storage.group(number);
  const last = Math.max(model.discarded.index, ...model.entries.keys());
  if (random.chance(0.1) && last > model.discarded.index) {
    const index = random.integer(model.discarded.index + 1, last + 1);
    const term = model.entries.get(index)?.term ?? 1;
    const meta = metaAt({ index, term });
    if (index > (model.snapshot?.index ?? 0)) {
      await storeSnapshot(group, meta, bytesOf(index, random.integer(0, 2000)));
      model.snapshot = meta;
    }
    const discard = writeOf([], { discardThrough: { index, term } });
    await group.save(discard);
    model.apply(discard);
    return;
  }
  const from = random.chance(0.2) ? random.integer(model.discarded.index + 1, last + 2) : last + 1;
  const count = random.integer(0, 4);
  const term = random.integer(1, 5);
  const entries = Array.from({ length: count }, (_, at) => entryAt(from + at, term, random.integer(0, 300)));
  const write = writeOf(entries, {
    ...(from <= last ? { truncateFrom: from } : {}),
    ...(random.chance(0.3) ? { hardState: bytesOf(term, random.integer(0, 20)) } : {}),
  });
  await group.save(write);
  model.apply(write);
}

/** Cases about storing and reading snapshots. */
const snapshotCases: StorageCases = {
  'shows a snapshot only after it is committed': async ({ newDisk }) => {
    const disk = await newDisk();
    const storage = await disk.open();
    const writer = await storage.group(0).beginSnapshot(meta);
    await writer.write(bytesOf(1, 5000));
    assert(
      (await storage.group(0).openSnapshot()) === undefined,
      'a snapshot is not visible before commit()',
    );
    const again = await reopen(disk, storage, 'crashed');
    assert(again.group(0).recover().snapshot === undefined, 'a crash before commit() leaves no snapshot');
    await again.close();
  },

  'deletes an aborted snapshot': async ({ newDisk }) => {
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
  },

  'keeps a committed snapshot after a crash': async ({ newDisk }) => {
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
  },

  'reads any range of a snapshot': async ({ newDisk }) => {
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
  },

  'replaces an older snapshot by a newer one': async ({ newDisk }) => {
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
  },

  'continues to read a snapshot after a newer one replaced it': async ({ newDisk }) => {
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
  },

  'copies the bytes of a snapshot before write() resolves': async ({ newDisk }) => {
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
  },
};

const meta = metaAt({ index: 3, term: 2 });

/** Cases about the storage's own incarnation, its identity and its peers. */
const registerCases: StorageCases = {
  'has a unique incarnation that does not change when it is reopened': async ({ newDisk }) => {
    const owns = new Set<string>();
    for (let count = 0; count < 2; count++) {
      const disk = await newDisk();
      let storage = await disk.open();
      const { own } = storage.incarnations;
      assert(isIncarnation(own), `an incarnation is 32 lower-case hexadecimal digits, not ${own}`);
      for (const end of ['closed', 'crashed'] as const) {
        storage = await reopen(disk, storage, end);
        assert(
          storage.incarnations.own === own,
          `the incarnation is still ${own} after reopening, not ${storage.incarnations.own}`,
        );
      }
      await storage.close();
      owns.add(own);
    }
    assert(owns.size === 2, 'storages on different disks have different incarnations');
  },

  'records its admission and the incarnations of peers durably': async ({ newDisk }) => {
    const disk = await newDisk();
    let storage = await disk.open();
    const peers = ['n2', 'n3', 'a-third.node'];
    const incarnationOf = (position: number) => String(position + 1).repeat(32);
    assert(!storage.incarnations.admitted, 'a new storage is not admitted');
    await Promise.all(peers.map((peer, at) => storage.incarnations.record(peer, incarnationOf(at))));
    storage = await reopen(disk, storage, 'crashed');
    assert(!storage.incarnations.admitted, 'recording peers does not admit the node');
    assert(storage.incarnations.identity === undefined, 'it has no identity before it is admitted');
    await storage.incarnations.admit(someIdentity);
    assert(storage.incarnations.admitted, 'it is admitted after admit()');
    assertIdentity(storage.incarnations.identity, 'immediately');
    storage = await reopen(disk, storage, 'crashed');
    assert(storage.incarnations.admitted, 'it is still admitted after a crash');
    assertIdentity(storage.incarnations.identity, 'after a crash');
    for (const [at, peer] of peers.entries())
      assert(
        storage.incarnations.known(peer) === incarnationOf(at),
        `the incarnation of ${peer} is still recorded after a crash`,
      );
    assert(storage.incarnations.known('n9') === undefined, 'it has no incarnation of an unrecorded peer');
    await storage.close();
  },

  'sets and removes marks durably, if it has marks': async ({ newDisk }) => {
    const disk = await newDisk();
    let storage = await disk.open();
    await storage.incarnations.mark?.('kept', 'a reason');
    await storage.incarnations.mark?.('removed', 'another reason');
    await storage.incarnations.mark?.('removed', undefined);
    storage = await reopen(disk, storage, 'crashed');
    const { marks } = storage.incarnations;
    assert(marks === undefined || [...marks].join() === 'kept,a reason', 'the marks survive a crash');
    await storage.close();
  },

  'replaces the incarnation of a peer durably': async ({ newDisk }) => {
    const disk = await newDisk();
    let storage = await disk.open();
    const [first, second] = ['1'.repeat(32), '2'.repeat(32)];
    await storage.incarnations.record('n2', first);
    await storage.incarnations.record('n2', second, first);
    storage = await reopen(disk, storage, 'crashed');
    assert(storage.incarnations.known('n2') === second, 'the second incarnation is recorded after a crash');
    await storage.close();
  },
};

const someIdentity: NodeIdentity = { id: 'n1', founders: ['n1', 'n2', 'n3'], clusterId: 'orders' };

function assertIdentity(found: NodeIdentity | undefined, when: string): void {
  const isSame =
    found?.id === someIdentity.id &&
    found.founders.join() === someIdentity.founders.join() &&
    found.clusterId === someIdentity.clusterId;
  assert(isSame, `it has the recorded identity ${when}, not ${JSON.stringify(found)}`);
}

/** Number of calls of `pause` within which a storage must report that its disk is full. */
const turnsMax = 1000;

/** Cases about disk faults. Faults that the disk under test cannot simulate are skipped. */
const diskCases: StorageCases = {
  'fails permanently when a sync fails, without losing acknowledged writes': async ({ newDisk }) => {
    const disk = await newDisk();
    if (disk.failSyncs === undefined) return;
    const storage = await disk.open();
    await storage.group(0).save(writeOf([entryAt(1)]));
    disk.failSyncs();
    const first = await assertRejected(
      storage.group(0).save(writeOf([entryAt(2)])),
      'a save whose sync fails',
    );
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
  },

  'waits for space on a full disk, or fails permanently': async ({
    newDisk,
    pause = () => Promise.resolve(),
  }) => {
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
  },
};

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
