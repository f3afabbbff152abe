import { utimesSync } from 'node:fs';
import {
  appendFile,
  cp,
  mkdtemp,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  truncate,
  writeFile,
} from 'node:fs/promises';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NodeStorage } from '@synod/core';
import { injectDiskFault } from '@synod/testing/disk-faults';
import { killSubprocesses, needs, Subprocess, waitFor } from '@synod/testing/internal/processes';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { lockDirectory } from '../src/disk/directory-lock.js';
import { WatchedDirectory } from '../src/disk/watched-directory.js';
import {
  inspectWal,
  nodeFileSystem,
  openWalDirectory,
  readSalvageableWal,
  StorageLockedError,
  useWalDirectory,
} from '../src/index.js';
import { readLogEnd } from '../src/log/log-end.js';
import {
  entryOf,
  indexesOf,
  pretendPlatform,
  refuseThreads,
  rejectionOf,
  sharedFlag,
  storeSnapshot,
  writeOf,
} from './test-storage.js';

let directory = '';
const segment = () => join(directory, 'wal', '00000001.log');

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'synod-wal-'));
});

afterEach(async () => {
  await rm(directory, { recursive: true, force: true });
});

describe('a storage on the real disk', () => {
  it('can be inspected and salvaged after the directory of its log was deleted', async () => {
    const storage = await openWalDirectory(directory, { reserveBytes: 0 });
    await storage.save(writeOf([entryOf(1)]));
    await storeSnapshot(storage, 1, Uint8Array.of(1));
    await storage.close();
    await rm(join(directory, 'wal'), { recursive: true });
    const files = nodeFileSystem(directory);
    expect(await inspectWal(files)).toMatchObject({ verdict: 'corrupt' });
    expect(await readSalvageableWal(files)).toMatchObject({ state: { snapshot: { index: 1 } } });
  });

  it('continues after entries of wrong types, and with a listener that rejects', async () => {
    const storage = await openWalDirectory(directory, {
      onEvent: (): unknown => Promise.reject(new Error('late')),
    });
    for (const wrong of [{ data: 'text' }, { kind: 'put' }]) {
      const saved = storage.save(writeOf([Object.assign(entryOf(1), wrong)]));
      await expect(saved).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    }
    await storage.save(writeOf([entryOf(1)]));
    await storage.close();
  });

  it('gets a new incarnation after its directory was wiped', async () => {
    const first = await openWalDirectory(directory, { reserveBytes: 0 });
    await first.close();
    await rm(directory, { recursive: true });
    const second = await openWalDirectory(directory, { reserveBytes: 0 });
    await second.close();
    expect(second.incarnations.own).not.toBe(first.incarnations.own);
    expect(second.incarnations.admitted).toBe(false);
  });

  it('recovers everything after a restart', async () => {
    const storage = await openWalDirectory(directory);
    await storage.save(writeOf([entryOf(1), entryOf(2)], { hardState: Uint8Array.of(9) }));
    await storeSnapshot(storage, 1, Uint8Array.of(1, 2, 3));
    await storeSnapshot(storage, 2, Uint8Array.of(4, 5));
    await storage.incarnations.record('n2', 'ab'.repeat(16));
    await storage.close();
    expect(await readdir(join(directory, 'snapshots', '0'))).toEqual(['2-1.snapshot']);
    const again = await openWalDirectory(directory);
    expect(again.recovery.closedCleanly).toBe(true);
    expect(again.incarnations.own).toBe(storage.incarnations.own);
    expect(again.incarnations.known('n2')).toBe('ab'.repeat(16));
    expect(again.recover()).toMatchObject({
      entries: [entryOf(1), entryOf(2)],
      hardState: Uint8Array.of(9),
      snapshot: { index: 2 },
    });
    const reader = await again.openSnapshot();
    expect(await reader?.read(0, 10)).toEqual(Uint8Array.of(4, 5));
    await reader?.close();
    await again.close();
  });

  it('returns the maximum size of a write, from which the limit for commands is derived', async () => {
    const storage = await openWalDirectory(directory, { recordBytesMax: 100_000 });
    expect(storage.writeBytesMax).toBe(100_000);
    await storage.close();
  });

  it.each<[string, (storage: NodeStorage) => unknown]>([
    ['syncing the end of the log', () => undefined],
    ['writing the incarnation register', (storage) => storage.incarnations.mark('lost', '').catch(() => {})],
  ])('rejects `failed` without another save after an error in %s', async (step, act) => {
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const failsOnce = sharedFlag();
    const restore = await injectDiskFault(
      ({ name }, flag) => (name === 'datasync' && Atomics.exchange(flag, 0, 0) ? 'EIO' : undefined),
      failsOnce,
    );
    onTestFinished(restore);
    const storage = await openWalDirectory(directory);
    await storage.save(writeOf([entryOf(1)]));
    failsOnce[0] = 1;
    await act(storage);
    vi.advanceTimersByTime(1000);
    const message = expect.stringContaining(step);
    await expect(storage.failed).rejects.toMatchObject({ code: 'STORAGE_FAILED', message });
    await storage.close();
  });

  it('syncs once for a hundred simultaneous saves, and once for all saves that arrive during a sync', async () => {
    const isHeld = sharedFlag();
    onTestFinished(
      await injectDiskFault(({ name }, [flag]) => (name === 'datasync' && flag ? 'hang' : undefined), isHeld),
    );
    const storage = await openWalDirectory(directory);
    const save = (index: number) => storage.save(writeOf([entryOf(index)]));
    await Promise.all(Array.from({ length: 100 }, (_, index) => save(index + 1)));
    expect(storage.stats().syncs).toBe(1);
    isHeld[0] = 1;
    const saves = [save(101)];
    for (let index = 102; index <= 200; index++) {
      await new Promise((resolve) => setImmediate(resolve));
      saves.push(save(index));
    }
    isHeld[0] = 0;
    await Promise.all(saves);
    expect(storage.stats().syncs).toBe(3);
    await storage.close();
  });

  it('truncates a torn tail and continues', async () => {
    const storage = await openWalDirectory(directory, { preallocateBytes: 0 });
    await storage.save(writeOf([entryOf(1)]));
    const before = (await readFile(segment())).length;
    await storage.save(writeOf([entryOf(2)]));
    await storage.close();
    await rm(join(directory, 'log-end'));
    await truncate(segment(), before + 11);
    const again = await openWalDirectory(directory);
    expect(again.recovery.tornTail).toEqual({ file: 'wal/00000001.log', offset: before, bytes: 11 });
    expect(indexesOf(again)).toEqual([1]);
    await again.save(writeOf([entryOf(2, 5)]));
    await again.close();
    const third = await openWalDirectory(directory);
    expect(third.recover().entries.map((entry) => entry.term)).toEqual([1, 5]);
    await third.close();
  });

  it('preallocates zeros, ignores them after a crash, and truncates them at a clean close', async () => {
    const storage = await openWalDirectory(directory);
    for (let index = 1; index <= 3; index++) await storage.save(writeOf([entryOf(index)]));
    const crashed = await mkdtemp(join(tmpdir(), 'synod-wal-crashed-'));
    await cp(directory, crashed, { recursive: true });
    await rm(join(crashed, 'lock'));
    await storage.close();
    expect((await stat(segment())).size).toBeLessThan(1000);
    expect((await stat(join(crashed, 'wal', '00000001.log'))).size).toBeGreaterThan(1 << 20);
    expect((await stat(join(crashed, 'reserve'))).size).toBe(4 << 20);
    const again = await openWalDirectory(crashed);
    expect(again.recovery).toMatchObject({ closedCleanly: false, tornTail: undefined, batches: 3 });
    expect(indexesOf(again)).toEqual([1, 2, 3]);
    await again.close();
    await rm(crashed, { recursive: true });
  });

  it('reports a flipped byte with file and offset, and releases the lock of the directory', async () => {
    const storage = await openWalDirectory(directory, { preallocateBytes: 0 });
    const offset = (await readFile(segment())).length;
    for (let index = 1; index <= 3; index++) await storage.save(writeOf([entryOf(index)]));
    await storage.close();
    await rm(join(directory, 'log-end'));
    const bytes = await readFile(segment());
    bytes[offset + 25] = (bytes[offset + 25] ?? 0) ^ 0x10;
    await writeFile(segment(), bytes);
    for (let attempt = 0; attempt < 2; attempt++) {
      expect(await rejectionOf(openWalDirectory(directory))).toMatchObject({
        code: 'STORAGE_CORRUPT',
        file: 'wal/00000001.log',
        offset,
      });
    }
  });

  it('rejects paths outside its root directory', async () => {
    const fileSystem = nodeFileSystem(directory);
    for (const path of ['../outside', '/etc/passwd', 'wal/../../x']) {
      expect(await rejectionOf(fileSystem.open(path, 'create'))).toMatchObject({ code: 'INVALID_ARGUMENT' });
    }
    expect(() => nodeFileSystem('')).toThrow('root is empty');
  });
});

