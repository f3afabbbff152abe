/** Migration in both directions with a real etcd. */
import * as fs from 'node:fs/promises';
import * as path from 'node:path';
import {
  cleanUp,
  killSubprocesses,
  reservePorts,
  runCommand,
  temporaryDirectory,
} from '@synod/testing/internal/processes';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { ClusterProcess, Program, readJson, runSynod } from './cluster-process.js';
import { clientFlags, healthy, requireEtcd, startRealEtcd } from './real-etcd.js';

interface Response {
  readonly header: { readonly revision: string; readonly cluster_id: string };
  readonly token?: string;
  readonly kvs?: readonly Record<string, string>[];
}

const root = await temporaryDirectory('migration');
beforeEach((context) => requireEtcd(context));
afterEach(killSubprocesses);
afterAll(cleanUp);
const base = await reservePorts(60);
const urlOf = (n: number) => `http://127.0.0.1:${base + n}`;
const pathOf = (name: string | number) => path.join(root, String(name));
const allKeys = { key: 'AA==', range_end: 'AA==' };
const lease = '9223372036854775807';
const login = { name: 'root', password: 'se:cret' };

test('history, leases and users move from etcd to Synod and back', async () => {
  await startRealEtcd(urlOf(1), serverFlags(1));
  await fill(urlOf(1));
  const expected = await contentsOf(urlOf(1));
  const importing = ['restore', urlOf(1), '--data', pathOf('imported'), '--nodes', '1', '--engine', 'paxos'];
  expect(await runSynod(importing)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('user name is empty'),
  });
  await synod(...importing, '--etcd-user', 'root:se:cret', '--keep-revisions');
  const cluster = await ClusterProcess.start({
    data: pathOf('imported'),
    nodes: 1,
    args: ['--engine', 'paxos'],
  });
  const { url } = await cluster.node(await cluster.leader());
  expect(await contentsOf(url)).toEqual(expected);
  await cluster.kill('n1');
  await cluster.restart('n1');
  await healthy(url);
  expect(await contentsOf(url)).toEqual(expected);

  await fs.writeFile(pathOf('token'), await tokenOf(url));
  const source = ['--endpoint', url, '--token-file', pathOf('token')];
  await synod('export', pathOf('exported.db'), ...source);
  await etcdctl('--endpoints', url, '--user', 'root:se:cret', 'snapshot', 'save', pathOf('saved.db'));
  expect(await etcdctl('snapshot', 'status', pathOf('saved.db'))).toBe(
    await etcdctl('snapshot', 'status', pathOf('exported.db')),
  );
  await etcdctl('snapshot', 'restore', pathOf('saved.db'), ...memberFlags(2));
  await startRealEtcd(urlOf(2), serverFlags(2));
  expect(await contentsOf(urlOf(2))).toEqual(expected);
  // Makes bbolt rebalance the tree that Synod has written.
  const token = await tokenOf(urlOf(2));
  const { header } = await post(urlOf(2), 'kv/deleterange', allKeys, token);
  await post(urlOf(2), 'kv/compaction', { revision: header.revision, physical: true }, token);

  await startRealEtcd(urlOf(3), serverFlags(3));
  await synod('export', urlOf(3), ...source);
  const values = ({ kvs }: Partial<Response> = {}) =>
    kvs?.map(({ key, value, lease }) => [key, value, lease]);
  expect(values(await post(urlOf(3), 'kv/range', allKeys))).toEqual(values(expected[0]));
  const locks = await post(urlOf(3), 'kv/range', {
    key: btoa('lock/'),
    range_end: btoa('lock0'),
    sort_target: 'CREATE',
  });
  expect(locks.kvs?.map(({ key = '' }) => atob(key))).toEqual(['lock/z', 'lock/a']);
  expect(await runSynod(['export', urlOf(3), ...source])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('already has'),
  });
});

test('synod etcd starts from a restored directory, but not from one in which etcd has run', async () => {
  const etcd = await startRealEtcd(urlOf(4), serverFlags(4));
  await post(urlOf(4), 'kv/put', { key: 'YQ==' });
  await etcdctl('--endpoints', urlOf(4), 'snapshot', 'save', pathOf('etcd.db'));
  await etcd.stop();
  expect(await startSynodEtcd(4).ended).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('etcd has run in it'),
  });
  expect(await synod('restore', pathOf('etcd.db'), '--data', pathOf('from-file'))).toMatch(
    /revision \d{16}, 1 key,/,
  );

  // With another token, the flags of the node do not give its id.
  await etcdctl('snapshot', 'restore', pathOf('etcd.db'), ...memberFlags(5), '--initial-cluster-token=other');
  for (const version of ['1', '2', '3']) {
    if (version === '3') await fs.rm(path.join(pathOf(5), 'members.json'));
    const node = startSynodEtcd(5);
    await healthy(urlOf(5));
    expect(await post(urlOf(5), 'kv/put', { key: 'YQ==', prev_kv: true })).toMatchObject({
      prev_kv: { version },
    });
    await node.stop();
  }

  // Each restore of the same file continues above the one before, in an epoch that clients can tell apart.
  let before = { revision: '1000', cluster_id: '' };
  for (const _ of ['first', 'second']) {
    await fs.rm(pathOf(5), { recursive: true });
    await etcdctl('snapshot', 'restore', pathOf('etcd.db'), ...memberFlags(5));
    const node = startSynodEtcd(5);
    await healthy(urlOf(5));
    const { header } = await post(urlOf(5), 'kv/put', { key: 'YQ==' });
    expect(Number(header.revision)).toBeGreaterThan(Number(before.revision));
    expect(header.cluster_id).not.toBe(before.cluster_id);
    await expect(post(urlOf(5), 'kv/range', { key: 'YQ==', revision: 2 })).rejects.toThrow('compacted');
    before = header;
    await node.stop();
  }
});

