/** The guide "Move to etcd", with its example and a real etcd. */
import * as fs from 'node:fs/promises';
import { join } from 'node:path';
import { connect, embed, type Lock } from '@synod/etcd-server';
import {
  cleanUp,
  eventually,
  reserveAddress,
  reservePorts,
  runCommand,
  Subprocess,
  temporaryDirectory,
  waitFor,
} from '@synod/testing/internal/processes';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { runSynod } from './cluster-process.js';
import { runPrinted } from './printed-commands.js';
import { requireEtcd, startRealEtcd } from './real-etcd.js';

const docs = new URL('../../../docs/', import.meta.url);
const token = 'token-of-the-operators';
const ids = ['n1', 'n2', 'n3'];

beforeEach((context) => requireEtcd(context));
afterEach(cleanUp);

async function startEtcd(): Promise<string> {
  const url = `http://${await reserveAddress()}`;
  const peer = `http://${await reserveAddress()}`;
  await startRealEtcd(url, [`--data-dir=${await temporaryDirectory('etcd')}`, `--listen-peer-urls=${peer}`]);
  return url;
}

async function cluster() {
  const data = await temporaryDirectory('move');
  const port = await reservePorts(6);
  const peers = Object.fromEntries(ids.map((id, at) => [id, `ws://127.0.0.1:${port + 3 + at}`]));
  await fs.writeFile(join(data, 'token'), token, { mode: 0o600 });
  return {
    data,
    port,
    peers,
    source: ['--endpoint', `http://127.0.0.1:${port}`, '--token-file', join(data, 'token')],
  };
}

const numbersIn = (instances: readonly Subprocess[], pattern: RegExp) =>
  instances.flatMap(({ stdout }) => [...stdout.matchAll(pattern)].map((found) => found.slice(1).map(Number)));
const runsOf = (instances: readonly Subprocess[]) =>
  numbersIn(instances, /run (\d+) with token (\d+) at (\d+)\n/g).map(([run = 0, token = 0, atMs = 0]) => ({
    run,
    token,
    atMs,
  }));
const listedBy = ({ stdout }: Subprocess) =>
  [...stdout.matchAll(/instances: (.*)\n/g)].at(-1)?.[1]?.match(/n\d/g);

test('a running application moves by one command and a change from embed to connect', async () => {
  const [etcd, { data, port, peers, source }] = await Promise.all([startEtcd(), cluster()]);
  const before = await fs.readFile(new URL('examples/move-to-etcd.js', docs), 'utf8');
  const [lines = ''] =
    /^const client = synod.connect.*?(?=^```)/ms.exec(
      await fs.readFile(new URL('guide/move-to-etcd.md', docs), 'utf8'),
    ) ?? [];
  // The first member in the list is down.
  const connecting = lines
    .replace('etcd1.example.com:2379', await reserveAddress())
    .replace('http://etcd2.example.com:2379', etcd)
    .replace('etcd3.example.com:2379', await reserveAddress());
  const after = before.replace(/^.*synod\.embed.*\n.*\n.*/m, connecting);
  const start = (code: string, ID: string, at: number) =>
    new Subprocess([process.execPath, '--input-type=module', '-e', code], {
      cwd: docs,
      env: { ID, DATA: data, PEERS: JSON.stringify(peers), PORT: String(port + at), OPS_TOKEN: token },
    });
  const old = ids.map((id, at) => start(before, id, at));
  await waitFor(
    'the job and the registry',
    () => runsOf(old).length > 0 && old.every((each) => listedBy(each)?.length === 3),
  );
  await using remote = connect(`http://127.0.0.1:${port + 1}`);
  await Promise.all(Array.from({ length: 300 }, (_, n) => remote.keys('flags/').put('count', n)));
  const lock = await remote.lock('migration', { ttlMs: 3000 });
  await lock.release();

  expect(await runSynod(['export', '--freeze', etcd, ...source])).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('exported: '),
  });
  // The old instances keep running, so only the freeze prevents two leaders.
  const moved = ['n4', 'n5'].map((id, at) => start(after, id, at));
  const first = await waitFor(
    'the job on etcd',
    () => runsOf(moved).sort((left, right) => left.run - right.run)[0],
  );
  expect(first.token).toBeGreaterThan(Math.max(lock.token, ...runsOf(old).map((each) => each.token)));
  expect(first.run).toBeGreaterThan(Math.max(...runsOf(old).map(({ run }) => run)));
  const ends = numbersIn(old, /has ended at (\d+)/g).flat();
  expect(ends.length).toBeGreaterThan(0);
  expect(Math.max(...ends)).toBeLessThanOrEqual(first.atMs);
  await expect
    .poll(() => moved.map(listedBy))
    .toEqual([
      ['n4', 'n5'],
      ['n4', 'n5'],
    ]);
  expect(old.map((each) => each.isRunning && Array.isArray(listedBy(each)))).toEqual([true, true, true]);
  await using client = connect(etcd);
  expect((await client.keys('flags/').get('count'))?.value).toBe(
    (await remote.keys('flags/').get('count'))?.value,
  );
  await expect(remote.keys('flags/').put('late', 1, { timeoutMs: 2000 })).rejects.toThrow(
    'the store is frozen',
  );
});

