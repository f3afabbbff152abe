/** Changes the engine of a cluster as the guide "Raft and Multi-Paxos compared" says, with real processes. */
import { join } from 'node:path';
import { cleanUp, eventually, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterEach, expect, it } from 'vitest';
import { ClusterProcess, fetchJson, runSynod } from './cluster-process.js';

afterEach(cleanUp);

it.each([
  ['raft', 'paxos'],
  ['paxos', 'raft'],
])('a backup takes all writes from %s to %s, although nodes are killed', async (from, to) => {
  const folder = await temporaryDirectory('engine-change');
  const start = (engine: string) =>
    ClusterProcess.start({ data: join(folder, engine), args: ['--engine', engine] });
  const keys = ['a', 'b', 'c'];
  const before = await start(from);
  for (const key of keys) await before.put(key, key);
  for (const pid of (await before.pids()).slice(0, 1)) process.kill(pid, 'SIGKILL');
  const file = join(folder, 'all.backup');
  await eventually(async () =>
    expect(await runSynod(['backup', file, '--endpoint', before.gatewayUrl])).toMatchObject({ code: 0 }),
  );
  await before.stop();

  const restore = ['restore', file, '--data', join(folder, to), '--nodes', '3', '--engine', to];
  expect(await runSynod(restore)).toMatchObject({ code: 0 });
  const first = await start(to);
  await first.put('d', 'd');
  for (const pid of await first.pids()) process.kill(pid, 'SIGKILL');
  await first.stop();
  const after = await start(to);
  for (const key of [...keys, 'd'])
    expect(await fetchJson(`${after.gatewayUrl}/v1/kv/${key}`)).toMatchObject({ value: key });
});
