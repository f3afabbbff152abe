/** Runs the conformance suite for storages on a simulated drive that loses unsynced data, and on a real directory. */
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Random } from '@synod/core';
import { SimulatedDrive } from '@synod/testing';
import { type StorageDisk, storageCases } from '@synod/testing/conformance';
import { afterAll, describe, it } from 'vitest';
import { nodeFileSystem, openWal, type WalSettings, type WalStorage } from '../src/index.js';

let disks = 0;

function incarnationOf(number: number): string {
  return `${number}`.padStart(32, '0');
}

function simulated(settings: WalSettings): StorageDisk {
  const incarnation = incarnationOf(++disks);
  const drive = new SimulatedDrive({ random: new Random(disks), blockBytes: 64 });
  return {
    open() {
      drive.clearFailure();
      // Simulated drives can tear a write at any byte.
      return openWal({ ...settings, sectorBytes: 1, fileSystem: drive.boot(), incarnation });
    },
    crash: () => void drive.crash(),
    failSyncs: () => drive.failFrom('dataSync', 1, 'EIO'),
    fill: () => drive.failFrom('write', 1, 'ENOSPC'),
    empty: () => drive.clearFailure(),
  };
}

const small = { segmentBytesMax: 4096, batchBytesMax: 1024, segmentsBeforeMove: 2, snapshotChunkBytes: 512 };

describe.each([
  ['with default settings', { reserveBytes: 20_000 }],
  [
    'with small segments, without preallocation and reserve',
    { ...small, preallocateBytes: 0, reserveBytes: 0 },
  ],
  [
    'with small segments, preallocation and reserve',
    { ...small, preallocateBytes: 2000, reserveBytes: 2000 },
  ],
] as const)('storage conformance: the log, %s', (_, settings) => {
  const pause = () => new Promise<void>((resolve) => setImmediate(resolve));
  for (const { name, run } of storageCases({ newDisk: () => simulated(settings), pause })) it(name, run);
});

describe('storage conformance: the log in a real directory', () => {
  const folders: string[] = [];

  /**
   * A killed process leaves the directory as it is. The test copies it, so that pending writes do not affect the copy.
   */
  async function newDisk(): Promise<StorageDisk> {
    const root = await mkdtemp(join(tmpdir(), 'synod-contract-'));
    folders.push(root);
    let start = 0;
    let storage: WalStorage | undefined;
    const incarnation = incarnationOf(++disks);
    const folder = () => join(root, `${start}`);
    await nodeFileSystem(root).makeDirectory('0');
    return {
      async open() {
        storage = await openWal({ fileSystem: nodeFileSystem(folder()), incarnation });
        const ownStart = start;
        const save = storage.save.bind(storage);
        // A killed process acknowledges nothing more, and the copy may lack what is written meanwhile.
        storage.save = (write) =>
          save(write).then(() => {
            if (start !== ownStart) throw new Error('the process has crashed');
          });
        return storage;
      },
      async crash() {
        const crashed = folder();
        start++;
        await cp(crashed, folder(), { recursive: true });
        await storage?.close();
      },
    };
  }

  afterAll(async () => {
    for (const folder of folders) await rm(folder, { recursive: true });
  });

  const pause = () => new Promise<void>((resolve) => setTimeout(resolve, 1));
  for (const { name, run } of storageCases({ newDisk, pause })) it(name, run);
});
