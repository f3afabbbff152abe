import { Random } from '@synod/core';
import { SimulatedDrive } from '@synod/testing';
import { describe, expect, it } from 'vitest';
import {
  type InspectedSection,
  inspectWal,
  openWal,
  openWalForRecovery,
  readSalvageableWal,
  readWal,
  type WalInspection,
} from '../src/index.js';
import { segmentHeaderBytes } from '../src/log/segment.js';
import {
  entryOf,
  forgetLogEnd,
  incarnation,
  newDrive,
  openOn,
  rejectionOf,
  storeSnapshot,
  writeOf,
} from './test-storage.js';

const segment = 'wal/00000001.log';
const hardState = Uint8Array.of(7, 7);

/** Returns a drive with five entries, a snapshot, a hard state and a known peer, after a clean close or a crash. */
async function filledDrive(close: boolean): Promise<SimulatedDrive> {
  const drive = newDrive();
  const storage = await openOn(drive);
  await storage.incarnations.record('n2', 'cd'.repeat(16));
  for (let index = 1; index <= 5; index++)
    await storage.save(writeOf([entryOf(index)], index === 2 ? { hardState } : {}));
  await storeSnapshot(storage, 3, Uint8Array.of(1, 2, 3));
  if (close) await storage.close();
  else drive.crash(new Random(1));
  return drive;
}

function flipped(bytes: Uint8Array, position: number, mask = 0x01): Uint8Array {
  const copy = bytes.slice();
  copy[position] = (copy[position] ?? 0) ^ mask;
  return copy;
}

function contentsOf(drive: SimulatedDrive): readonly (readonly [string, string])[] {
  return drive.files().map((file) => [file, Buffer.from(drive.bytesOf(file)).toString('hex')]);
}

async function inspectOn(drive: SimulatedDrive): Promise<WalInspection> {
  return await inspectWal(drive.boot());
}

/** Start offsets of all batches of the first segment, and the end of the last one. */
async function batchOffsets(drive: SimulatedDrive): Promise<readonly number[]> {
  const sections: InspectedSection[] = [];
  await inspectWal(drive.boot(), (section) => sections.push(section));
  return [...sections.map(({ offset }) => offset), drive.bytesOf(segment).length];
}

/** Opens the storage like a node, and reads the whole snapshot. */
async function openAndReadAll(drive: SimulatedDrive): Promise<void> {
  const storage = await openWal({ fileSystem: drive.boot(), incarnation });
  const reader = await storage.openSnapshot();
  await reader?.read(0, reader.bytesTotal);
  await storage.close();
}

