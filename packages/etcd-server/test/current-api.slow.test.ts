/** What etcd 3.5 and 3.6 have added: versions, probes, downgrades, lease checkpoints and the initial corruption check. */

import { eventually } from '@synod/testing/internal/processes';
import { expect, test, vi } from 'vitest';
import type { Etcd } from '../src/index.js';
import { KvStateMachine } from '../src/kv/index.js';
import { followerOf, type Json, jsonClient, started } from './support/clients.js';

const key = btoa('key');

async function get({ endpoint }: { readonly endpoint: string }, path: string): Promise<[number, string]> {
  const response = await fetch(endpoint + path);
  return [response.status, await response.text()];
}

test('reports etcd 3.6 with its fields, or an older version without them', async () => {
  const etcd = await started();
  const call = jsonClient(etcd);
  await call('kv/put', { key });
  expect(await call('maintenance/status')).toMatchObject({
    version: expect.stringMatching(/^3\.6\./),
    storageVersion: '3.6.0',
    dbSizeQuota: '2147483648',
    downgradeInfo: {},
  });
  expect(await call('maintenance/hashkv')).toMatchObject({ hash_revision: '2' });
  expect(await call('maintenance/hashkv', { revision: 1 })).toMatchObject({ hash_revision: '1' });
  const watch = await call.stream('watch', { create_request: { key, start_revision: -1 } });
  await eventually(() =>
    expect(watch).toMatchObject([{ canceled: true, cancel_reason: expect.stringContaining('compacted') }]),
  );
  const old = await started({ reportedVersion: '3.4.23' });
  expect(await get(old, '/version')).toEqual([200, '{"etcdserver":"3.4.23","etcdcluster":"3.4.0"}']);
  expect(await get(old, '/health')).toEqual([200, '{"health":"true"}']);
});

test('probes name their checks, and leave out those that are excluded', async () => {
  const etcd = await started();
  const raise = (alarm: string) =>
    jsonClient(etcd)('maintenance/alarm', { action: 'ACTIVATE', alarm, memberID: 1 });
  expect(await get(etcd, '/health')).toEqual([200, '{"health":"true","reason":""}']);
  expect(await get(etcd, '/livez?verbose')).toEqual([200, '[+]serializable_read ok\nok\n']);
  expect((await get(etcd, '/livez/non_learner'))[0]).toBe(404);
  await raise('NOSPACE');
  expect(await get(etcd, '/health')).toEqual([503, '{"health":"false","reason":"ALARM NOSPACE"}']);
  expect((await get(etcd, '/health?exclude=NOSPACE'))[0]).toBe(200);
  expect(await get(etcd, '/readyz')).toEqual([200, 'ok\n']);
  await raise('CORRUPT');
  expect(await get(etcd, '/readyz/data_corruption')).toEqual([
    503,
    '[-]data_corruption failed: alarm activated: CORRUPT\n',
  ]);
  expect(await get(etcd, '/readyz?exclude=data_corruption')).toEqual([200, 'ok\n']);
});

test('a member without a quorum is alive but not ready, also after a restart', async () => {
  const etcd = await started({ nodes: 2, checksAtStart: true });
  for (const node of etcd.nodes) await node.stop();
  await etcd.nodes[0]?.start();
  const paths = ['/livez', '/health?serializable=true', '/readyz', '/health'];
  expect(await Promise.all(paths.map((path) => get(etcd, path)))).toEqual([
    [200, 'ok\n'],
    [200, '{"health":"true","reason":""}'],
    [503, expect.stringContaining('[-]linearizable_read failed')],
    [503, '{"health":"false","reason":"RAFT NO LEADER"}'],
  ]);
});

test('a learner is not ready, and a second one is refused', async () => {
  const etcd = await started();
  const add = (host: string) =>
    jsonClient(etcd)('cluster/member/add', { peerURLs: [`http://${host}:2380`], isLearner: true });
  await add('a');
  expect(await add('b')).toMatchObject({ message: 'etcdserver: too many learner members in cluster' });
  expect(await get(await etcd.addNode(), '/readyz')).toEqual([
    503,
    expect.stringContaining('[-]non_learner'),
  ]);
});

