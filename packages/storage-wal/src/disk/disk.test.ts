import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { expect, it, vi } from 'vitest';
import { threadPool } from './disk.js';

async function spyOnSync() {
  const file = await open(new URL(import.meta.url));
  await file.close();
  const prototype: FileHandle = Object.getPrototypeOf(file);
  return vi.spyOn(prototype, 'sync');
}

it("names the setting that helps if Yarn's Plug'n'Play cannot sync, and closes the directory", async () => {
  const sync = (await spyOnSync()).mockImplementationOnce(() => {
    throw new Error('Method not implemented.');
  });
  await expect(threadPool.syncDirectory(tmpdir())).rejects.toThrow('yarn config set nodeLinker node-modules');
  expect(sync.mock.contexts[0]).toHaveProperty('fd', -1);
});

it('passes on an error of the disk unchanged', async () => {
  const error = Object.assign(new Error('ENOSYS: function not implemented, fsync'), { code: 'ENOSYS' });
  (await spyOnSync()).mockRejectedValueOnce(error);
  await expect(threadPool.syncDirectory(tmpdir())).rejects.toBe(error);
});
