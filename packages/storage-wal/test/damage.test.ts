import { ByteWriter, isSynodError, Random } from '@synod/core';
import type { SimulatedDrive } from '@synod/testing';
import { describe, expect, it } from 'vitest';
import { openWal, StorageCorruptError, type WalEvent } from '../src/index.js';
import { beginBatch, sealBatch } from '../src/log/batch.js';
import { encodeSegmentHeader, segmentHeaderBytes, segmentSalt } from '../src/log/segment.js';
import {
  entryOf,
  forgetLogEnd,
  incarnation,
  indexesOf,
  newDrive,
  openOn,
  rejectionOf,
  storeSnapshot,
  writeOf,
} from './test-storage.js';

const segment = 'wal/00000001.log';

/** Returns a disk with batches of one entry each, and the end of each batch in the segment. */
async function diskWithBatches(
  batches: number,
  close = false,
): Promise<{ disk: SimulatedDrive; ends: number[] }> {
  const disk = newDrive();
  const storage = await openOn(disk);
  const ends: number[] = [disk.bytesOf(segment).length];
  for (let index = 1; index <= batches; index++) {
    await storage.save(writeOf([entryOf(index)]));
    ends.push(disk.bytesOf(segment).length);
  }
  if (close) await storage.close();
  else disk.crash(new Random(1));
  return { disk, ends };
}

function flipped(bytes: Uint8Array, position: number, mask = 0x01): Uint8Array {
  const copy = bytes.slice();
  copy[position] = (copy[position] ?? 0) ^ mask;
  return copy;
}

describe('a torn tail', () => {
  it('is truncated at the restart, whatever its length, and the batches before it remain', async () => {
    const { disk, ends } = await diskWithBatches(3);
    const whole = disk.bytesOf(segment).slice();
    const last = ends[2] ?? 0;
    for (let length = last; length < whole.length; length++) {
      disk.damage(segment, whole.subarray(0, length));
      forgetLogEnd(disk);
      const events: WalEvent[] = [];
      const storage = await openOn(disk, { onEvent: (event) => events.push(event) });
      const torn = { file: segment, offset: last, bytes: length - last };
      expect(events).toEqual(length === last ? [] : [{ type: 'tornTailCut', ...torn }]);
      expect(storage.recovery.tornTail).toEqual(length === last ? undefined : torn);
      expect(indexesOf(storage)).toEqual([1, 2]);
      expect(disk.bytesOf(segment).length).toBe(last);
      disk.crash(new Random(1));
    }
  });

  it('is truncated if its pages were written to the disk out of order', async () => {
    const { disk, ends } = await diskWithBatches(2);
    const torn = disk.bytesOf(segment).slice();
    torn.fill(0, ends[1], (ends[1] ?? 0) + 20);
    disk.damage(segment, torn);
    forgetLogEnd(disk);
    const storage = await openOn(disk);
    expect(indexesOf(storage)).toEqual([1]);
    await storage.save(writeOf([entryOf(2, 9)]));
    await storage.close();
    expect((await openOn(disk)).recover().entries.map((entry) => entry.term)).toEqual([1, 9]);
  });

  it('is truncated even if the stored value contains valid frames, of other logs or made with the same salt', async () => {
    const foreign = newDrive();
    const otherStorage = await openWal({ fileSystem: foreign.boot(), incarnation: 'ee'.repeat(16) });
    for (let index = 1; index <= 3; index++) await otherStorage.save(writeOf([entryOf(index)]));
    const ofOthers = foreign.bytesOf(segment).slice();
    const batch = new ByteWriter();
    beginBatch(batch);
    sealBatch(batch, 3, segmentSalt(incarnation, 1));
    const forged = batch.copy();

    for (const [value, tear] of [
      [ofOthers, 'header'],
      [ofOthers, 'payload'],
      [ofOthers, 'length'],
      [forged, 'payload'],
      [forged, 'length'],
    ] as const) {
      const disk = newDrive();
      const storage = await openOn(disk);
      await storage.save(writeOf([entryOf(1)]));
      const end = disk.bytesOf(segment).length;
      await storage.save(writeOf([{ index: 2, term: 1, kind: 'command', data: value }, entryOf(3)]));
      const bytes = disk.bytesOf(segment).slice();
      if (tear === 'header') bytes.fill(0, end, end + 16);
      if (tear === 'payload') bytes.fill(0, bytes.length - 5);
      disk.damage(segment, tear === 'length' ? bytes.subarray(0, -5) : bytes);
      forgetLogEnd(disk);
      const again = await openOn(disk);
      expect(again.recovery.tornTail?.offset, tear).toBe(end);
      expect(indexesOf(again)).toEqual([1]);
    }
  });
});