describe('the lock of a directory', () => {
  it('prevents a second storage in this process until the first is closed', async () => {
    const storage = await openWalDirectory(directory);
    expect(await rejectionOf(openWalDirectory(directory))).toBeInstanceOf(StorageLockedError);
    await storage.close();
    await storage.close();
    await (await openWalDirectory(directory)).close();
    expect(await readdir(directory)).not.toContain('lock');
  });

  it('excludes other processes while its holder runs, and is taken over after the holder was killed', async () => {
    const holder = new Subprocess([process.execPath, '-e', 'setInterval(() => undefined, 1000)']);
    onTestFinished(killSubprocesses);
    await writeFile(
      join(directory, 'lock'),
      JSON.stringify({ pid: holder.pid, host: hostname(), started: '' }),
    );
    const error = await rejectionOf(openWalDirectory(directory));
    expect(error).toMatchObject({ code: 'STORAGE_LOCKED', retryable: true });
    expect(String(error)).toContain(`process ${holder.pid}`);
    await holder.stop();
    await (await openWalDirectory(directory)).close();
  });

  it(...needs('Linux', 'is taken over from a process that has ended and was not reaped'), async () => {
    // The program that replaces the shell does not know the child and never reaps it.
    const parent = new Subprocess(['sh', '-c', 'sleep 60 & echo $!; exec sleep 60']);
    onTestFinished(killSubprocesses);
    const pid = Number((await parent.printed(/\d+\n/))[0]);
    await waitFor('the exec', async () => (await readFile(`/proc/${parent.pid}/comm`, 'utf8')) === 'sleep\n');
    await writeFile(join(directory, 'lock'), JSON.stringify({ pid, host: hostname(), started: '' }));
    expect(await rejectionOf(openWalDirectory(directory))).toBeInstanceOf(StorageLockedError);
    process.kill(pid, 'SIGKILL');
    await waitFor('a zombie', async () => (await readFile(`/proc/${pid}/stat`, 'utf8')).includes(') Z '));
    await (await openWalDirectory(directory)).close();
  });

  it('is not taken over by another instance of the module, as in a worker thread', async () => {
    const storage = await openWalDirectory(directory);
    vi.resetModules();
    const { lockDirectory } = await import('../src/disk/directory-lock.js');
    await expect(lockDirectory(directory)).rejects.toThrow(/another thread of this process/);
    await storage.close();
    await (await lockDirectory(directory)).release();
  });

  it('is taken over from another thread only once that has closed the file, also without flock', async () => {
    vi.stubEnv('PATH', directory);
    onTestFinished(() => void vi.unstubAllEnvs());
    const lock = await lockDirectory(directory);
    await expect(lockDirectory(directory)).rejects.toThrow(/another thread of this process/);
    const content = await readFile(join(directory, 'lock'));
    await lock.release();
    // What a terminated worker leaves behind.
    await writeFile(join(directory, 'lock'), content);
    await (await lockDirectory(directory)).release();
  });

  it('is taken over if the process id of the holder was reused', async () => {
    await writeFile(
      join(directory, 'lock'),
      JSON.stringify({ pid: process.pid, host: hostname(), started: '1' }),
    );
    await (await openWalDirectory(directory)).close();
    if (process.platform !== 'linux') return;
    await writeFile(
      join(directory, 'lock'),
      JSON.stringify({ pid: process.ppid, host: hostname(), started: '1' }),
    );
    await (await openWalDirectory(directory)).close();
  });

  it('outside Linux, is respected while its owner is paused, and taken over once another program has its id', async () => {
    if (process.platform === 'linux') pretendPlatform('darwin');
    const path = join(directory, 'lock');
    // Without renewals, the owner looks paused.
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const lock = await lockDirectory(directory);
    const line = JSON.stringify({ ...JSON.parse(await readFile(path, 'utf8')), pid: process.ppid });
    await writeFile(path, line);
    await expect(lockDirectory(directory, 0)).rejects.toBeInstanceOf(StorageLockedError);
    await lock.release();
    await writeFile(path, line);
    await (await lockDirectory(directory, 0)).release();
  });

  it('is taken over from a container that has ended, whatever its host name and process id', async () => {
    const lock = await lockDirectory(directory);
    const owner = JSON.parse(await readFile(join(directory, 'lock'), 'utf8'));
    await lock.release();
    const container = { ...owner, host: 'elsewhere', namespace: 'other', pid: process.ppid, started: '' };
    await writeFile(join(directory, 'lock'), JSON.stringify(container));
    // With the lock of the kernel, the start does not wait.
    await (await lockDirectory(directory, owner.hasKernelLock ? 1e9 : 100)).release();
  });

  it(...needs('Linux', 'of a container without flock is respected although it is not renewed'), async () => {
    vi.stubEnv('PATH', directory);
    onTestFinished(() => void vi.unstubAllEnvs());
    const lock = await lockDirectory(directory);
    const owner = JSON.parse(await readFile(join(directory, 'lock'), 'utf8'));
    await writeFile(join(directory, 'lock'), JSON.stringify({ ...owner, namespace: 'other' }));
    await expect(lockDirectory(directory, 0)).rejects.toBeInstanceOf(StorageLockedError);
    await lock.release();
    await (await lockDirectory(directory, 0)).release();
  });

  it('of another machine is respected while it is renewed, and taken over afterwards', async () => {
    const path = join(directory, 'lock');
    await writeFile(path, JSON.stringify({ pid: 1, host: hostname(), started: '', kernel: 'other' }));
    let time = 1;
    const renewal = setInterval(() => utimesSync(path, ++time, time), 5);
    await expect(lockDirectory(directory).finally(() => clearInterval(renewal))).rejects.toThrow(
      'open in process 1 on host',
    );
    await (await lockDirectory(directory, 100)).release();
  });

  it.each(['with', 'without'])(
    'is taken by one of several contenders after a crash, %s the program flock',
    async (mode) => {
      if (mode === 'without') vi.stubEnv('PATH', directory);
      onTestFinished(() => void vi.unstubAllEnvs());
      const ended = JSON.stringify({ pid: 2 ** 22 + 1, host: hostname(), started: '' });
      await writeFile(join(directory, 'lock'), `${ended}\n{"pid":`);
      const attempts = await Promise.allSettled([1, 2, 3].map(() => lockDirectory(directory)));
      const locks = attempts.flatMap((attempt) => (attempt.status === 'fulfilled' ? [attempt.value] : []));
      expect(await Promise.all(locks.map((lock) => lock.isHeld()))).toEqual([true]);
      await locks[0]?.release();
      expect(await readdir(directory)).toEqual([]);
    },
  );
});

