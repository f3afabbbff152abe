/** Ids, names and lists that a client chooses cannot make lookups slow. */

import { eventually } from '@synod/testing/internal/processes';
import { expect, test } from 'vitest';
import { accountChanges } from '../src/auth/accounts.js';
import { storeOf } from '../src/internal.js';
import { encodeSetMetadata } from './kv/support/encoders.js';
import { jsonClient, started } from './support/clients.js';
import { recordKeys } from './support/hashed-keys.js';

test('no id, key or name is used in a form that V8 hashes without a seed', async () => {
  const etcd = await started({ bcryptCost: 4 });
  const anonymous = jsonClient(etcd);
  const id = '1234567891';
  const key = btoa(id);
  const keys = recordKeys();
  for (const name of ['root', id]) {
    await anonymous('auth/user/add', { name, password: 'secret' });
    await anonymous('auth/role/add', { name });
    await anonymous('auth/user/grant', { user: name, role: name });
  }
  await anonymous('auth/role/grant', { name: id, perm: { permType: 2, key } });
  await anonymous('auth/enable');
  const { token } = await anonymous('auth/authenticate', { name: id, password: 'secret' });
  const call = jsonClient(etcd, { authorization: String(token) });
  const events = await call.stream('watch', { create_request: { key, watch_id: id, start_revision: 1 } });
  await call('lease/grant', { ID: id, TTL: 60 });
  expect(await call('lease/keepalive', { ID: id })).toHaveProperty('result.TTL', '60');
  await call('kv/txn', { success: [{ request_put: { key, lease: id } }, { request_range: { key } }] });
  await eventually(() => expect(events[1]).toMatchObject({ watch_id: id, events: [{ kv: { lease: id } }] }));
  expect(keys.filter((each) => String(each) === id)).toEqual([]);
});

test('too many peer URLs or alarms, and very long names, are refused', async () => {
  const call = jsonClient(await started());
  const peerURLs = Array.from({ length: 65 }, (_, at) => `http://host${at}:2380`);
  expect(await call('cluster/member/add', { peerURLs, isLearner: true })).toMatchObject({ code: 3 });
  for (const path of ['auth/user/add', 'auth/role/add'])
    expect(await call(path, { name: 'x'.repeat(4097), options: { no_password: true } })).toMatchObject({
      message: 'the name has 4097 characters: at most 4096 are allowed',
    });
  const change = (action: string, memberID: number) =>
    call('maintenance/alarm', { action, memberID, alarm: 'NOSPACE' });
  await Promise.all(Array.from({ length: 300 }, (_, at) => change('ACTIVATE', at + 2)));
  const { alarms } = await call('maintenance/alarm');
  expect((alarms as unknown[]).length).toBeLessThanOrEqual(256);
  expect(await change('DEACTIVATE', 2)).toHaveProperty('alarms.0.memberID', '2');
});

test('users and roles cannot grow beyond their limits, and those beyond them keep working', async () => {
  const etcd = await started({ bcryptCost: 4 });
  const call = jsonClient(etcd);
  const refusal = (text: string) => ({ code: 9, message: expect.stringContaining(text) });
  const add = (name: string) => call('auth/user/add', { name, password: 'secret' });
  const importUsers = async (first: number, length: number) => {
    const user = { password: 'x'.repeat(60), roles: ['all'] };
    const changes = Array.from({ length }, (_, at) => accountChanges.user(`user${first + at}`, user));
    await storeOf(await etcd.leader())?.node.submit(encodeSetMetadata(changes));
  };
  await call('auth/role/add', { name: 'all' });
  await importUsers(0, 9_999);
  expect(await add('root')).toHaveProperty('header');
  expect(await add('more')).toMatchObject(refusal('10001 users'));
  await importUsers(9_999, 10);
  expect(await call('auth/user/grant', { user: 'root', role: 'root' })).toHaveProperty('header');
  const grant = (letter: string) =>
    call('auth/role/grant', { name: 'all', perm: { key: btoa(letter.repeat(400_000)) } });
  expect(await grant('a')).toHaveProperty('header');
  expect(await grant('b')).toMatchObject(refusal('of 1048576 bytes are allowed'));
  expect(await call('auth/role/delete', { role: 'all' })).toHaveProperty('header');
  await importUsers(20_000, 10_000);
  expect(await call('auth/user/changepw', { name: 'root', password: 'new' })).toHaveProperty('header');
  await call('auth/enable');
  const { token } = await call('auth/authenticate', { name: 'root', password: 'new' });
  const root = jsonClient(etcd, { authorization: String(token) });
  expect(await root('auth/user/delete', { name: 'user0' })).toHaveProperty('header');
  expect(await root('auth/user/list')).toHaveProperty('users.length', 20_009);
});

test('the search for a free watch id skips a long run of taken ones', async () => {
  const { endpoint } = await started();
  const ids = [...Array.from({ length: 1500 }, (_, at) => at + 1), 0, 0];
  const body = ids.map((id) => JSON.stringify({ create_request: { key: 'eA==', watch_id: id } })).join('');
  const response = await fetch(`${endpoint}/v3/watch`, { method: 'POST', body });
  let text = '';
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk);
    if (text.split('\n').length > ids.length) break;
  }
  expect(text.split('\n')[ids.length - 1]).toContain('"watch_id":"2002"');
});
