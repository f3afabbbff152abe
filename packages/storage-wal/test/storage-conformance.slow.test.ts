/** Runs the conformance suite for storages on a real directory. */
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type StorageDisk, storageCases } from '@synod/testing/conformance';
import { afterAll, describe, it } from 'vitest';
import { nodeFileSystem, openWal, type WalStorage } from '../src/index.js';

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
    const incarnation = `${folders.length}`.padStart(32, '0');
    const folder = () => join(root, `${start}`);
    await nodeFileSystem(root).makeDirectory('0');
    return {
      async open() {
        storage = await openWal({ fileSystem: nodeFileSystem(folder()), incarnation });
        return storage;
      },
      async crash() {
        await cp(folder(), join(root, `${start + 1}`), { recursive: true });
        start++;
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
