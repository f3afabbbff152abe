/** A revision with many changes, as the client sees it. */
import { decode, prefixBytes } from '@synod/etcd-client/internal/wire';
import { expect, test } from 'vitest';
import { startEtcd } from '../src/index.js';
import { relayedClient, started } from './support/clients.js';

test('a watch joins the fragments of a revision', async () => {
  const etcd = await startEtcd({ requestBytesMax: 2048 });
  try {
    const keys = etcd.client.keys('many/');
    await Promise.all(Array.from({ length: 100 }, (_, index) => keys.put(String(index), 'value')));
    const from = (await keys.revision()) + 1;
    const range = JSON.stringify({ key: btoa('many/'), range_end: btoa('many0') });
    await fetch(`${etcd.endpoint}/v3/kv/deleterange`, { method: 'POST', body: range });
    await keys.put('last', 'value');
    const lengths: number[] = [];
    for await (const { changes } of keys.watch({ from })) if (lengths.push(changes.length) === 2) break;
    expect(lengths).toEqual([100, 1]);
  } finally {
    await etcd.close();
  }
});

test('a watch gets fragments from Synod without the field that would ask etcd for them', async () => {
  const fragments: unknown[] = [];
  const client = relayedClient(await started({ requestBytesMax: 2048 }), ({ method, frame }, response) => {
    if (method.method !== 'Watch') return response;
    const isAsked = decode('WatchRequest', frame, prefixBytes).createRequest?.fragment;
    fragments.push({ isAsked, isSent: decode('WatchResponse', response, prefixBytes).fragment });
    return response;
  });
  const keys = client.keys('many/');
  for (const key of 'abc') await keys.put(key.repeat(1200), 1);
  await keys.clear();
  for await (const { changes } of keys.watch({ from: 1 })) if (changes.length === 3) break;
  expect(fragments).toContainEqual({ isAsked: false, isSent: true });
});
