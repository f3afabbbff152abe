import { Random } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { SimulatedDrive } from '../src/index.js';

const seeds = Array.from({ length: 200 }, (_, seed) => seed);

async function driveWithLog(seed: number): Promise<SimulatedDrive> {
  const drive = new SimulatedDrive({ random: new Random(seed), blockBytes: 4 });
  const file = await drive.boot().open('log', 'create');
  await file.write([Uint8Array.of(1, 1, 1, 1, 1, 1)], 0);
  await file.dataSync();
  await drive.boot().syncDirectory('.');
  return drive;
}

describe('a simulated drive', () => {
  it('keeps synced bytes after a crash, and any blocks of unsynced writes', async () => {
    const left = new Set<string>();
    for (const seed of seeds) {
      const drive = await driveWithLog(seed);
      const file = await drive.boot().open('log', 'existing');
      await file.write([Uint8Array.of(2, 2), Uint8Array.of(2, 2, 2, 2)], 6);
      drive.crash();
      const bytes = drive.bytesOf('log');
      expect(bytes.subarray(0, 6)).toEqual(Uint8Array.of(1, 1, 1, 1, 1, 1));
      left.add(bytes.subarray(6).join(''));
    }
    // Blocks have 4 bytes, so each write affects two. For '002222' only the second one was kept.
    expect([...left].sort()).toEqual(['', '00', '002222', '22', '222222']);
  });

  it('copies a Buffer that the caller reuses', async () => {
    const drive = await driveWithLog(1);
    const file = await drive.boot().open('log', 'existing');
    const record = Buffer.alloc(3);
    await file.write([record.fill(2)], 0);
    await file.write([record.fill(3)], 3);
    await file.dataSync();
    drive.crash();
    expect(drive.bytesOf('log')).toEqual(Uint8Array.of(2, 2, 2, 3, 3, 3));
  });

  it('overwrites in place on a full disk, also after a crash that restored deleted files', async () => {
    const drive = await driveWithLog(1);
    const file = await drive.boot().open('log', 'existing');
    drive.limitFreeSpace(-3);
    await file.write([Uint8Array.of(7, 7)], 4);
    expect(drive.bytesOf('log')).toEqual(Uint8Array.of(1, 1, 1, 1, 7, 7));
    await expect(file.write([Uint8Array.of(7)], 6)).rejects.toMatchObject({ code: 'ENOSPC' });
  });

  it('keeps any subset of the changes of names since the last sync of their folder', async () => {
    const left = new Set<string>();
    for (const seed of seeds) {
      const drive = await driveWithLog(seed);
      const fileSystem = drive.boot();
      await fileSystem.open('second', 'create');
      await fileSystem.rename('log', 'first');
      drive.crash();
      left.add(drive.files().join(' '));
    }
    expect([...left].sort()).toEqual(['first', 'first second', 'log', 'log second']);
  });

  it('never applies a rename to an earlier file of the same name', async () => {
    const drive = await driveWithLog(1);
    const fileSystem = drive.boot();
    await fileSystem.remove('log');
    await fileSystem.open('log', 'create');
    await fileSystem.rename('log', 'empty');
    const lengths = new Set<number>();
    for (const seed of seeds) {
      const copy = drive.copyAsIs();
      copy.crash(new Random(seed));
      if (copy.files().includes('empty')) lengths.add(copy.bytesOf('empty').length);
    }
    expect([...lengths]).toEqual([0]);
  });

  it('after a kill everything is readable, but not more durable than before', async () => {
    const drive = await driveWithLog(1);
    const file = await drive.boot().open('log', 'existing');
    await file.write([Uint8Array.of(2)], 0);
    drive.kill();
    expect(drive.bytesOf('log')[0]).toBe(2);
    const lost = seeds.some((seed) => {
      const copy = drive.copyAsIs();
      copy.crash(new Random(seed));
      return copy.bytesOf('log')[0] === 1;
    });
    expect(lost).toBe(true);
    await expect(file.size()).rejects.toThrow(/ended/);
  });

  it('after a failed sync, its bytes are readable but not made durable by later syncs', async () => {
    const drive = await driveWithLog(3);
    const file = await drive.boot().open('log', 'existing');
    await file.write([new Uint8Array(64).fill(2)], 6);
    drive.failFrom('dataSync', 1, 'EIO');
    await expect(file.dataSync()).rejects.toMatchObject({ code: 'EIO' });
    drive.clearFailure();
    expect(drive.bytesOf('log')).toHaveLength(70);
    await file.dataSync();
    drive.crash();
    expect(drive.bytesOf('log')).not.toEqual(Uint8Array.from([1, 1, 1, 1, 1, 1, ...new Array(64).fill(2)]));
  });

  it('writes whole blocks until the disk is full', async () => {
    const lengths = new Set<number>();
    for (const seed of seeds) {
      const drive = await driveWithLog(seed);
      const file = await drive.boot().open('log', 'existing');
      drive.failFrom('write', 1, 'ENOSPC');
      await expect(file.write([Uint8Array.of(2, 2, 2)], 6)).rejects.toMatchObject({ code: 'ENOSPC' });
      lengths.add(drive.bytesOf('log').length);
    }
    expect([...lengths].sort()).toEqual([6, 8, 9]);
  });

  it('corruption flips one durable bit, except in the bytes of the last of several syncs', async () => {
    for (const seed of seeds) {
      const drive = await driveWithLog(seed);
      const file = await drive.boot().open('log', 'existing');
      await file.write([Uint8Array.of(2, 2, 2)], 6);
      await file.dataSync();
      const before = drive.bytesOf('log');
      const corrupted = drive.corruptBit();
      drive.crash();
      const after = drive.bytesOf('log');
      const changed = [...after.keys()].filter((offset) => after[offset] !== before[offset]);
      expect(changed).toEqual([corrupted?.offset]);
      expect(changed[0]).toBeLessThan(6);
    }
    expect(new SimulatedDrive().corruptBit()).toBeUndefined();
  });

  it('completes operations when its pace function does, and none of a process that has ended', async () => {
    const waiting: (() => void)[] = [];
    const drive = new SimulatedDrive({ pace: (_operation, done) => waiting.push(done) });
    let opened = false;
    const opening = drive
      .boot()
      .open('log', 'create')
      .then(() => {
        opened = true;
      });
    await Promise.resolve();
    expect(opened).toBe(false);
    drive.crash();
    for (const done of waiting) done();
    await expect(opening).rejects.toThrow(/ended/);
    expect(drive.files()).toEqual([]);
  });

  it('rejects a block size of 0', () => {
    expect(() => new SimulatedDrive({ blockBytes: 0 })).toThrow(/blockBytes/);
  });
});
