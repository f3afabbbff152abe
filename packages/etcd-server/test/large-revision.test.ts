/** A revision with many changes, as the client of an embedded store sees it. */
import { expect, test } from 'vitest';
import { startEtcd } from '../src/index.js';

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
