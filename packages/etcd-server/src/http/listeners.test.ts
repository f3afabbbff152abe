import { once } from 'node:events';
import { connect } from 'node:net';
import { join } from 'node:path';
import { cleanUp, needs, Subprocess, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { listenOn } from './listeners.js';

afterAll(cleanUp);

it(...needs('Linux', 'replaces the socket of a killed process, but not that of a busy one'), async () => {
  const path = join(await temporaryDirectory('socket'), 'client');
  const program = `net.createServer().listen({ path: process.argv[1], backlog: 1 }, () => {
    fs.writeSync(1, 'listens');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  })`;
  const owner = new Subprocess([process.execPath, '-e', program, path]);
  await owner.printed('listens');
  // Linux queues one connection more than the backlog.
  for (const _ of [1, 2]) {
    const queued = connect(path).on('error', () => {});
    onTestFinished(() => void queued.destroy());
    await once(queued, 'connect');
  }
  const listen = () => listenOn({ host: '', port: 0, path }, () => {});
  await expect(listen()).rejects.toMatchObject({ cause: { code: 'EADDRINUSE' } });
  await owner.stop();
  (await listen()).close();
});
