/** The setting `autoDisarm`: a full store accepts writes again without an operator. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { cleanUp, eventually, temporaryDirectory } from '@synod/testing/internal/processes';
import { expect, onTestFinished, test } from 'vitest';
import { embed } from '../src/embed.js';
import { jsonClient, started } from './support/clients.js';

const options = { quotaBytes: 100_000, autoDisarm: true, keepsHistory: false, electionTimeoutMs: 200 };
const everything = { key: btoa('\0'), range_end: btoa('\0') };
const small = { key: btoa('small'), value: btoa('1') };

/** Uses keys without values, whose tombstones are as large as they are. */
async function fill(call: ReturnType<typeof jsonClient>): Promise<void> {
  let count = 0;
  await eventually(async () => {
    const answer = await call('kv/put', { key: btoa(String(count++).padEnd(30_000)) });
    expect(answer).toMatchObject({ message: 'etcdserver: mvcc: database space exceeded' });
  });
}

test('writes resume after one deletion of all keys', async () => {
  const call = jsonClient(await started(options));
  await fill(call);
  expect(await call('kv/put', small)).toMatchObject({ code: 8 });
  await call('kv/deleterange', everything);
  await eventually(async () => expect(await call('kv/put', small)).toHaveProperty('header'));
});

test('a value above the whole quota is too large, and does not stop other writes', async () => {
  const call = jsonClient(await started(options));
  await call('kv/put', { key: btoa('half'), value: btoa('x'.repeat(60_000)) });
  expect(await call('kv/put', { ...small, value: btoa('x'.repeat(100_001)) })).toMatchObject({
    message: 'etcdserver: request is too large',
  });
  expect(await call('kv/put', small)).toHaveProperty('header');
});

test('writes resume although the member that raised the alarm is down, and a watch continues', async () => {
  const etcd = await started({ ...options, nodes: 3 });
  const mirror = await etcd.client.keys('sma').mirror();
  await fill(jsonClient(etcd));
  await etcd.nodes[0]?.stop();
  const call = jsonClient({ endpoint: etcd.nodes[1]?.endpoint ?? '' });
  await eventually(async () => expect(await call('kv/deleterange', everything)).toHaveProperty('header'));
  await eventually(async () => expect(await call('kv/put', small)).toHaveProperty('header'));
  await eventually(() => expect(mirror.current.get('ll')).toBe(1));
});

test('an operator frees an embedded store through its request handler', async () => {
  onTestFinished(cleanUp);
  await using store = await embed({
    id: 'n1',
    directory: await temporaryDirectory('full'),
    quotaBytes: 100_000,
  });
  const token = 'token-of-the-operators';
  const server = createServer(await store.requestHandler({ token })).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  const send = async (method: string, path: string) =>
    (await fetch(`${url}/${path}`, { method, headers: { authorization: `Bearer ${token}` } })).json();
  const put = (key: string) => store.client.keys('large/').put(key, 'x'.repeat(60_000));
  await put('1');
  await expect(put('2')).rejects.toMatchObject({ code: 'NO_SPACE' });
  expect(await send('GET', 'alarms')).toEqual({ alarms: [{ node: 'n1', type: 'NOSPACE' }] });
  expect((await fetch(`${url}/kv?prefix=large`, { method: 'DELETE' })).status).toBe(401);
  expect(await send('GET', 'kv?prefix=large')).toMatchObject({ keys: [{ keyBase64: btoa('large/1') }] });
  expect(await send('DELETE', 'kv?prefix=large')).toMatchObject({ deleted: 1 });
  await eventually(() => put('2'));
});
