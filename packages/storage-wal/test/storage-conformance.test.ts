/** Runs the conformance suite for storages on a simulated drive that loses unsynced data. */
import { Random } from '@synod/core';
import { SimulatedDrive } from '@synod/testing';
import { type StorageDisk, storageCases } from '@synod/testing/conformance';
import { describe, it } from 'vitest';
import { openWal, type WalSettings } from '../src/index.js';

let disks = 0;

function simulated(settings: WalSettings): StorageDisk {
  const incarnation = `${++disks}`.padStart(32, '0');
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