describe('inspectWal', () => {
  it('returns all batches with their records, the log, snapshots and identity of an intact storage', async () => {
    const drive = await filledDrive(true);
    const sections: InspectedSection[] = [];
    const inspection = await inspectWal(drive.boot(), (section) => sections.push(section));
    expect(inspection).toMatchObject({ verdict: 'whole', findings: [], closedMark: true });
    expect(inspection.identity).toMatchObject({ own: incarnation, admitted: false });
    expect(inspection.identity?.peers.get('n2')).toBe('cd'.repeat(16));
    expect(inspection.log).toEqual({
      discarded: { index: 0, term: 0 },
      entries: { first: { index: 1, term: 1 }, last: { index: 5, term: 1 }, count: 5 },
      hardState,
    });
    expect(inspection.snapshots).toMatchObject([
      {
        file: 'snapshots/0/3-1.snapshot',
        position: { index: 3, term: 1 },
        checksumGood: true,
        newest: true,
      },
    ]);
    expect(inspection.segments).toMatchObject([
      {
        file: segment,
        headerGood: true,
        batches: 5,
        batchNumbers: { first: 1, last: 5 },
        entries: 5,
        brokenBytes: 0,
      },
    ]);
    // Header and batches cover the whole file.
    let end = segmentHeaderBytes;
    for (const section of sections) {
      expect(section).toMatchObject({ type: 'batch', offset: end });
      end += section.bytes;
      if (section.type !== 'batch') continue;
      for (const { offset, bytes, record } of section.records) {
        expect(offset + bytes).toBe(end);
        expect(record).toMatchObject({ type: 'write' });
      }
    }
    expect(end).toBe(drive.bytesOf(segment).length);
  });

  it('does not report preallocated zeros as damage', async () => {
    const drive = newDrive();
    const storage = await openOn(drive, { preallocateBytes: 4_096 });
    await storage.save(writeOf([entryOf(1)]));
    drive.crash(new Random(1));
    expect(drive.bytesOf(segment).length).toBeGreaterThan(4_096);
    const sections: string[] = [];
    const { verdict, findings, segments } = await inspectWal(drive.boot(), ({ type }) => sections.push(type));
    expect([verdict, findings, sections]).toEqual(['whole', [], ['batch']]);
    expect(segments).toMatchObject([{ batches: 1, brokenBytes: 0 }]);
  });

  it('changes nothing on the disk', async () => {
    for (const close of [true, false]) {
      const drive = await filledDrive(close);
      drive.damage(segment, drive.bytesOf(segment).subarray(0, -3));
      const before = contentsOf(drive);
      await inspectOn(drive);
      await readSalvageableWal(drive.boot());
      expect(contentsOf(drive)).toEqual(before);
    }
  });

  it.each([true, false])(
    'reports corruption for exactly those flipped bits that opening and reading the storage detect (closed: %s)',
    async (close) => {
      const drive = await filledDrive(close);
      const verdicts = new Map<string, number>();
      for (const file of drive.files()) {
        const whole = drive.bytesOf(file);
        for (let position = 0; position < whole.length; position++) {
          const damaged = drive.copy();
          damaged.damage(file, flipped(whole, position, 1 << (position % 8)));
          const { verdict, findings } = await inspectOn(damaged.copy());
          const refusal = await rejectionOf(openAndReadAll(damaged));
          expect(verdict === 'corrupt', `${file} at ${position}: ${verdict}, ${refusal}`).toBe(
            refusal !== undefined,
          );
          if (refusal !== undefined)
            expect(findings.some((finding) => finding.file === file && finding.kind === 'corruption')).toBe(
              true,
            );
          verdicts.set(verdict, (verdicts.get(verdict) ?? 0) + 1);
        }
      }
      expect([...verdicts.keys()]).toEqual(['corrupt', 'whole']);
      expect(verdicts.get('whole')).toBe(drive.bytesOf('log-end').length);
    },
  );

  it('agrees with opening the storage for every truncation of every file', async () => {
    for (const close of [true, false]) {
      const drive = await filledDrive(close);
      for (const file of drive.files()) {
        const whole = drive.bytesOf(file);
        for (let length = 0; length < whole.length; length++) {
          const damaged = drive.copy();
          damaged.damage(file, whole.subarray(0, length));
          const { verdict } = await inspectOn(damaged.copy());
          const refusal = await rejectionOf(openAndReadAll(damaged));
          expect(verdict === 'corrupt', `${file} of ${length} bytes`).toBe(refusal !== undefined);
        }
      }
    }
  });

  it('continues after damage: it reports two damaged batches and the valid data between them', async () => {
    const drive = await filledDrive(true);
    const [, second = 0, , fourth = 0] = await batchOffsets(drive);
    drive.damage(segment, flipped(flipped(drive.bytesOf(segment), second + 20), fourth + 20));
    const numbers: number[] = [];
    const { findings, log } = await inspectWal(drive.boot(), (section) => {
      if (section.type === 'batch') numbers.push(section.number);
    });
    expect(numbers).toEqual([1, 3, 5]);
    expect(findings.map(({ kind, file, offset }) => ({ kind, file, offset }))).toEqual([
      { kind: 'corruption', file: segment, offset: second },
      { kind: 'corruption', file: segment, offset: fourth },
    ]);
    expect(findings[0]?.advice).toContain('a node that has a new id and an empty directory');
    // The log is reported in its state before the damage.
    expect(log.entries?.last.index).toBe(1);
  });

  it('reports corruption if only a snapshot is left, as opening the storage does', async () => {
    const drive = await filledDrive(true);
    const fileSystem = drive.boot();
    for (const file of ['identity', segment]) await fileSystem.remove(file);
    expect(await inspectWal(fileSystem)).toMatchObject({
      verdict: 'corrupt',
      findings: [{ file: 'identity' }],
    });
    await expect(openWal({ fileSystem, incarnation })).rejects.toMatchObject({ code: 'STORAGE_CORRUPT' });
  });

  it('rejects a directory that contains no storage, and creates nothing in it', async () => {
    const drive = newDrive();
    expect(await rejectionOf(inspectOn(drive))).toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(drive.files()).toEqual([]);
  });

  it('reports no corruption after any crash', async () => {
    const verdicts = new Set<string>();
    for (let seed = 1; seed <= 40; seed++) {
      // The inspection assumes the sectors of a real disk.
      const drive = new SimulatedDrive({ blockBytes: 512 });
      const storage = await openOn(drive);
      for (let index = 1; index <= 3; index++) await storage.save(writeOf([entryOf(index)]));
      void storage.save(writeOf([entryOf(4, 1, 2000)])).catch(() => undefined);
      await Promise.resolve();
      drive.crash(new Random(seed));
      const { verdict, log } = await inspectOn(drive);
      verdicts.add(verdict);
      expect(log.entries?.last.index).toBeGreaterThanOrEqual(3);
    }
    expect(verdicts).toEqual(new Set(['whole', 'torn']));
  });
});

