/** The thread of the log in a process of its own. */
import { cleanUp, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it } from 'vitest';

afterAll(cleanUp);

it('keeps the process alive until a save is durable, but no longer, and runs no preloaded module', async () => {
  const program = `
    import { openWalDirectory } from '@synod/storage-wal';
    const storage = await openWalDirectory(${JSON.stringify(await temporaryDirectory('alive'))});
    const entries = [{ index: 1, term: 1, kind: 'command', data: new Uint8Array(1) }];
    storage
      .save({ receipt: { sequence: 1 }, entries })
      .then(() => console.log('saved on', storage.lastSyncMs ? 'the thread' : 'the pool'));`;
  const preload = `data:text/javascript,${encodeURIComponent(`
    import { writeSync } from 'node:fs';
    writeSync(1, 'preloaded ');`).replaceAll("'", '%27')}`;
  const command = [process.execPath, '--input-type=module', '-e', program];
  const options = { cwd: new URL('..', import.meta.url), env: { NODE_OPTIONS: `--import=${preload}` } };
  expect((await new Subprocess(command, options).result()).trim()).toBe('preloaded saved on the thread');
});
