import { once } from 'node:events';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { expect, it, onTestFinished } from 'vitest';
import { logThreadProgram } from './log-thread-program.js';

it('deletes a file where rmSync does nothing, as in some versions of Node.js on Windows', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'synod-José-'));
  const imitation = "process.getBuiltinModule('node:fs').rmSync = () => {};";
  const worker = new Worker(imitation + logThreadProgram, { eval: true, execArgv: [] });
  onTestFinished(async () => {
    await worker.terminate();
    await rm(directory, { recursive: true });
  });
  await writeFile(join(directory, 'segment'), '');
  for (const name of ['segment', 'missing']) {
    worker.postMessage(['remove', join(directory, name)]);
    expect(await once(worker, 'message')).toEqual([[undefined]]);
  }
  expect(await readdir(directory)).toEqual([]);
});
