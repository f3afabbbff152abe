/** Which directories a storage takes for its own. `apps/cluster/test/foreign-files.test.ts` tests whole nodes. */
import * as fs from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { threadPool } from '../src/disk/disk.js';
import { inspectWal, openWalDirectory, useWalDirectory } from '../src/index.js';
import { entryOf, writeOf } from './test-storage.js';

const text = 'a file of the application';
let directory = '';

beforeEach(async () => {
  directory = await temporaryDirectory('foreign');
});
afterAll(cleanUp);

it.each([
  ...['lock', 'lock.socket', 'identity', 'identity.tmp', 'log-end', 'reserve', 'lost.mark', 'lost.mark.tmp'],
  ...['members.json', 'members.json.new', 'machine', 'machine.new', 'member-names', 'shared-port', 'wal'],
  ...['wal/upload.tmp', 'wal/00000001.log', 'snapshots/monday', 'synod-clients/1001', 'synod-directory/a'],
])('refuses a new directory that has %s, and changes nothing', async (name) => {
  await plant(name);
  const before = await listAll();
  const refusal = { code: 'INVALID_ARGUMENT', message: expect.stringContaining(name.split('/')[0] ?? '') };
  await expect(openWalDirectory(directory)).rejects.toMatchObject(refusal);
  await expect(useWalDirectory(directory, inspectWal)).rejects.toMatchObject(refusal);
  expect(await listAll()).toEqual(before);
  expect(await fs.readFile(join(directory, name), 'utf8')).toBe(text);
});

it('accepts other files and empty volumes, and does not take a similar name for a mark', async () => {
  await plant('app.db', 'copy.tmp', 'Read me.mark', 'clients/1001');
  for (const folder of ['wal/lost+found', 'snapshots/lost+found'])
    await fs.mkdir(join(directory, folder), { recursive: true });
  const storage = await openWalDirectory(directory);
  expect(storage.incarnations.marks.size).toBe(0);
  await storage.close();
});

it('leaves files alone that appear later, and only end like its own', async () => {
  await (await openWalDirectory(directory)).close();
  const names = ['wal', 'snapshots/0'].flatMap((folder) =>
    ['upload.tmp', 'photo.damaged', 'app.log.aside'].map((name) => `${folder}/${name}`),
  );
  await plant(...names, 'book.mark', 'water.mark/a', 'lost.mark');
  const storage = await openWalDirectory(directory);
  // A recovery deletes the marks, and `lost.mark` is a damaged one.
  expect([...storage.incarnations.marks.keys()]).toEqual(['lost']);
  await storage.close();
  for (const name of names) expect(await fs.readFile(join(directory, name), 'utf8')).toBe(text);
});

it("refuses to set a mark that it would take for the application's file once it is damaged", async () => {
  const storage = await openWalDirectory(directory);
  await expect(storage.incarnations.mark('book', 'a reason')).rejects.toThrow('begin with "synod-"');
  await storage.incarnations.mark('synod-book', 'a reason');
  await storage.close();
  await plant('synod-book.mark');
  const reopened = await openWalDirectory(directory);
  expect([...reopened.incarnations.marks.keys()]).toEqual(['synod-book']);
  await reopened.close();
});

it('deletes the unfinished copy of a segment under the name that format version 2 gave it', async () => {
  await (await openWalDirectory(directory)).close();
  await fs.rename(join(directory, 'wal/00000001.log'), join(directory, 'wal/00000001.log.aside'));
  await plant('wal/copy.tmp');
  await (await openWalDirectory(directory)).close();
  expect(await fs.readdir(join(directory, 'wal'))).toEqual(['00000001.log']);
});

it('does not claim a directory that is only inspected', async () => {
  await expect(useWalDirectory(directory, inspectWal)).rejects.toThrow('contains no storage');
  expect(await listAll()).toEqual([]);
});

it('accepts the lock that a killed command has left in a new directory', async () => {
  const lock = join(directory, 'lock');
  const line = await useWalDirectory(directory, () => fs.readFile(lock));
  await fs.writeFile(lock, line);
  await (await openWalDirectory(directory)).close();
});

describe('a storage without a claim', () => {
  beforeEach(async () => {
    const storage = await openWalDirectory(directory);
    storage.recover();
    await storage.save(writeOf([entryOf(1, 1)]));
    await storage.close();
    await plant('members.json');
    await fs.rm(join(directory, 'synod-directory'));
  });

  it('opens with its data, and is claimed', async () => {
    await expectEntry();
    expect(await listAll()).toContain('synod-directory');
  });

  it('opens although the claim cannot be stored', async () => {
    const sync = vi.spyOn(threadPool, 'syncDirectory').mockRejectedValueOnce({ code: 'ENOSPC' });
    onTestFinished(() => sync.mockRestore());
    await expectEntry();
  });

  it.each([
    ['identity', 'log-end'],
    ['identity', 'wal/00000001.log'],
    ['log-end', 'wal/00000001.log'],
  ])('counts as damaged, not as foreign, if %s and %s are overwritten', async (...names) => {
    await plant(...names);
    await expect(openWalDirectory(directory)).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
  });
});

async function plant(...names: readonly string[]): Promise<void> {
  for (const name of names) {
    await fs.mkdir(dirname(join(directory, name)), { recursive: true });
    await fs.writeFile(join(directory, name), text);
  }
}

async function listAll(): Promise<readonly string[]> {
  return (await fs.readdir(directory, { recursive: true })).sort();
}

async function expectEntry(): Promise<void> {
  const storage = await openWalDirectory(directory);
  expect([...storage.recover().entries]).toEqual([entryOf(1, 1)]);
  await storage.close();
}