describe('damage to acknowledged data', () => {
  it('is detected for every flipped bit before the last batch, with file and offset of the batch', async () => {
    const { disk, ends } = await diskWithBatches(3);
    const whole = disk.bytesOf(segment).slice();
    for (let position = 0; position < (ends[2] ?? 0); position++) {
      disk.damage(segment, flipped(whole, position, 1 << (position % 8)));
      const error = await rejectionOf(openOn(disk));
      expect(error).toBeInstanceOf(StorageCorruptError);
      const start = ends.findLast((end) => end <= position) ?? 0;
      expect(error).toMatchObject({ code: 'STORAGE_CORRUPT', file: segment, offset: start });
    }
    disk.damage(segment, whole);
    expect(indexesOf(await openOn(disk))).toEqual([1, 2, 3]);
  });

  it('is described with what was expected and found, and what to do', async () => {
    const { disk, ends } = await diskWithBatches(3);
    disk.damage(segment, flipped(disk.bytesOf(segment), (ends[1] ?? 0) + 20));
    const error = await rejectionOf(openOn(disk));
    expect(String(error)).toMatch(
      /wal\/00000001\.log is damaged at offset \d+: expected batch 2, which was acknowledged, found a frame with an invalid payload, followed by a valid frame at \d+\. This node may have lost votes/,
    );
    expect(String(error)).toContain('replace this member with a node that has a new id');
  });

  it('is detected if a length field exceeds the end of the file', async () => {
    const { disk, ends } = await diskWithBatches(3);
    const bytes = disk.bytesOf(segment).slice();
    bytes[(ends[0] ?? 0) + 6] = 0xff;
    disk.damage(segment, bytes);
    expect(await rejectionOf(openOn(disk))).toMatchObject({ code: 'STORAGE_CORRUPT', offset: ends[0] });
  });

  it('is reported without any change on disk', async () => {
    const { disk, ends } = await diskWithBatches(3);
    disk.damage(segment, flipped(disk.bytesOf(segment), (ends[0] ?? 0) + 30));
    const before = disk.files().map((file) => [file, Buffer.from(disk.bytesOf(file)).toString('hex')]);
    await rejectionOf(openOn(disk));
    await rejectionOf(openOn(disk));
    expect(disk.files().map((file) => [file, Buffer.from(disk.bytesOf(file)).toString('hex')])).toEqual(
      before,
    );
  });

  it('is detected if a complete batch is missing or duplicated', async () => {
    const { disk, ends } = await diskWithBatches(3);
    const whole = disk.bytesOf(segment).slice();
    const [start = 0, first = 0, second = 0] = ends;
    disk.damage(segment, Buffer.concat([whole.subarray(0, first), whole.subarray(second)]));
    expect(await rejectionOf(openOn(disk))).toMatchObject({
      offset: first,
      expected: 'batch 2',
      found: 'batch 3',
    });
    disk.damage(segment, Buffer.concat([whole.subarray(0, first), whole.subarray(start)]));
    expect(await rejectionOf(openOn(disk))).toMatchObject({
      offset: first,
      expected: 'batch 2',
      found: 'batch 1',
    });
  });
});

describe('the boundary of two segments', () => {
  /** The first segment has batch 1 and its end record, and the second one has batch 3. */
  async function diskWithSegments(): Promise<SimulatedDrive> {
    const disk = newDrive();
    const storage = await openOn(disk, { segmentBytesMax: 4096 });
    for (const index of [1, 2]) await storage.save(writeOf([entryOf(index, 1, 3000)]));
    await storage.close();
    return disk;
  }

  it('is damaged if the second header skips a batch', async () => {
    const disk = await diskWithSegments();
    const file = 'wal/00000002.log';
    disk.damage(file, encodeSegmentHeader({ incarnation, sequence: 2, firstBatch: 4 }));
    forgetLogEnd(disk);
    expect(await rejectionOf(openOn(disk))).toMatchObject({ code: 'STORAGE_CORRUPT', file });
  });

  it('is damaged if zeros or a batch follow the end record', async () => {
    const batch = new ByteWriter();
    beginBatch(batch);
    sealBatch(batch, 3, segmentSalt(incarnation, 1));
    for (const bytes of [new Uint8Array(50), batch.view()]) {
      const disk = await diskWithSegments();
      disk.damage(segment, Buffer.concat([disk.bytesOf(segment), bytes]));
      expect(await rejectionOf(openOn(disk))).toMatchObject({ file: segment, found: 'more bytes' });
    }
  });
});

