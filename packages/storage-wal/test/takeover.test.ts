/** Opening files that another process or program has written. */
import { existsSync } from 'node:fs';
import { mkdtemp, open, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { dirname } from 'node:path/posix';
import type { FileSystem } from '@synod/core';
import { deferred } from '@synod/core/toolkit';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { lockDirectory } from '../src/disk/directory-lock.js';
import { fencePreviousOwner } from '../src/disk/takeover.js';
import {
  nodeFileSystem,
  openWal,
  openWalDirectory,
  openWalForRecovery,
  useWalDirectory,
  type WalStorage,
} from '../src/index.js';
import { entryOf, storeSnapshot, writeOf } from './test-storage.js';

let directory = '';
const segment = 'wal/00000001.log';
const incarnation = '1'.repeat(32);
const diskFull = Object.assign(new Error('full'), { code: 'ENOSPC' });
const inodeOf = async (path: string) => (await stat(join(directory, path))).ino;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'synod-takeover-'));
});

afterEach(() => rm(directory, { recursive: true, force: true }));

/** Opens the log without a lock and without any check, like an owner that has not noticed a takeover. */
async function openAsOwner() {
  const owner = await openWal({ fileSystem: nodeFileSystem(directory), incarnation, reserveBytes: 4096 });
  onTestFinished(() => owner.close().catch(() => undefined));
  owner.recover();
  await owner.save(writeOf([entryOf(1)]));
  return owner;
}

async function storedEntries() {
  const storage = await openWalDirectory(directory, { reserveBytes: 0 });
  const { entries } = storage.recover();
  await storage.close();
  return entries;
}

it('opening syncs the identity, the marks, every segment and the snapshot', async () => {
  const real = nodeFileSystem(directory);
  const first = await openWal({ fileSystem: real, incarnation, reserveBytes: 0, segmentBytesMax: 4096 });
  first.recover();
  for (const index of [1, 2, 3])
    await first.save(writeOf([{ ...entryOf(index), data: new Uint8Array(3000) }]));
  await storeSnapshot(first, 1, Uint8Array.of(1));
  await first.close();
  await writeFile(join(directory, 'some.mark'), '');
  const unsynced = new Set(['identity', 'some.mark']);
  for (const folder of ['wal', 'snapshots/0'])
    for (const name of await real.list(folder)) unsynced.add(`${folder}/${name}`);
  expect(unsynced.size).toBeGreaterThan(4);
  const fileSystem: FileSystem = {
    ...real,
    async open(path, mode) {
      const file = await real.open(path, mode);
      const dataSync = file.dataSync.bind(file);
      return Object.assign(file, { dataSync: () => dataSync().then(() => void unsynced.delete(path)) });
    },
  };
  const second = await openWal({ fileSystem, incarnation, reserveBytes: 0 });
  expect([...unsynced]).toEqual([]);
  await second.close();
});

it('an owner whose lock is gone cannot overwrite the entries of its successor', async () => {
  const owner = await openAsOwner();
  const successor = await openWalDirectory(directory, { reserveBytes: 0 });
  successor.recover();
  const kept = { ...entryOf(2), data: Uint8Array.of(7, 7, 7) };
  await successor.save(writeOf([kept]));
  await successor.close();
  for (const index of [2, 3]) await owner.save(writeOf([entryOf(index)]));
  expect(await storedEntries()).toEqual([entryOf(1), kept]);
});

it('an owner on another machine is only known to be silent', async () => {
  const owner = { pid: 1, host: 'other', started: '', kernel: 'other' };
  await writeFile(join(directory, 'lock'), JSON.stringify(owner));
  const lock = await lockDirectory(directory, 20);
  await lock.release();
  expect(lock.previousOwner).toBe('silent');
});

