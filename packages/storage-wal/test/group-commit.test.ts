import { describe, expect, it, vi } from 'vitest';
import { StorageFailedError, type WalEvent } from '../src/index.js';
import { entryOf, indexesOf, newDrive, openOn, rejectionOf, writeOf } from './test-storage.js';

describe('group commit', () => {
  it('combines all saves of one turn into one write and one sync', async () => {
    const disk = newDrive();
    const storage = await openOn(disk);
    const before = new Map(disk.calls);
    const saves = Array.from({ length: 100 }, (_, index) => storage.save(writeOf([entryOf(index + 1)])));
    await Promise.all(saves);
    expect((disk.calls.get('dataSync') ?? 0) - (before.get('dataSync') ?? 0)).toBe(1);
    // The second write counts the batch in log-end.
    expect((disk.calls.get('write') ?? 0) - (before.get('write') ?? 0)).toBe(2);
    expect(storage.stats()).toMatchObject({ batches: 1, writes: 100, entries: 100, syncs: 1, segments: 1 });
    await storage.close();
  });

  it('collects saves during a sync in the next batch', async () => {
    const disk = newDrive();
    const storage = await openOn(disk);
    const first = storage.save(writeOf([entryOf(1)]));
    await Promise.resolve();
    await Promise.resolve();
    const later = Array.from({ length: 50 }, (_, index) => storage.save(writeOf([entryOf(index + 2)])));
    await Promise.all([first, ...later]);
    expect(storage.stats()).toMatchObject({ batches: 2, writes: 51 });
    await storage.close();
  });

  it('loses nothing if the caller reuses its list of entries and its hard state', async () => {
    const disk = newDrive();
    const storage = await openOn(disk, { segmentBytesMax: 4096 });
    const hardState = Uint8Array.of(7);
    const voted = storage.save(writeOf([], { hardState }));
    hardState.fill(0);
    await voted;
    for (let index = 1; index <= 20; index++) {
      const entries = [entryOf(index, 1, index === 1 ? 4000 : 1000)];
      const saved = storage.save(writeOf(entries));
      entries.length = 0;
      await saved;
    }
    await storage.close();
    const recovered = (await openOn(disk)).recover();
    expect([recovered.entries.length, recovered.hardState]).toEqual([20, Uint8Array.of(7)]);
  });

  it('limits the size of a batch', async () => {
    const disk = newDrive();
    const storage = await openOn(disk, { batchBytesMax: 2000 });
    // The saves of a batch resolve together, before the next batch is counted.
    const totals = await Promise.all(
      Array.from({ length: 20 }, (_, index) =>
        storage.save(writeOf([entryOf(index + 1, 1, 500)])).then(() => storage.stats().bytes),
      ),
    );
    const synced = [...new Set(totals)].map((total, at, all) => total - (all[at - 1] ?? 0));
    expect(synced.length).toBeGreaterThan(4);
    expect(Math.max(...synced)).toBeLessThan(2600);
    await storage.close();
  });

  it('acknowledges saves in the order of the calls', async () => {
    const storage = await openOn(newDrive(), { batchBytesMax: 1024 });
    const settled: number[] = [];
    await Promise.all(
      Array.from({ length: 40 }, async (_, index) => {
        await storage.save(writeOf([entryOf(index + 1, 1, 100)]));
        settled.push(index);
      }),
    );
    expect(settled).toEqual([...settled].sort((left, right) => left - right));
    await storage.close();
  });

  it('copies the bytes of a write before save() returns', async () => {
    const disk = newDrive();
    const storage = await openOn(disk);
    const data = Uint8Array.of(1, 2, 3);
    const saved = storage.save(writeOf([{ index: 1, term: 1, kind: 'command', data }]));
    data.fill(9);
    await saved;
    await storage.close();
    const again = await openOn(disk);
    expect(again.recover().entries[0]?.data).toEqual(Uint8Array.of(1, 2, 3));
  });
});

describe('an invalid write', () => {
  it.each([
    ['entries in the wrong order', writeOf([entryOf(2), entryOf(2)]), 'must be in ascending order'],
    ['an index of 0', writeOf([entryOf(0)]), 'entry index is 0'],
    ['an invalid term', writeOf([entryOf(1, -1)]), 'term of entry 1 is -1'],
    [
      'entries before its own discard point',
      writeOf([entryOf(3)], { discardThrough: { index: 3, term: 1 } }),
      'after discardThrough',
    ],
    ['a truncation from 0', writeOf([], { truncateFrom: 0 }), 'truncateFrom is 0'],
    ['more than the limit for one record', writeOf([entryOf(1, 1, 5000)]), 'at most 4096 are allowed'],
  ])('does not affect the storage: %s', async (_, write, message) => {
    const disk = newDrive();
    const storage = await openOn(disk, { recordBytesMax: 4096 });
    const refused = rejectionOf(storage.save(write));
    const saved = storage.save(writeOf([entryOf(1)]));
    expect(await refused).toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining(message),
    });
    await saved;
    await storage.close();
    expect(indexesOf(await openOn(disk))).toEqual([1]);
  });
});

it('a write that is only partly encoded stops the storage before it reaches the disk', async () => {
  const disk = newDrive();
  const storage = await openOn(disk);
  const detached = entryOf(1);
  structuredClone(detached.data, { transfer: [detached.data.buffer as ArrayBuffer] });
  for (const entry of [detached, entryOf(1)])
    expect(await rejectionOf(storage.save(writeOf([entry])))).toBeInstanceOf(StorageFailedError);
  await storage.close();
  expect(indexesOf(await openOn(disk))).toEqual([]);
});

