/** Ids, names and lists that a client chooses cannot make lookups slow. */
import { eventually } from '@synod/testing/processes';
import { expect, test } from 'vitest';
import { jsonClient, started } from './support/clients.js';
import { recordKeys } from './support/hashed-keys.js';

test('no id, key or name is used in a form that V8 hashes without a seed', async () => {
  const etcd = await started({ settings: { bcryptCost: 4 } });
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