it('an owner is still only silent if its successor has crashed, perhaps before it was fenced', async () => {
  const path = join(directory, 'lock');
  await writeFile(path, JSON.stringify({ pid: 1, host: 'other', started: '', kernel: 'other' }));
  for (const _ of [1, 2, 3]) {
    const lock = await lockDirectory(directory, 20);
    const left = await readFile(path, 'latin1');
    await lock.release();
    expect(lock.previousOwner).toBe('silent');
    // No process has this id.
    await writeFile(path, left.replaceAll(`"pid":${process.pid},`, `"pid":-1,`));
  }
});

it('the log is fenced if its folder is a link to another disk', async () => {
  await openAsOwner();
  const real = nodeFileSystem(directory);
  const rename = async (from: string, to: string) => {
    if (dirname(from) !== dirname(to)) throw Object.assign(new Error('another disk'), { code: 'EXDEV' });
    await real.rename(from, to);
  };
  await fencePreviousOwner({ ...real, rename }, 'silent');
  expect(await storedEntries()).toEqual([entryOf(1)]);
});

/** Returns a file system in which the owner saves entry 2 at the last moment at which it would acknowledge it. */
function withLateSave(owner: WalStorage): FileSystem {
  const real = nodeFileSystem(directory);
  let saved: Promise<void> | undefined;
  return {
    ...real,
    async rename(from, to) {
      if (from === segment || to === segment) saved ??= owner.save(writeOf([entryOf(2)]));
      await saved;
      await real.rename(from, to);
    },
  };
}

it('a batch that the owner saves during the takeover is kept', async () => {
  await fencePreviousOwner(withLateSave(await openAsOwner()), 'silent');
  expect(await storedEntries()).toEqual([entryOf(1), entryOf(2)]);
});

it.each([
  ['before', (from: string) => from === segment],
  ['after', () => false],
])('that batch is kept if the successor crashes %s the copy has its name', async (_, isLastStep) => {
  const running = withLateSave(await openAsOwner());
  const crashed = deferred<void>();
  const fileSystem: FileSystem = {
    ...running,
    async rename(from, to) {
      await running.rename(from, to);
      if (to !== segment && !isLastStep(from)) return;
      crashed.resolve();
      await new Promise(() => undefined);
    },
  };
  void fencePreviousOwner(fileSystem, 'silent');
  await crashed.promise;
  expect(await useWalDirectory(directory, (files) => files.list('wal'))).toEqual(['00000001.log']);
  expect(await storedEntries()).toEqual([entryOf(1), entryOf(2)]);
});

it('a node starts after a crash that has left the last segment aside', async () => {
  await openAsOwner();
  await nodeFileSystem(directory).rename(segment, `${segment}.aside`);
  expect(await storedEntries()).toEqual([entryOf(1)]);
});

it.each([
  ['openWal', false, (fileSystem: FileSystem) => openWal({ fileSystem, incarnation, reserveBytes: 0 })],
  ['openWal', true, (fileSystem: FileSystem) => openWal({ fileSystem, incarnation, reserveBytes: 0 })],
  ['openWalForRecovery', false, openWalForRecovery],
])('%s keeps the entries of a segment that is aside (repairable: %s)', async (_, isRepairable, openLog) => {
  const owner = await openAsOwner();
  await owner.save(writeOf([entryOf(2)], { repairRecord: { term: 1, isRepairable } }));
  const fileSystem = nodeFileSystem(directory);
  await fileSystem.rename(segment, `${segment}.aside`);
  const storage = await openLog(fileSystem);
  const { entries, damage } = storage.recover();
  await storage.close();
  expect({ entries, damage }).toEqual({ entries: [entryOf(1), entryOf(2)], damage: undefined });
});