describe('a disk that fails', () => {
  it.each([
    ['write', 'EIO'],
    ['dataSync', 'EIO'],
    // A write that failed because the disk is full can be retried; a failed sync must never be retried.
    ['dataSync', 'ENOSPC'],
  ] as const)('stops the storage permanently when a %s fails with %s', async (kind, code) => {
    const disk = newDrive();
    const events: WalEvent[] = [];
    const storage = await openOn(disk, { batchBytesMax: 1024, onEvent: (event) => events.push(event) });
    await storage.save(writeOf([entryOf(1)]));
    disk.failFrom(kind, 1, code);
    const saves = [2, 3, 4].map((index) => rejectionOf(storage.save(writeOf([entryOf(index, 1, 1000)]))));
    for (const error of await Promise.all(saves)) {
      expect(error).toBeInstanceOf(StorageFailedError);
      expect(error).toMatchObject({ code: 'STORAGE_FAILED', effect: 'unknown', cause: { code } });
    }
    disk.clearFailure();
    const syncs = disk.calls.get('dataSync');
    expect(await rejectionOf(storage.save(writeOf([entryOf(5)])))).toMatchObject({
      code: 'STORAGE_FAILED',
      message: expect.stringContaining('restart the node once the disk works again'),
    });
    expect(disk.calls.get('dataSync')).toBe(syncs);
    expect(await rejectionOf(storage.openSnapshot())).toMatchObject({ code: 'STORAGE_FAILED' });
    expect(await rejectionOf(storage.incarnations.admit({ id: 'n1', founders: ['n1'] }))).toMatchObject({
      code: 'STORAGE_FAILED',
    });
    expect(events.filter((event) => event.type === 'failed')).toHaveLength(1);
    await storage.close();
    const again = await openOn(disk);
    expect([again.recovery.closedCleanly, indexesOf(again)[0]]).toEqual([false, 1]);
  });

  it('does not spend the reserve to repeat a failed sync', async () => {
    const disk = newDrive();
    const storage = await openOn(disk, { reserveBytes: 8192 });
    const syncs = disk.calls.get('dataSync') ?? 0;
    disk.failFrom('dataSync', 1, 'EIO');
    expect(await rejectionOf(storage.save(writeOf([entryOf(1)])))).toBeInstanceOf(StorageFailedError);
    expect(disk.calls.get('dataSync')).toBe(syncs + 1);
  });

  it('makes saves fail when the incarnation register cannot be written', async () => {
    const disk = newDrive();
    const storage = await openOn(disk);
    disk.failFrom('rename', 1, 'EIO');
    expect(await rejectionOf(storage.incarnations.record('n2', 'ab'.repeat(16)))).toMatchObject({
      code: 'STORAGE_FAILED',
    });
    expect(storage.incarnations.known('n2')).toBeUndefined();
    expect(await rejectionOf(storage.save(writeOf([])))).toMatchObject({ code: 'STORAGE_FAILED' });
    await storage.close();
  });
});

describe('a closed storage', () => {
  it('completes pending writes and rejects later ones', async () => {
    const disk = newDrive();
    const storage = await openOn(disk);
    const saved = storage.save(writeOf([entryOf(1)]));
    const closed = storage.close();
    expect(await rejectionOf(storage.save(writeOf([entryOf(2)])))).toMatchObject({
      code: 'STORAGE_CLOSED',
      effect: 'none',
    });
    await saved;
    await closed;
    await storage.close();
    expect(await rejectionOf(storage.openSnapshot())).toMatchObject({ code: 'STORAGE_CLOSED' });
    expect(await rejectionOf(storage.incarnations.admit({ id: 'n1', founders: ['n1'] }))).toMatchObject({
      code: 'STORAGE_CLOSED',
    });
    const again = await openOn(disk);
    expect(again.recovery).toMatchObject({ closedCleanly: true, batches: 1 });
    expect(indexesOf(again)).toEqual([1]);
  });

  it('warns about a listener that throws, and is closed properly', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const storage = await openOn(newDrive(), {
      segmentBytesMax: 4096,
      onEvent: () => {
        throw new Error('listener');
      },
    });
    // Each further entry needs a new segment, which is an event.
    for (const index of [1, 2, 3]) await storage.save(writeOf([entryOf(index, 1, 3000)]));
    expect(storage.stats().batches).toBe(3);
    await storage.close();
    expect(warn.mock.calls).toMatchObject([
      [expect.stringContaining('onEvent'), { code: 'LISTENER_FAILED' }],
    ]);
  });
});

describe('recover()', () => {
  it('returns all fields of the latest states, but no proposal number', async () => {
    const disk = newDrive();
    const storage = await openOn(disk);
    expect(storage.recover()).toEqual({ discarded: { index: 0, term: 0 }, entries: [] });
    await storage.save(
      writeOf(
        [
          { ...entryOf(1), proposal: 7 },
          { index: 2, term: 3, kind: 'noop', data: new Uint8Array(0) },
        ],
        { hardState: Uint8Array.of(5, 6) },
      ),
    );
    await storage.save(
      writeOf([{ index: 2, term: 4, kind: 'membership', data: Uint8Array.of(1) }], {
        hardState: Uint8Array.of(7),
      }),
    );
    await storage.close();
    const recovered = (await openOn(disk)).recover();
    expect(recovered).toEqual({
      discarded: { index: 0, term: 0 },
      entries: [entryOf(1), { index: 2, term: 4, kind: 'membership', data: Uint8Array.of(1) }],
      hardState: Uint8Array.of(7),
    });
  });

  it('can be called once, and only before the first save', async () => {
    const storage = await openOn(newDrive());
    storage.recover();
    expect(() => storage.recover()).toThrow('only once, before the first save()');
    const written = await openOn(newDrive());
    await written.save(writeOf([entryOf(1)]));
    expect(() => written.recover()).toThrow('only once, before the first save()');
    await written.close();
    await storage.close();
  });
});
