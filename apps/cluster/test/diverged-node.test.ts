/** What clients and operators see of a node whose state differs from the others. */
import * as path from 'node:path';
import { KvStateMachine } from '@synod/etcd-server/internal';
import { cleanUp, reservePorts, temporaryDirectory, waitFor } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readFlags } from '../src/config/flags.js';
import { readNodeOptions } from '../src/config/read-node-options.js';
import { startNode } from '../src/node/node-host.js';
import { adviceAt, runPrinted } from './printed-commands.js';

it('a diverged node is unhealthy and refuses stale reads until "synod resync" has repaired it', async () => {
  const ids = ['n1', 'n2', 'n3'];
  const data = await temporaryDirectory('diverged');
  const port = await reservePorts(ids.length);
  const peers = ids.map((id, at) => `${id}=ws://127.0.0.1:${port + at}`).join();
  const flags = [
    '--cluster=orders',
    `--peers=${peers}`,
    '--client-listen=0',
    '--snapshot-entries=1000',
    '--retained-entries=1000',
  ];
  const nodes = await Promise.all(
    ids.map(async (id) =>
      startNode(
        await readNodeOptions(await readFlags('node', [...flags, '--id', id, '--data', path.join(data, id)])),
      ),
    ),
  );
  onTestFinished(async () => {
    vi.restoreAllMocks();
    await Promise.all(nodes.map((node) => node.host.close()));
    await cleanUp();
  });
  const urlWhere = (target: string, pattern: RegExp, init?: RequestInit) =>
    waitFor(`${pattern} at ${target}`, async () => {
      for (const clientUrl of nodes.flatMap(({ clientUrls }) => clientUrls))
        if (pattern.test(await (await fetch(`${clientUrl}${target}`, init)).text())) return clientUrl;
      return undefined;
    });
  const put = (key: string) =>
    urlWhere(`/v1/kv/${key}`, /"revision"/, {
      method: 'PUT',
      body: 'value',
    });
  // A new cluster writes metadata first. All nodes must have applied that, so that the next command is the put.
  await put('first');
  for (const clientUrl of nodes.flatMap(({ clientUrls }) => clientUrls))
    await expect.poll(async () => (await fetch(`${clientUrl}/v1/kv/first`)).status).toBe(200);
  // The first node that applies the command loses it.
  const { apply } = KvStateMachine.prototype;
  vi.spyOn(KvStateMachine.prototype, 'apply').mockImplementationOnce(apply.bind(new KvStateMachine()));
  await put('lost');
  const url = await urlWhere('/v1/health', /STATE_DIVERGED/);
  const statuses = () =>
    Promise.all(
      ['health', 'kv/lost?consistency=stale'].map(
        async (target) => (await fetch(`${url}/v1/${target}`)).status,
      ),
    );
  expect(await statuses()).toEqual([503, 503]);
  await put('meanwhile');
  const forwarded = await fetch(`${url}/v3/kv/put`, { method: 'POST', body: '{"key":"YQ=="}' });
  expect(await forwarded.text()).toContain('corrupt cluster');
  await runPrinted('resync', await adviceAt(url, 'STATE_DIVERGED'));
  await put('next');
  await expect.poll(statuses, { timeout: 20_000 }).toEqual([200, 200]);
});