it.each([
  ['the reserve makes room for the copy', true],
  ['nothing makes room, and the log stays as it is', false],
])('on a full disk, %s', async (_, reserveHelps) => {
  await openAsOwner();
  const original = await open(join(directory, segment));
  onTestFinished(() => original.close());
  const real = nodeFileSystem(directory);
  const fileSystem: FileSystem = {
    ...real,
    async open(path, mode) {
      const isFull = !reserveHelps || (await real.list('.')).includes('reserve');
      if (mode === 'create' && isFull) throw diskFull;
      return await real.open(path, mode);
    },
  };
  await fencePreviousOwner(fileSystem, 'silent');
  expect((await inodeOf(segment)) !== (await original.stat()).ino).toBe(reserveHelps);
  expect((await readFile(join(directory, segment))).equals(await original.readFile())).toBe(true);
  expect(await real.list('wal')).toEqual(['00000001.log']);
});

it.each([
  ['it needs the reserve', true],
  ['the disk stays full', false],
])('a batch that the owner saves during the takeover is kept if %s', async (_, reserveHelps) => {
  const running = withLateSave(await openAsOwner());
  let isSaved = false;
  const fileSystem: FileSystem = {
    ...running,
    async rename(from, to) {
      isSaved ||= from === segment || to === segment;
      await running.rename(from, to);
    },
    async open(path, mode) {
      const file = await running.open(path, mode);
      const isFull = isSaved && (!reserveHelps || (await running.list('.')).includes('reserve'));
      return isFull ? Object.assign(file, { write: () => Promise.reject(diskFull) }) : file;
    },
  };
  await fencePreviousOwner(fileSystem, 'silent');
  expect(await storedEntries()).toEqual([entryOf(1), entryOf(2)]);
});

/** Returns a file system on which the segment gets its name back only if `hasRoom`, as on a disk that copies on write. */
function withCostlyRename(hasRoom: () => Promise<boolean>): FileSystem {
  const real = nodeFileSystem(directory);
  return {
    ...real,
    open: (path, mode) => (mode === 'create' ? Promise.reject(diskFull) : real.open(path, mode)),
    async rename(from, to) {
      if (to === segment && !(await hasRoom())) throw diskFull;
      await real.rename(from, to);
    },
  };
}

it('the start fails if a full disk keeps the last segment aside, so that the log is not taken for damaged', async () => {
  await openAsOwner();
  const fileSystem = withCostlyRename(async () => existsSync(join(directory, 'reserve')));
  await expect(fencePreviousOwner(fileSystem, 'silent')).rejects.toBe(diskFull);
  expect(await storedEntries()).toEqual([entryOf(1)]);
});

it.each(['wal/synod-copy.tmp', 'reserve'])(
  'deleting %s makes room for the name of the segment',
  async (path) => {
    await openAsOwner();
    await nodeFileSystem(directory).rename(segment, `${segment}.aside`);
    await writeFile(join(directory, 'wal/synod-copy.tmp'), 'half a copy');
    const fileSystem = withCostlyRename(async () => !existsSync(join(directory, path)));
    await fencePreviousOwner(fileSystem, 'ended');
    expect(await fileSystem.list('wal')).toEqual(['00000001.log']);
  },
);

it.each([1, 2])(
  'a successor that pauses after opening %i files keeps the entries of the next one',
  async (count) => {
    await openAsOwner();
    const real = nodeFileSystem(directory);
    let opened = 0;
    const fileSystem: FileSystem = {
      ...real,
      async open(path, mode) {
        const file = await real.open(path, mode);
        if (dirname(path) !== 'wal' || ++opened !== count) return file;
        const next = await openWalDirectory(directory, { reserveBytes: 0 });
        next.recover();
        await next.save(writeOf([entryOf(2)]));
        await next.close();
        return file;
      },
    };
    await fencePreviousOwner(fileSystem, 'silent').catch(() => undefined);
    expect(await storedEntries()).toEqual([entryOf(1), entryOf(2)]);
  },
);

it('a log that was closed is not copied', async () => {
  await storedEntries();
  const original = await open(join(directory, segment));
  onTestFinished(() => original.close());
  await storedEntries();
  expect(await inodeOf(segment)).toBe((await original.stat()).ino);
});
