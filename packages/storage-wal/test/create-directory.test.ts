import { mkdtemp, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { needs } from '@synod/testing/internal/processes';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { threadPool } from '../src/disk/disk.js';
import { createDirectory } from '../src/index.js';

let folder: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'synod-create-directory-'));
});

afterAll(() => rm(folder, { recursive: true }));

it('creates a directory and its parents, and accepts one that exists', async () => {
  const directory = join(folder, 'a', 'b', 'c');
  await createDirectory(directory);
  await createDirectory(directory);
  expect((await stat(directory)).isDirectory()).toBe(true);
});

it(
  ...needs('POSIX', 'syncs the parent of each new directory, and tolerates an unreadable parent'),
  async () => {
    const sync = vi.spyOn(threadPool, 'syncDirectory').mockRejectedValue({ code: 'EACCES' });
    onTestFinished(() => sync.mockRestore());
    await createDirectory(join(folder, 'new', 'data'));
    expect(sync.mock.calls).toEqual([[folder], [join(folder, 'new')]]);
  },
);

it(...needs('POSIX', 'rejects a path that leads through a file'), async () => {
  await writeFile(join(folder, 'file'), '');
  await expect(createDirectory(join(folder, 'file'))).rejects.toMatchObject({ code: 'EEXIST' });
  await expect(createDirectory(join(folder, 'file', 'below'))).rejects.toMatchObject({ code: 'ENOTDIR' });
});

it(...needs('Linux', 'rejects a path in a directory where nothing can be created'), async () => {
  await expect(createDirectory('/proc/synod/data')).rejects.toMatchObject({ code: 'ENOENT' });
});
