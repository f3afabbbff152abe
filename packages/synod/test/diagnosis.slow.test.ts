/** What the diagnosis of real nodes says. The rules are tested in `@synod/telemetry`. */
import { once } from 'node:events';
import { rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, it, vi } from 'vitest';
import { embed, machine, open } from '../src/index.js';
import { Site } from './real-nodes.js';

afterAll(cleanUp);

const patience = { timeout: 60_000, interval: 250 };

it.concurrent('reports scheduled backups that keep failing', async ({ expect }) => {
  const root = await temporaryDirectory('diagnosis');
  const backupDirectory = join(root, 'backups');
  const directory = join(root, 'n1');
  await using store = await embed({ id: 'n1', directory, backupDirectory, backupIntervalMs: 1000 });
  // A backup can create the directory again between these two steps.
  await vi.waitFor(async () => {
    await rm(backupDirectory, { recursive: true, force: true });
    await writeFile(backupDirectory, '');
  }, patience);
  await expect
    .poll(async () => (await store.explain()).findings, patience)
    .toContainEqual(
      expect.objectContaining({
        code: 'WARNING_REPEATS',
        cause: expect.stringContaining('backup has failed'),
      }),
    );
});

it.concurrent('says why the peers that must connect to a new node are unreachable', async (test) => {
  const site = await Site.create('open', 'paxos', test);
  const peers = site.peers('a');
  const other = createServer((_, response) => response.writeHead(418).end());
  await once(other.listen(site.port('a n1'), '127.0.0.1'), 'listening');
  test.onTestFinished(() => other.close().closeAllConnections());
  const { node } = await site.start('new', 'n3', { peers });
  const waiting = async () =>
    (await node.explain()).findings.find(({ code }) => code === 'NODE_WAITS')?.cause;
  await test.expect.poll(waiting, patience).toMatch(/n1: .*status 418.*n2: .*ECONNREFUSED/);
});

it.concurrent('reports a node that ends at once after each start', async (test) => {
  const site = await Site.create('open', 'raft', test);
  const peers = site.peers('a');
  const [first, , observer] = await site.startAll('old', { peers });
  await first?.write('founded');
  await first?.node.close();
  for (let restarts = 0; restarts < 6; restarts++) {
    const { node, read } = await site.start('old', 'n1', { peers });
    await read();
    await node.close();
  }
  const causes = async () => (await observer?.node.explain())?.findings.map(({ cause }) => cause).join();
  await test.expect.poll(causes, patience).toContain('n1 keeps ending and starting again');
});

it.concurrent('reports a single timer that keeps throwing, and warns of it once', async ({ expect }) => {
  const sweeping = machine({
    initial: {},
    timers: {
      sweep() {
        throw new Error('a bad record');
      },
    },
    commands: { start: (_state, _input: undefined, { after }) => after(0, 'sweep', undefined) },
  });
  using warnings = vi.spyOn(process, 'emitWarning');
  await using node = await open({
    id: 'n1',
    directory: await temporaryDirectory('timer'),
    machine: sweeping,
  });
  await node.commands.start(undefined);
  await expect
    .poll(
      async () => (await node.explain()).findings.find(({ code }) => code === 'JOBS_FAIL')?.cause,
      patience,
    )
    .toContain('the timer sweep failed: a bad record');
  expect(warnings.mock.calls.filter(([text]) => String(text).includes('a bad record'))).toHaveLength(1);
});