describe('readWal', () => {
  it('returns the same as opening the storage, but does not truncate a torn tail', async () => {
    const drive = await filledDrive(false);
    forgetLogEnd(drive);
    drive.damage(segment, drive.bytesOf(segment).subarray(0, -3));
    const before = contentsOf(drive);
    const { state, identity, openSnapshot } = await readWal(drive.boot());
    const reader = await openSnapshot();
    expect(await reader?.read(0, 10)).toEqual(Uint8Array.of(1, 2, 3));
    await reader?.close();
    expect(contentsOf(drive)).toEqual(before);
    expect(identity.own).toBe(incarnation);
    expect(state).toEqual((await openOn(drive)).recover());
  });
});

describe('a recovery of a damaged storage', () => {
  /** Returns the indexes that a recovery keeps, and checks that reading has predicted its result. */
  async function recoveredIndexes(drive: SimulatedDrive): Promise<readonly number[]> {
    const { state } = await readSalvageableWal(drive.boot());
    const storage = await openWalForRecovery(drive.boot());
    expect(storage.recover()).toEqual(state);
    await storage.close();
    expect(await rejectionOf(openOn(drive))).toMatchObject({ code: 'RECOVERY_INTERRUPTED' });
    return state.entries.map(({ index }) => index);
  }

  it('keeps exactly the batches before any flipped bit', async () => {
    const drive = await filledDrive(true);
    const [, ...ends] = await batchOffsets(drive);
    const whole = drive.bytesOf(segment);
    for (let position = 0; position < whole.length; position += 3) {
      const damaged = drive.copy();
      damaged.damage(segment, flipped(whole, position));
      const intact = ends.filter((end) => end <= position).map((_, at) => at + 1);
      expect(await recoveredIndexes(damaged), `at ${position}`).toEqual(intact);
      expect((await readWal(damaged.boot())).damage).toContain(segment);
    }
  });

  it('keeps the log before a missing segment', async () => {
    const drive = newDrive();
    const storage = await openOn(drive, { segmentBytesMax: 4096 });
    for (let index = 1; index <= 40; index++) await storage.save(writeOf([entryOf(index, 1, 500)]));
    await storage.close();
    const files = drive.files().filter((file) => file.endsWith('.log'));
    expect(files.length).toBeGreaterThan(3);
    for (const lost of files.slice(1)) {
      const damaged = drive.copy();
      damaged.lose(lost);
      const { verdict, findings } = await inspectOn(damaged);
      expect(verdict).toBe('corrupt');
      expect(findings.some(({ file }) => file === lost || lost === files.at(-1))).toBe(true);
      const indexes = await recoveredIndexes(damaged);
      expect(indexes).toEqual(indexes.map((_, position) => position + 1));
      expect(indexes.length).toBeGreaterThan(0);
      expect(indexes.length).toBeLessThan(40);
    }
  });

  it('can be interrupted at any operation and run again, and no node starts in between', async () => {
    let finished = false;
    for (let crashAt = 1; !finished; crashAt++) {
      const drive = await filledDrive(true);
      const [, , third = 0] = await batchOffsets(drive);
      drive.damage(segment, flipped(drive.bytesOf(segment), third + 20));
      drive.crashAfter(crashAt);
      finished = (await rejectionOf(openWalForRecovery(drive.boot()))) === undefined;
      drive.crash(new Random(crashAt));
      expect(await rejectionOf(openOn(drive.copy())), `crash at ${crashAt}`).toBeDefined();
      expect(await recoveredIndexes(drive)).toEqual([1, 2]);
    }
  });
});