describe('after a clean close', () => {
  it('any flipped bit in any file with data is detected, including the last batch', async () => {
    const disk = newDrive();
    const storage = await openOn(disk);
    await storage.incarnations.record('n2', 'cd'.repeat(16));
    for (let index = 1; index <= 3; index++) await storage.save(writeOf([entryOf(index)]));
    await storeSnapshot(storage, 2, Uint8Array.of(1, 2, 3));
    await storage.close();
    expect(disk.files()).toEqual(['identity', 'log-end', 'snapshots/0/2-1.snapshot', segment]);
    for (const file of disk.files()) {
      const whole = disk.bytesOf(file);
      for (let position = 0; position < whole.length; position++) {
        const damaged = disk.copy();
        damaged.damage(file, flipped(whole, position, 1 << (position % 8)));
        const error = await rejectionOf(openAndReadAll(damaged));
        if (file === 'log-end') expect(error).toBeUndefined();
        else expect(error, `${file} at ${position}`).toMatchObject({ code: 'STORAGE_CORRUPT', file });
      }
    }
    await openAndReadAll(disk);
  });

  it('a file with a changed length is rejected, unless bytes follow the complete log', async () => {
    const { disk } = await diskWithBatches(3, true);
    for (const file of ['identity', segment]) {
      const whole = disk.bytesOf(file).slice();
      for (let length = 0; length < whole.length; length++) {
        disk.damage(file, whole.subarray(0, length));
        expect(await rejectionOf(openOn(disk)), `${file} of ${length} bytes`).toMatchObject({
          code: 'STORAGE_CORRUPT',
        });
      }
      disk.damage(file, whole);
    }
    disk.damage(segment, Buffer.concat([disk.bytesOf(segment), Buffer.alloc(5, 1)]));
    expect(indexesOf(await openOn(disk))).toEqual([1, 2, 3]);
    disk.damage('identity', Buffer.concat([disk.bytesOf('identity'), Buffer.alloc(5)]));
    expect(await rejectionOf(openOn(disk))).toMatchObject({ code: 'STORAGE_CORRUPT' });
  });

  it('a missing file is detected, except log-end', async () => {
    for (const lost of ['identity', segment, 'log-end']) {
      const { disk } = await diskWithBatches(3, true);
      disk.lose(lost);
      const error = await rejectionOf(openOn(disk));
      if (lost === 'log-end') expect(error).toBeUndefined();
      else expect(error).toMatchObject({ code: 'STORAGE_CORRUPT' });
    }
  });

  it('a missing log is detected even without log-end', async () => {
    const { disk } = await diskWithBatches(1, true);
    disk.lose(segment);
    forgetLogEnd(disk);
    expect(await rejectionOf(openOn(disk))).toMatchObject({ code: 'STORAGE_CORRUPT' });
  });

  it('the storage counts as open before anything is appended', async () => {
    const { disk } = await diskWithBatches(1, true);
    const storage = await openOn(disk);
    disk.crash(new Random(3));
    expect(storage.recovery.closedCleanly).toBe(true);
    expect((await openOn(disk)).recovery.closedCleanly).toBe(false);
  });
});

describe('files of another storage or release', () => {
  it('a segment of another storage is rejected', async () => {
    const { disk } = await diskWithBatches(1);
    const bytes = disk.bytesOf(segment).slice();
    bytes.set(encodeSegmentHeader({ incarnation: 'ee'.repeat(16), sequence: 1, firstBatch: 1 }));
    disk.damage(segment, bytes);
    expect(await rejectionOf(openOn(disk))).toMatchObject({
      file: segment,
      expected: `segment 1 of storage ${incarnation.slice(0, 16)} from batch 1`,
      found: `segment 1 of storage ${'ee'.repeat(8)} from batch 1`,
    });
  });

  it('a later format version is rejected by number', async () => {
    const { sealFrame } = await import('@synod/integrity');
    for (const [file, kind, known] of [
      [segment, 'synod-wal', 1],
      ['identity', 'synod-identity', 3],
      ['log-end', 'synod-log-end', 1],
    ] as const) {
      const { disk } = await diskWithBatches(1, true);
      const later = sealFrame(Buffer.concat([Buffer.from(kind), Buffer.of(known + 1), Buffer.alloc(28)]));
      disk.damage(file, Buffer.concat([later, disk.bytesOf(file).subarray(segmentHeaderBytes)]));
      const error = await rejectionOf(openOn(disk));
      expect(error).toMatchObject({ code: 'STORAGE_VERSION', file, version: known + 1 });
      expect(isSynodError(error) && error.message).toContain(
        `version ${known + 1}, but this release reads version ${known}`,
      );
    }
  });
});

async function openAndReadAll(disk: SimulatedDrive): Promise<void> {
  const storage = await openOn(disk);
  const reader = await storage.openSnapshot();
  await reader?.read(0, reader.bytesTotal);
  await storage.close();
}
