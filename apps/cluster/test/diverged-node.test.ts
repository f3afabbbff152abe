/** What clients and operators see of a node whose state differs from the others. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { KvStateMachine } from '@synod/etcd-server/internal';
import {
  cleanUp,
  eventually,
  reservePorts,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readFlags } from '../src/config/flags.js';
import { readNodeOptions } from '../src/config/read-node-options.js';
import { startNode } from '../src/node/node-host.js';
import { fetchJson, runSynod } from './cluster-process.js';
import { adviceAt, runPrinted } from './printed-commands.js';

const ids = ['n1', 'n2', 'n3'];

it('a diverged node is unhealthy and refuses stale reads until "synod resync" has repaired it', async () => {
  const { urlWhere, put } = await startCluster(1000);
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

it('the copy keeps the state that "synod resync" replaces, also if another node restarts', async () => {
  // With a snapshot after each command, a restart repairs no state.
  const { data, nodes, start, urlWhere, put } = await startCluster(1);
  const { apply } = KvStateMachine.prototype;
  vi.spyOn(KvStateMachine.prototype, 'apply').mockImplementationOnce(function (
    this: KvStateMachine,
    index,
    command,
  ) {
    const changed = Buffer.from(command);
    changed.write('other', changed.indexOf('value'));
    return apply.call(this, index, changed);
  });
  await put('key');
  const firstUrl = await urlWhere('/v1/health', /STATE_DIVERGED/);
  expect(await adviceAt(firstUrl, 'STATE_DIVERGED')).toMatch(/restart.*stop.*copy.*start it again.*resync/);
  const restart = async (at: number, whileStopped?: () => void) => {
    await nodes[at]?.host.close();
    whileStopped?.();
    nodes[at] = await start(ids[at] ?? '');
  };
  const diverged = nodes.findIndex(({ clientUrls }) => clientUrls.includes(firstUrl));
  const id = ids[diverged] ?? '';
  const directory = path.join(data, id);
  const copy = path.join(data, 'copy');
  await restart(diverged);
  await urlWhere('/v1/health', /STATE_DIVERGED/);
  await restart(diverged, () => fs.cpSync(directory, copy, { recursive: true }));
  await restart((diverged + 1) % ids.length);

  const url = await urlWhere('/v1/health', /STATE_DIVERGED/);
  await eventually(async () => runPrinted('resync', await adviceAt(url, 'STATE_DIVERGED')));
  await put('next');
  const read = (at: number) => eventually(() => fetchJson(`${nodes[at]?.clientUrls[0]}/v1/kv/key`));
  for (const at of ids.keys()) expect(await read(at)).toMatchObject({ value: 'value' });

  await Promise.all(nodes.map((node) => node.host.close()));
  fs.rmSync(directory, { recursive: true });
  fs.renameSync(copy, directory);
  expect(await runSynod(['wal', 'clear-mark', directory, '--accept-data-loss'])).toMatchObject({ code: 0 });
  expect(await runSynod(['recover-quorum', '--data', directory, '--yes'])).toMatchObject({ code: 0 });
  nodes[diverged] = await start(id);
  expect(await read(diverged)).toMatchObject({ value: 'other' });
});

it('a disputed state is not served until "synod resync --keep" has chosen one', async () => {
  // With a snapshot after each command, a restart repairs no state.
  const { data, nodes, start, put } = await startCluster(1);
  // Each node stores another value.
  const { apply } = KvStateMachine.prototype;
  let count = 0;
  vi.spyOn(KvStateMachine.prototype, 'apply').mockImplementation(function (
    this: KvStateMachine,
    index,
    command,
  ) {
    const at = Buffer.from(command).indexOf('value');
    return apply.call(this, index, at < 0 ? command : Buffer.from(command).fill(`${count++}`, at, at + 1));
  });
  await put('different');
  await waitFor('three marks', async () =>
    ids.every((id) => fs.existsSync(path.join(data, id, 'disputed.mark'))),
  );
  vi.restoreAllMocks();
  const [kept = '', other = '', lost = ''] = ids;
  for (const node of nodes) await node.host.close();

  nodes.splice(0, nodes.length, ...(await Promise.all([kept, other].map(start))));
  const [keptUrl = '', otherUrl = ''] = nodes.flatMap(({ clientUrls }) => clientUrls);
  const statusAt = async (target: string) => (await fetch(`${keptUrl}${target}`)).status;
  expect(await adviceAt(keptUrl, 'STATE_DISPUTED')).toContain('synod resync --keep');
  expect([await statusAt('/v1/kv/different'), await statusAt('/livez')]).toEqual([503, 200]);
  const run = (...args: string[]) => waitFor(args.join(' '), async () => (await runSynod(args)).code === 0);
  await run('resync', '--keep', '--endpoint', keptUrl);
  const read = (url: string) => eventually(() => fetchJson<{ value: string }>(`${url}/v1/kv/different`));
  const { value } = await read(keptUrl);
  expect(value).toMatch(/^\dalue$/);
  await run('member', 'remove', lost, '--endpoint', keptUrl);
  await run('resync', '--endpoint', otherUrl);
  await put('next');
  for (const url of [otherUrl, keptUrl]) expect(await read(url)).toMatchObject({ value });
});

async function startCluster(snapshotEntries: number) {
  const data = await temporaryDirectory('diverged');
  const port = await reservePorts(ids.length);
  const peers = ids.map((id, at) => `${id}=ws://127.0.0.1:${port + at}`).join();
  const flags = [
    '--cluster=orders',
    `--peers=${peers}`,
    '--client-listen=0',
    `--snapshot-entries=${snapshotEntries}`,
    '--retained-entries=1000',
  ];
  const start = async (id: string) =>
    startNode(
      await readNodeOptions(await readFlags('node', [...flags, '--id', id, '--data', path.join(data, id)])),
    );
  const nodes = await Promise.all(ids.map(start));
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
  return { data, nodes, start, urlWhere, put };
}
