/** Sends the same random requests to a real etcd and to Synod, and compares the responses and the watch events. */
import { once } from 'node:events';
import { request } from 'node:http';
import { createInterface } from 'node:readline';
import { Random } from '@synod/core';
import { startEtcd } from '@synod/etcd-server';
import { cleanUp, eventually, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { expect, onTestFinished, test } from 'vitest';
import { requireEtcd, startRealEtcd } from './real-etcd.js';

const random = new Random(Number(process.env.SYNOD_SEED ?? 1));
const requests = process.env.SYNOD_LONG ? 5000 : 500;
let revision = 1;

const pick = <Value>(first: Value, ...others: Value[]) => others[random.integer(-1, others.length)] ?? first;
const rarely = <Value>(value: Value, probability = 0.15) => (random.chance(probability) ? value : undefined);
const list = <Value>(create: () => Value) => Array.from({ length: random.integer(0, 4) }, create);
const key = () => btoa(rarely('', 0.01) ?? pick('a', 'aa', 'ab', 'b', 'c', 'd', '\0', '\xff'));
const value = () => btoa(pick('', 'x', 'y', 'xy'));
const keys = () => ({ key: key(), range_end: rarely(key(), 0.5) });
const lease = () => pick('1', '2', '-3', '9223372036854775807');
const someRevision = () => rarely(-1) ?? revision + random.integer(-8, 2);
const put = () => ({
  key: key(),
  value: value(),
  lease: rarely(lease()),
  prev_kv: rarely(true),
  ignore_value: rarely(true, 0.05),
  ignore_lease: rarely(true, 0.05),
});
const deletion = () => ({ ...keys(), prev_kv: rarely(true, 0.5) });
const range = () => ({
  ...keys(),
  limit: rarely(random.integer(-1, 3), 0.4),
  // etcd treats a negative revision as 0, except in transactions. Synod always does.
  revision: rarely(Math.max(0, someRevision())),
  // Only the key is unique, and etcd's order of equal values is unspecified.
  sort_order: rarely(pick(1, 2), 0.4),
  keys_only: rarely(true),
  count_only: rarely(true),
  [`${pick('min', 'max')}_${pick('mod', 'create')}_revision`]: rarely(someRevision()),
});
const compare = () => ({
  ...keys(),
  result: random.integer(0, 4),
  ...pick<object>(
    { target: 0, version: random.integer(-1, 3) },
    { target: 1, create_revision: someRevision() },
    { target: 2, mod_revision: someRevision() },
    { target: 3, value: value() },
    { target: 4, lease: lease() },
  ),
});
// Deletions in transactions are of single keys: etcd misses some overlaps of ranges with puts, which Synod refuses.
const operation = () =>
  pick<object>({ request_put: put() }, { request_range: range() }, { request_delete_range: { key: key() } });
const transaction = (): object => ({
  compare: list(compare),
  success: random.chance(0.2) ? [{ request_txn: transaction() }] : list(operation),
  failure: list(operation),
});
const name = () => pick('', 'root', 'x', 'y');
const accountRequest = () => ({
  name: name(),
  user: name(),
  role: name(),
  key: btoa('a'),
  perm: { permType: pick(0, 1, 2), key: btoa(pick('a', 'b')) },
  options: { no_password: true },
});

function nextRequest(): readonly [path: string, body: object] {
  return pick<[string, object]>(
    ['kv/put', put()],
    ['kv/put', put()],
    ['kv/range', range()],
    ['kv/range', range()],
    ['kv/txn', transaction()],
    ['kv/txn', transaction()],
    pick<[string, object]>(
      ['kv/deleterange', deletion()],
      ['kv/compaction', { revision: someRevision() - 3 }],
    ),
    [
      `lease/${pick('grant', 'grant', 'revoke', 'keepalive')}`,
      { ID: lease(), TTL: pick(9000, 9000, 9e9 + 1) },
    ],
    [
      `auth/${pick('user', 'role')}/${pick('add', 'get', 'list', 'delete', 'grant', 'revoke')}`,
      accountRequest(),
    ],
  );
}

test('Synod answers random requests like etcd', { timeout: 600_000 }, async (context) => {
  requireEtcd(context);
  await using synod = await startEtcd();
  const directory = await temporaryDirectory('differential');
  const port = await reservePorts(2);
  onTestFinished(cleanUp);
  const etcdUrl = `http://127.0.0.1:${port}`;
  await startRealEtcd(etcdUrl, [
    `--data-dir=${directory}`,
    `--listen-peer-urls=http://127.0.0.1:${port + 1}`,
  ]);
  const urls = [synod.endpoint, etcdUrl];
  const events = urls.map((): unknown[] => []);
  for (const [at, url] of urls.entries()) {
    const lines = await post(url, 'watch', { create_request: { range_end: 'AA==' } });
    lines
      .on('line', (line) => events[at]?.push(...(JSON.parse(line).result?.events ?? [])))
      .on('error', () => {});
  }
  for (let count = 0; count < requests; count++) {
    const [path, body] = nextRequest();
    const [own, expected] = await Promise.all(urls.map((url) => call(url, path, body)));
    expect(own, `${path} ${JSON.stringify(body)}`).toEqual(expected);
    revision = Number(own?.header?.revision ?? revision);
  }
  await eventually(() => expect(events[0]).toEqual(events[1]));
  expect(events[0]?.length).toBeGreaterThan(requests / 5);
});

async function post(url: string, path: string, body: object) {
  const [response] = await once(
    request(`${url}/v3/${path}`, { method: 'POST' }).end(JSON.stringify(body)),
    'response',
  );
  return createInterface(response);
}

async function call(
  url: string,
  path: string,
  body: object,
): Promise<{ readonly header?: { readonly revision?: string } }> {
  const [line] = await once(await post(url, path, body), 'line');
  const response = JSON.parse(line, (field, content) =>
    ['cluster_id', 'member_id', 'raft_term'].includes(field) ? undefined : content,
  );
  // Like Synod, etcd 3.4 repeats `message` as `error`. Debian's etcd 3.5 does not.
  if (response.error === response.message) delete response.error;
  return response;
}
