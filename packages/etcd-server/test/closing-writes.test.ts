/** What `close` of a client does with its writes in flight. */
import type { Client, Keys, Session } from '@synod/etcd-client';
import { expect, it, vi } from 'vitest';
import { type Link, open, pass, sleep } from './fake-time.js';

it.each<[string, (keys: Keys<unknown>, client: Client, session: Session) => Promise<unknown>, unknown]>([
  ['put', (keys) => keys.put('k', 2), 2],
  ['put with ttlMs', (keys) => keys.put('k', 2, { ttlMs: 60_000 }), 2],
  [
    'update with a session',
    (keys, _, session) => keys.update('k', () => sleep(1).then(() => 2), { session }),
    undefined,
  ],
  ['delete', (keys) => keys.delete('k'), undefined],
  ['clear', (keys) => keys.clear(), undefined],
  ['txn', (keys, client) => client.txn({ write: [keys.putting('k', 2)] }), 2],
])('%s finishes, also after an outage', async (_, write, expected) => {
  const link: Link = {};
  const client = open(link);
  const keys = client.keys('orders/');
  const session = await client.session({ ttlMs: 60_000 });
  await keys.put('k', 1);
  link.isCut = true;
  setTimeout(() => (link.isCut = false), 4000);
  await Promise.all([write(keys, client, session), client.close(), pass(7)]);
  expect((await open().keys('orders/').get('k'))?.value).toBe(expected);
});

it('a writer that does not stop is refused without an effect', async () => {
  const client = open();
  let written = 0;
  const write = async () => {
    for (; ; written++) await client.keys('orders/').put('k', written + 1);
  };
  await Promise.all([
    expect(write()).rejects.toMatchObject({ code: 'CLOSED', effect: 'none' }),
    client.close(),
  ]);
  expect((await open().keys('orders/').get('k'))?.value).toBe(written);
});

it.each([
  [{ timeoutMs: 2000 }, 2],
  [{ timeoutMs: 15_000 }, 15],
  [{}, 10],
])('close(%o) waits %i seconds for a write that cannot finish', async (limits, seconds) => {
  const client = open({ isCut: true });
  const ended = vi.fn();
  client.keys('orders/').put('k', 1, { timeoutMs: 60_000 }).catch(ended);
  const closed = client.close(limits);
  await pass(seconds - 0.1);
  expect(ended).not.toHaveBeenCalled();
  await Promise.all([closed, pass(1)]);
  expect(ended.mock.calls).toMatchObject([[{ code: 'CLOSED' }]]);
});
