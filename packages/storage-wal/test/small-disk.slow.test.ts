/** Tests a full file system: a few MiB of memory, mounted for the test. Skipped where mounting is not allowed. */
import { mkdtemp, rm, statfs, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { cleanUp, requireMount, runCommand, temporaryDirectory } from '@synod/testing/internal/processes';
import { beforeEach, describe, expect, it } from 'vitest';
import { openWalDirectory } from '../src/index.js';
import { entryOf, indexesOf, storeSnapshot, writeOf } from './test-storage.js';

const mebibyte = 1 << 20;

async function freeBytes(folder: string): Promise<number> {
  const { bavail, bsize } = await statfs(folder);
  return bavail * bsize;
}

/** Another process fills the disk completely. */
async function fill(folder: string): Promise<string> {
  const file = join(folder, 'other-process');
  await writeFile(file, new Uint8Array(await freeBytes(folder)));
  expect(await freeBytes(folder)).toBe(0);
  return file;
}

describe('a disk of 12 MiB (needs root on Linux)', () => {
  let folder = '';

  beforeEach(async (context) => {
    requireMount(context);
    folder = await temporaryDirectory('small-disk');
    await runCommand('mount', '-t', 'tmpfs', '-o', 'size=12m', 'tmpfs', folder);
    return () => runCommand('umount', folder).finally(cleanUp);
  });

  it('is filled by another process: saves use the reserve, then wait, and continue when there is space', async () => {
    const directory = await mkdtemp(join(folder, 'node-'));
    const storage = await openWalDirectory(directory);
    await storage.save(writeOf([entryOf(1)], { hardState: Uint8Array.of(1) }));
    const file = await fill(folder);
    let last = 1;
    // Preallocation and the reserve have room for these saves, however long a busy machine takes for them.
    while (last < 12) await storage.save(writeOf([entryOf(++last, 1, 300_000)]));
    let held: Promise<void> | undefined;
    while (held === undefined) {
      const save = storage.save(writeOf([entryOf(++last, 1, 300_000)]));
      let isSaved = false;
      void save.then(() => (isSaved = true));
      await expect.poll(() => isSaved || storage.space.isFull, { interval: 1 }).toBe(true);
      const waited = new Promise<'waits'>((resolve) => setTimeout(resolve, 300, 'waits'));
      if ((await Promise.race([save, waited])) === 'waits') held = save;
    }
    expect(storage.space.isFull).toBe(true);
    await rm(file);
    await storage.space.retry();
    await held;
    expect(storage.space.isFull).toBe(false);
    await storage.close();
    const again = await openWalDirectory(directory);
    expect(again.recovery.closedCleanly).toBe(true);
    expect(indexesOf(again)).toEqual(Array.from({ length: last }, (_, at) => at + 1));
    await again.close();
    await rm(directory, { recursive: true });
  });

  it('is filled by the log itself: a snapshot in the reserved space allows compaction, which frees space', async () => {
    const directory = await mkdtemp(join(folder, 'node-'));
    const storage = await openWalDirectory(directory, { segmentBytesMax: 64 * mebibyte });
    let last = 0;
    while (!storage.space.isFull) await storage.save(writeOf([entryOf(++last, 1, 100_000)]));
    await storeSnapshot(storage, last, new Uint8Array(500_000).fill(1));
    await storage.save(writeOf([], { discardThrough: { index: last, term: 1 } }));
    await storage.space.retry();
    expect(storage.space.isFull).toBe(false);
    expect(storage.stats().logBytes).toBeLessThan(mebibyte);
    await storage.close();
    const again = await openWalDirectory(directory);
    expect(again.recover()).toMatchObject({ discarded: { index: last }, snapshot: { index: last } });
    await again.close();
    await rm(directory, { recursive: true });
  });

  it('is full when a killed node restarts: the storage still opens', async () => {
    const directory = await mkdtemp(join(folder, 'node-'));
    const storage = await openWalDirectory(directory);
    await storage.save(writeOf([entryOf(1)]));
    await storage.close();
    const file = await fill(folder);
    const again = await openWalDirectory(directory);
    expect(indexesOf(again)).toEqual([1]);
    await again.save(writeOf([entryOf(2)], { hardState: Uint8Array.of(7) }));
    await again.close();
    await rm(file);
    const third = await openWalDirectory(directory);
    expect(third.recover()).toMatchObject({ entries: [entryOf(1), entryOf(2)] });
    await third.close();
    await rm(directory, { recursive: true });
  });
});