// Windows refuses to move or replace what is open.
describe.each(['its thread', 'the pool'])(
  ...needs('POSIX', 'an open storage on %s whose files are changed by another program'),
  (place) => {
    beforeEach(() => (place === 'the pool' ? refuseThreads() : undefined));
    const inside = (...names: string[]) => join(directory, 'node', ...names);
    const log = () => inside('wal', '00000001.log');
    const older = (...names: string[]) => join(directory, 'older', ...names);
    const changes: Record<string, () => Promise<unknown>> = {
      'the directory is deleted': () => rm(inside(), { recursive: true }),
      'the directory is moved': () => rename(inside(), join(directory, 'moved')),
      'the directory is replaced by an older copy': () =>
        rm(inside(), { recursive: true }).then(() => rename(older(), inside())),
      'the log is deleted': () => rm(log()),
      'the log is truncated': () => truncate(log(), 100),
      'the log is overwritten with an older copy': async () =>
        writeFile(log(), await readFile(older('wal', '00000001.log'))),
      'the identity is deleted': () => rm(inside('identity')),
      'the lock is deleted': () => rm(inside('lock')),
      'the lock is taken over': async () => {
        const { size } = await stat(inside('lock'));
        await appendFile(inside('lock'), `\n${JSON.stringify({ pid: 1, offset: size })}`);
      },
    };

    async function openWithOlderCopy() {
      vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
      onTestFinished(() => void vi.useRealTimers());
      const storage = await openWalDirectory(inside(), { reserveBytes: 1000, preallocateBytes: 10_000 });
      await storage.save(writeOf([entryOf(1)]));
      await storeSnapshot(storage, 1, Uint8Array.of(1));
      await cp(inside(), older(), { recursive: true });
      await storage.save(writeOf([entryOf(2)]));
      return storage;
    }

    it.each(Object.keys(changes))('fails within a second when %s', async (change) => {
      const storage = await openWithOlderCopy();
      await changes[change]?.();
      vi.advanceTimersByTime(1000);
      await expect(storage.failed).rejects.toMatchObject({ code: 'STORAGE_LOST' });
      await expect(storage.save(writeOf([entryOf(3)]))).rejects.toMatchObject({
        code: 'STORAGE_LOST',
      });
      await storage.close();
      const end = await readLogEnd(nodeFileSystem(inside()), storage.incarnations.own);
      expect(end?.isClosed).not.toBe(true);
    });

    // The small entry leaves preallocated zeros at the end of the log, and the large one leaves none.
    it.each([10, 200_000])("leaves a new owner's log alone when it closes after %i bytes", async (bytes) => {
      const storage = await openWithOlderCopy();
      await storage.save(writeOf([entryOf(3, 1, bytes)]));
      await changes['the lock is taken over']?.();
      await appendFile(log(), 'entries of the new owner');
      const observe = async () => [(await stat(log())).size, await readFile(inside('log-end'), 'hex')];
      const before = await observe();
      const error = await rejectionOf(storage.close());
      expect(await observe()).toEqual(before);
      expect(error).toMatchObject({ code: 'STORAGE_FAILED' });
    });

    it('does not take its own deletions and truncations during a check for a loss', async () => {
      const lock = await lockDirectory(directory);
      onTestFinished(() => lock.release());
      const watched = new WatchedDirectory(directory, lock);
      let isDone = false;
      const checks = (async () => {
        for (; !isDone; await watched.checking) watched.checkAll();
      })();
      try {
        for (let round = 0; round < 100; round++) {
          const file = await watched.open('1.log', 'create');
          for (const byte of [1, 2, 3]) {
            await file.write([new Uint8Array(40).fill(byte)], 0);
            await file.dataSync();
            await file.truncate(0);
          }
          await file.close();
          await watched.remove('1.log');
        }
      } finally {
        isDone = true;
        await checks;
      }
      expect(watched.isLost).toBe(false);
    });

    it('checks when its node asks, and starts no timer once it is closed', async () => {
      const storage: NodeStorage = await openWithOlderCopy();
      await rm(log());
      storage.maintain?.();
      await expect(storage.failed).rejects.toMatchObject({ code: 'STORAGE_LOST' });
      await storage.close();
      storage.maintain?.();
      expect(vi.getTimerCount()).toBe(0);
    });

    it('reads its lock after a pause, even if the length seems unchanged', async () => {
      const storage = await openWithOlderCopy();
      const content = await readFile(inside('lock'), 'utf8');
      await writeFile(inside('lock'), content.replace(/"token":"./, '"token":"x'));
      const now = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 6000);
      onTestFinished(() => now.mockRestore());
      vi.advanceTimersByTime(1000);
      await expect(storage.failed).rejects.toMatchObject({ code: 'STORAGE_LOST' });
      await storage.close();
    });

    it('stores another snapshot after all were deleted', async () => {
      const storage = await openWithOlderCopy();
      await rm(inside('snapshots'), { recursive: true });
      vi.advanceTimersByTime(1000);
      const store = () => storeSnapshot(storage, 1, Uint8Array.of(2));
      await expect(store()).rejects.toMatchObject({ code: 'SNAPSHOT_FAILED' });
      await store();
      expect(await (await storage.openSnapshot())?.read(0, 1)).toEqual(Uint8Array.of(2));
      await storage.close();
    });

    it('acknowledges no write to a deleted log, but survives the deletion of its reserve', async () => {
      const storage = await openWithOlderCopy();
      await rm(inside('reserve'));
      vi.advanceTimersByTime(1000);
      await storage.save(writeOf([entryOf(3)]));
      await rm(log());
      await expect(storage.save(writeOf([entryOf(4)]))).rejects.toMatchObject({
        code: 'STORAGE_LOST',
      });
      await storage.close();
    });

    it.each(['deleted', 'replaced', 'truncated'])(
      'acknowledges no write whose log is %s during the sync',
      async (change) => {
        const fault = { change, log: log(), copy: older('wal', '00000001.log'), isOn: sharedFlag() };
        const restore = await injectDiskFault(({ name, fs }, { change, log, copy, isOn }) => {
          if (name !== 'datasync' || Atomics.exchange(isOn, 0, 0) === 0) return undefined;
          if (change === 'deleted') fs.rmSync(log);
          else if (change === 'replaced') fs.renameSync(copy, log);
          else fs.truncateSync(log, 100);
          return undefined;
        }, fault);
        onTestFinished(restore);
        const storage = await openWithOlderCopy();
        const readEnd = () => readLogEnd(nodeFileSystem(inside()), storage.incarnations.own);
        const before = await readEnd();
        fault.isOn[0] = 1;
        await expect(storage.save(writeOf([entryOf(3)]))).rejects.toMatchObject({ code: 'STORAGE_LOST' });
        await storage.close();
        expect(await readEnd()).toEqual(before);
      },
    );

    it('is not taken for a new one when only its snapshots are left', async () => {
      await (await openWithOlderCopy()).close();
      for (const name of ['wal', 'identity']) await rm(inside(name), { recursive: true });
      await expect(openWalDirectory(inside())).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
    });
  },
);

it('a directory stays locked while a tool uses it', async () => {
  const error = await useWalDirectory(directory, () => rejectionOf(openWalDirectory(directory)));
  expect(error).toBeInstanceOf(StorageLockedError);
});