test('a downgrade goes to the previous minor version, and can be canceled', async () => {
  const etcd = await started();
  const call = jsonClient(etcd);
  const downgrade = async (action: string, version = '') => {
    const response = await call('maintenance/downgrade', { action, version });
    return response.message ?? response.version;
  };
  expect(await downgrade('VALIDATE', 'old')).toContain('wrong downgrade target version format');
  expect(await downgrade('ENABLE', '3.4')).toContain('invalid downgrade target version');
  expect(await downgrade('VALIDATE', '3.5')).toBe('3.6');
  expect(await downgrade('CANCEL')).toContain('no inflight downgrade job');
  expect(await downgrade('ENABLE', '3.5.2')).toBe('3.6');
  expect(await downgrade('ENABLE', '3.5')).toContain('downgrade job in progress');
  expect(await call('maintenance/status')).toMatchObject({
    downgradeInfo: { enabled: true, targetVersion: '3.5.0' },
  });
  await downgrade('CANCEL');
  expect((await get(etcd, '/version'))[1]).toContain('"etcdcluster":"3.6.0"');
});

async function moveLeader(etcd: Etcd): Promise<void> {
  const { header } = await jsonClient(await followerOf(etcd))('maintenance/status');
  const targetID = (header as Json).member_id;
  await eventually(async () =>
    expect(await jsonClient(await etcd.leader())('maintenance/transfer-leadership', { targetID })).toEqual(
      {},
    ),
  );
}

test.for(['raft', 'paxos'] as const)(
  'a new leader grants a lease only the rest of its TTL, unless it was renewed (%s)',
  async (engine) => {
    const etcd = await started({ nodes: 3, engine });
    const call = jsonClient(etcd);
    const ttlOf = async (ID: number) => Number((await call('lease/timetolive', { ID })).TTL);
    for (const ID of [1, 2]) await call('lease/grant', { ID, TTL: 1000 });
    // Lets a first checkpoint count 500 seconds more, instead of waiting for them.
    const { leaseUsedMs } = KvStateMachine.prototype;
    const usedMs = vi.spyOn(KvStateMachine.prototype, 'leaseUsedMs').mockReturnValue(500_000);
    await moveLeader(etcd);
    expect(await ttlOf(1)).toBeLessThan(502);
    const leader = usedMs.mock.contexts.at(-1);
    usedMs.mockRestore();
    await eventually(() => expect(leaseUsedMs.call(leader, 2n)).toBeGreaterThan(500_000));
    expect(await call('lease/keepalive', { ID: 2 })).toMatchObject({ result: { TTL: '1000' } });
    await moveLeader(etcd);
    expect(await ttlOf(1)).toBeLessThan(501);
    expect(await ttlOf(2)).toBeGreaterThan(900);
  },
);

test('with the initial check, a member whose data differs serves nothing', async () => {
  const etcd = await started({ nodes: 3, checksAtStart: true });
  await jsonClient(etcd)('kv/put', { key, value: btoa('value') });
  const follower = await followerOf(etcd);
  await eventually(async () => expect(await jsonClient(follower)('kv/range', { key })).toHaveProperty('kvs'));
  await follower.stop();
  const { apply } = KvStateMachine.prototype;
  vi.spyOn(KvStateMachine.prototype, 'apply').mockImplementation(function (
    this: KvStateMachine,
    index,
    command,
  ) {
    const at = Buffer.from(command).indexOf('value');
    return apply.call(this, index, at < 0 ? command : Buffer.from(command).fill('V', at, at + 1));
  });
  await follower.start();
  // Uses up the connections from before the restart.
  await eventually(() => jsonClient(follower)('maintenance/status'));
  const corrupt = { message: 'etcdserver: corrupt cluster' };
  for (const serializable of [true, false])
    expect(await jsonClient(follower)('kv/range', { key, serializable })).toMatchObject(corrupt);
  expect(await jsonClient(follower)('kv/put', { key })).toMatchObject(corrupt);
  expect((await get(follower, '/readyz'))[0]).toBe(503);
});

test('a member without a quorum gives no snapshot, and says what to use instead', async () => {
  const etcd = await started({ nodes: 3, electionTimeoutMs: 200 });
  await etcd.leader();
  for (const node of etcd.nodes.slice(1)) await node.stop();
  const answer = await jsonClient(etcd.nodes[0] ?? etcd)('maintenance/snapshot');
  expect(JSON.stringify(answer)).toMatch(/BACKUP_INCOMPLETE.*recover-quorum.*backup --data/);
}, 30_000);
