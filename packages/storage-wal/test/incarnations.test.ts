import { Random } from '@synod/core';
import { describe, expect, it } from 'vitest';
import { openWal } from '../src/index.js';
import { prepareSegment, publishSegment } from '../src/log/segment-chain.js';
import { incarnation, newDrive, openOn, rejectionOf } from './test-storage.js';

const other = 'ab'.repeat(16);

describe('the incarnation register', () => {
  it('keeps the incarnation with which the storage was created, whatever is passed later', async () => {
    const disk = newDrive();
    const storage = await openOn(disk);
    expect(storage.incarnations.own).toBe(incarnation);
    await storage.close();
    const again = await openWal({ fileSystem: disk.boot(), incarnation: other });
    expect(again.incarnations.own).toBe(incarnation);
    await again.close();
  });

  it('preserves peers and the admission through a crash once the promise resolves', async () => {
    const disk = newDrive();
    const storage = await openOn(disk);
    expect(storage.incarnations.admitted).toBe(false);
    await Promise.all([
      storage.incarnations.record('n3', other),
      storage.incarnations.record('n2', incarnation),
      storage.incarnations.admit({ id: 'n1', founders: ['n1'] }),
    ]);
    disk.crash(new Random(1));
    const { incarnations } = await openOn(disk);
    expect(incarnations.known('n2')).toBe(incarnation);
    expect(incarnations.known('n3')).toBe(other);
    expect(incarnations.known('n4')).toBeUndefined();
    expect(incarnations.admitted).toBe(true);
  });

  it('never changes the incarnation of a peer', async () => {
    const storage = await openOn(newDrive());
    await storage.incarnations.record('n2', other);
    await storage.incarnations.record('n2', other);
    expect(await rejectionOf(storage.incarnations.record('n2', incarnation))).toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
    expect(await rejectionOf(storage.incarnations.record('a b', other))).toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
    expect(await rejectionOf(storage.incarnations.record('n3', 'XY'))).toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
    expect(storage.incarnations.known('n2')).toBe(other);
    await storage.close();
  });

  it('is created with one incarnation, no matter how often a crash interrupts the creation', async () => {
    for (let operations = 0; operations < 40; operations++) {
      const disk = newDrive();
      disk.crashAfter(operations);
      await rejectionOf(openOn(disk));
      disk.crash(new Random(operations));
      const storage = await openWal({ fileSystem: disk.boot(), incarnation: other });
      expect([incarnation, other]).toContain(storage.incarnations.own);
      await storage.close();
      expect((await openOn(disk)).incarnations.own).toBe(storage.incarnations.own);
    }
  });

  it.each([[[1, 2]], [[2]]])('is not created again for a log with the segments %j', async (sequences) => {
    const disk = newDrive();
    const fileSystem = disk.boot();
    await fileSystem.makeDirectory('wal');
    for (const sequence of sequences) {
      await prepareSegment(fileSystem, { incarnation, sequence, firstBatch: 1 });
      await publishSegment(fileSystem, sequence);
    }
    await expect(openOn(disk)).rejects.toThrow('an identity file');
  });

  it('rejects malformed incarnations', async () => {
    const disk = newDrive();
    expect(await rejectionOf(openWal({ fileSystem: disk.boot(), incarnation: 'short' }))).toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
    expect(await rejectionOf(openOn(disk, { segmentBytesMax: 10 }))).toMatchObject({
      code: 'INVALID_ARGUMENT',
    });
    expect(disk.files()).toEqual([]);
  });
});