test('a failed move is repeated after a crash of etcd, and after a return to the store', async () => {
  const { data, port, source } = await cluster();
  const etcd = `http://${await reserveAddress()}`;
  const flags = [`--data-dir=${join(data, 'etcd')}`, `--listen-peer-urls=http://${await reserveAddress()}`];
  const open = () => embed({ id: 'n1', directory: join(data, 'n1'), serve: { port, operatorToken: token } });
  const move = () => runSynod(['export', etcd, '--freeze', ...source]);
  // The second key gets a transaction of its own, which this etcd refuses.
  const failing = await startRealEtcd(etcd, [...flags, '--max-request-bytes=10000']);
  {
    await using store = await open();
    await store.client.keys('').put('deleted', 1);
    await store.client.keys('').put('large', 'x'.repeat(1_100_000));
    expect(await move()).toMatchObject({ code: 1, stdout: expect.stringContaining('freezing') });
  }
  await failing.stop('SIGKILL');
  await startRealEtcd(etcd, flags);
  await using store = await open();
  const keys = store.client.keys('');
  await expect(keys.put('refused', 1, { timeoutMs: 1000 })).rejects.toMatchObject({ effect: 'none' });

  expect(await runSynod(['export', '--unfreeze', ...source])).toMatchObject({ code: 0 });
  await keys.delete('deleted');
  await keys.put('later', 1);
  const lock = await store.client.lock('job', { ttlMs: 3000 });
  expect(await move()).toMatchObject({ code: 2, stderr: expect.stringContaining('already has keys') });
  await runCommand('etcdctl', '--endpoints', etcd, '--command-timeout=30s', 'del', '', '--from-key');
  expect(await move()).toMatchObject({ code: 0 });
  await expectToFollow(lock, etcd, ['large', 'later']);
});

test('a store moves through a file, although etcd crashes after its first start', async () => {
  const { data, port, source } = await cluster();
  const [etcd, peer] = [`http://${await reserveAddress()}`, `http://${await reserveAddress()}`];
  const [file, directory] = [join(data, 'snapshot.db'), `--data-dir=${join(data, 'etcd')}`];
  const serve = { port, operatorToken: token };
  await using store = await embed({ id: 'n1', directory: join(data, 'n1'), serve });
  await store.client.keys('').put('kept', 1);
  const lock = await store.client.lock('job', { ttlMs: 3000 });
  expect(await runSynod(['export', file, '--freeze', ...source])).toMatchObject({ code: 0 });
  await runCommand('etcdctl', 'snapshot', 'restore', file, directory);
  const start = () => startRealEtcd(etcd, [directory, `--listen-peer-urls=${peer}`]);
  await (await start()).stop('SIGKILL');
  await start();
  await expectToFollow(lock, etcd, ['kept']);
});

/** Checks that etcd grants the lock `job` only after its holder in the store has lost it, and then has these keys. */
async function expectToFollow(old: Lock, etcd: string, expected: readonly string[]): Promise<void> {
  await using client = connect(etcd);
  const next = await client.lock('job', { timeoutMs: 60_000 });
  expect(old.signal.aborted).toBe(true);
  expect(next.token).toBeGreaterThan(old.token);
  await next.release();
  const keys = [];
  for await (const { key } of client.keys('').list()) keys.push(key);
  expect(keys).toEqual(expected);
}

test.runIf(process.env.SYNOD_LONG)(
  'a stopped store moves only from the disks of a majority, and a frozen one can be used again after an election (needs --long)',
  async () => {
    const [etcd, { data, port, peers, source }] = await Promise.all([startEtcd(), cluster()]);
    const serve = { port, operatorToken: token };
    const open = (id: string) =>
      embed({ id, directory: join(data, id), peers, ...(id === 'n1' && { serve }) });
    const stores = await Promise.all(ids.map(open));
    let lastToken = 0;
    try {
      const leader = await waitFor('a leader', () => stores[0]?.leader);
      const { client } = stores[leader === 'n2' ? 2 : 1] ?? expect.fail();
      const flags = client.keys('flags/');
      await flags.put('dark', false);
      const held = await client.lock('job', { ttlMs: 3000 });
      expect(await runSynod(['export', '--freeze', 'http://127.0.0.1:1', ...source])).toMatchObject({
        code: 1,
        stdout: expect.not.stringContaining('freezing'),
      });
      expect((await runSynod(['export', '--freeze', join(data, 'snapshot.db'), ...source])).code).toBe(0);
      await expect(flags.delete('dark', { timeoutMs: 200 })).rejects.toMatchObject({ code: 'TIMED_OUT' });
      // The leader restarts while the store is frozen.
      await stores[ids.indexOf(leader)]?.close();
      const restarted = await open(leader);
      stores[ids.indexOf(leader)] = restarted;
      await waitFor('the loss of the lock', () => held.signal.aborted);
      const frozen = await waitFor('the finding FROZEN', async () =>
        (await stores[0]?.explain())?.findings.find(({ code }) => code === 'FROZEN'),
      );
      await eventually(() => runPrinted('export --unfreeze', frozen.next, ...source));
      const next = await restarted.client.withLock('job', ({ token }) => token, { timeoutMs: 60_000 });
      expect(next).toBeGreaterThan(held.token);
      expect((await flags.get('dark'))?.value).toBe(false);
      await Promise.all(Array.from({ length: 1500 }, () => flags.put('dark', true)));
      lastToken = await client.withLock('job', ({ token }) => token);
      await client.close();
    } finally {
      await Promise.all(stores.map((store) => store.close()));
    }
    expect(await runSynod(['export', etcd, '--data', join(data, 'n1')])).toMatchObject({
      code: 9,
      stderr: expect.stringContaining('majority'),
    });
    await fs.rm(join(data, 'n2'), { recursive: true });
    expect(await runSynod(['export', etcd, '--data', data])).toMatchObject({ code: 0 });
    await using client = connect(etcd);
    const keys = [];
    for await (const { key, value } of client.keys('', 'text').list()) keys.push([key, value]);
    expect(keys).toEqual([['flags/dark', 'true']]);
    expect(await client.withLock('job', ({ token }) => token)).toBeGreaterThan(lastToken);
  },
);
