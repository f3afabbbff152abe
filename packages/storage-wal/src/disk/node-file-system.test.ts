import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createDirectory } from './node-file-system.js';

it('nodes that start together can create their directories below the same missing parent', async () => {
  const root = await mkdtemp(join(tmpdir(), 'synod-directories-'));
  onTestFinished(() => rm(root, { recursive: true }));
  for (let round = 0; round < 20; round++) {
    const parent = join(root, `${round}`);
    const start = async (id: string, delay: number) => {
      for (let step = 0; step < delay; step++) await stat(root);
      await createDirectory(join(parent, id));
    };
    await Promise.all(['n1', 'n2', 'n3'].map(start));
    expect((await readdir(parent)).sort()).toEqual(['n1', 'n2', 'n3']);
  }
});
