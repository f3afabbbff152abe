import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { diskSpaceOf } from './disk-space.js';

const counts = { blocks: 10, bavail: 2, bsize: 2 ** 20 };

it('counts blocks in units of frsize, and otherwise of bsize', async () => {
  const space = { freeBytes: 8192, totalBytes: 40_960 };
  expect(await diskSpaceOf('.', { ...counts, frsize: 4096 })).toEqual(space);
  expect(await diskSpaceOf('.', { ...counts, bsize: 4096 })).toEqual(space);
});

it.runIf(process.platform === 'linux').each([
  ['echo 1048576 4096', 4096],
  ['echo 1048576 1048576', 2 ** 20],
  ['exit 1', 2 ** 20],
])('asks stat for the unit if Node.js reports only a large bsize: %s', async (script, blockBytes) => {
  const directory = await mkdtemp(join(tmpdir(), 'synod-space-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'stat'), `#!/bin/sh\n${script}\n`);
  await chmod(join(directory, 'stat'), 0o700);
  vi.stubEnv('PATH', directory);
  const space = diskSpaceOf(directory, counts);
  vi.unstubAllEnvs();
  expect((await space).freeBytes).toBe(2 * blockBytes);
});
