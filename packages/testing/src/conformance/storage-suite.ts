/** Conformance suite for durable storages, as cases for any test runner. It uses a storage only through its contract. */
import { storageDiskCases } from './storage-disk-cases.js';
import { storageRegisterCases } from './storage-register-cases.js';
import { storageSnapshotCases } from './storage-snapshot-cases.js';
import type { StorageCase, StorageUnderTest } from './storage-trial.js';
import { storageWriteCases } from './storage-write-cases.js';

/**
 * Returns the test cases of the `NodeStorage` contract for one storage. Each case uses its own disks and is independent
 * of the others.
 *
 * @param storage - The storage under test.
 * @returns The cases, most fundamental first.
 *
 * @example In vitest, for a storage in a directory.
 * ```ts
 * describe('the contract of storages', () => {
 *   const newDisk = async () => {
 *     const folder = await mkdtemp(join(tmpdir(), 'my-storage-'));
 *     return { open: () => openMyStorage(folder), crash: () => undefined };
 *   };
 *   for (const { name, run } of storageCases({ newDisk })) it(name, run);
 * });
 * ```
 */
export function storageCases(storage: StorageUnderTest): readonly StorageCase[] {
  return [
    ...storageWriteCases(storage),
    ...storageSnapshotCases(storage),
    ...storageRegisterCases(storage),
    ...storageDiskCases(storage),
  ];
}