test.each([false, true])(
  'members that are restored from one file agree after a crash (--keep-revisions: %s)',
  async (keeps) => {
    const numbers = [6, 7, 8];
    const flagsOf = (n: number) => [
      ...memberFlags(n),
      `--name=m${n}`,
      `--initial-cluster=${numbers.map((each) => `m${each}=${urlOf(50 + each)}`).join()}`,
    ];
    const start = (n: number, ...more: string[]) =>
      new Program([
        'etcd',
        ...clientFlags(urlOf(n)),
        ...flagsOf(n),
        `--listen-peer-urls=${urlOf(50 + n)}`,
        ...more,
      ]);
    for (const n of numbers) await fs.rm(pathOf(n), { recursive: true, force: true });
    const old = numbers.map((n) => start(n));
    await healthy(urlOf(6));
    const saved = await post(urlOf(6), 'kv/put', { key: btoa('saved') });
    await etcdctl('--endpoints', urlOf(6), 'snapshot', 'save', pathOf('members.db'));
    const last = keeps ? saved : await post(urlOf(6), 'kv/put', { key: btoa('later') });
    await Promise.all(old.map((member) => member.stop()));
    for (const n of numbers) {
      await fs.rename(pathOf(n), pathOf(`${n}.old-${keeps}`));
      await etcdctl('snapshot', 'restore', pathOf('members.db'), ...flagsOf(n));
    }

    const crashing = start(8, `--keep-revisions=${keeps}`);
    await crashing.printed('listening for peers');
    await crashing.stop('SIGKILL');
    for (const n of numbers) start(n, `--keep-revisions=${keeps}`);
    for (const n of numbers) {
      await healthy(urlOf(n));
      const { header, kvs } = await post(urlOf(n), 'kv/range', allKeys);
      expect(kvs).toMatchObject([{ key: btoa('saved') }]);
      if (keeps) expect(header.revision).toBe(last.header.revision);
      else expect(Number(header.revision)).toBeGreaterThan(Number(last.header.revision));
    }
  },
);

function memberFlags(n: number): string[] {
  const peer = urlOf(50 + n);
  return [
    '--name=m',
    `--data-dir=${pathOf(n)}`,
    `--initial-cluster=m=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
  ];
}

function serverFlags(n: number): string[] {
  return [...memberFlags(n), `--listen-peer-urls=${urlOf(50 + n)}`];
}

function startSynodEtcd(n: number): Program {
  return new Program(['etcd', ...clientFlags(urlOf(n)), ...serverFlags(n)]);
}

/** Writes enough for a tree of three levels, with overflow pages, tombstones and a compaction. */
async function fill(url: string): Promise<void> {
  for (let round = 0; round < 6; round++) {
    const success = Array.from({ length: 128 }, (_, n) => ({
      request_put: {
        key: btoa(`\xff\0${round * 50 + n}`),
        value: btoa(`${round}`.repeat(n === 1 ? 20_000 : n * 15)),
      },
    }));
    await post(url, 'kv/txn', { success });
    await post(url, 'kv/deleterange', { key: btoa(`\xff\0${round}5`), range_end: btoa(`\xff\0${round}7`) });
  }
  await post(url, 'kv/compaction', { revision: 5 });
  await post(url, 'lease/grant', { ID: lease, TTL: 3600 });
  for (const key of ['lock/z', 'lock/a', 'lock/z']) await post(url, 'kv/put', { key: btoa(key), lease });
  await post(url, 'auth/role/add', { name: 'writer' });
  await post(url, 'auth/role/grant', { name: 'writer', perm: { permType: 'WRITE', ...allKeys } });
  await post(url, 'auth/user/add', { name: 'app', options: { no_password: true } });
  await post(url, 'auth/user/grant', { user: 'app', role: 'writer' });
  await post(url, 'auth/user/add', login);
  await post(url, 'auth/user/grant', { user: 'root', role: 'root' });
  await post(url, 'auth/enable', {});
}

/** Returns responses that describe all data, starting with the current keys. */
async function contentsOf(url: string): Promise<Response[]> {
  const token = await tokenOf(url);
  await expect(post(url, 'kv/range', { ...allKeys, revision: 4 }, token)).rejects.toThrow('compacted');
  const responses = await Promise.all([
    ...[0, 5, 8, 11].map((revision) => post(url, 'kv/range', { ...allKeys, revision }, token)),
    post(url, 'lease/timetolive', { ID: lease }, token),
    post(url, 'auth/user/get', { name: 'app' }, token),
    post(url, 'auth/role/get', { role: 'writer' }, token),
  ]);
  return responses.map((response) => ({
    ...response,
    header: { revision: response.header.revision, cluster_id: '' },
    TTL: undefined,
  }));
}

async function tokenOf(url: string): Promise<string> {
  return (await post(url, 'auth/authenticate', login)).token ?? '';
}

async function post(url: string, route: string, body: object, authorization?: string): Promise<Response> {
  const headers = authorization === undefined ? {} : { authorization };
  return await readJson(
    await fetch(`${url}/v3/${route}`, { method: 'POST', body: JSON.stringify(body), headers }),
  );
}

async function synod(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runSynod(args);
  expect(code, stderr).toBe(0);
  return stdout;
}

async function etcdctl(...args: string[]): Promise<string> {
  return await runCommand('etcdctl', '--dial-timeout=30s', '--command-timeout=30s', ...args);
}
