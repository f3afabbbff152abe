/** The growth of the client and the store. Both run in this process, so a row has the costs of both. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '@synod/etcd-client';
import { startEtcd } from '@synod/etcd-server';
import { HttpClient } from '@synod/etcd-tests';
import { concurrently } from '../../measuring.js';
import { type GrowthCase, numbered, type Subject } from './measure-growth.js';

type Prepare = (client: Client, size: number, endpoint: string) => Promise<Subject>;

function onStore(item: string, grows: string, size: number, prepare: Prepare): GrowthCase {
  return {
    item,
    grows,
    size,
    async open(count) {
      const etcd = await startEtcd();
      const client = connect(etcd.endpoints, { timeoutMs: 60_000 });
      const subject = await prepare(client, count, etcd.endpoint);
      const close = async () => {
        await subject.close?.();
        await client.close();
        await etcd.close();
      };
      return { ...subject, close };
    },
  };
}

async function fill(client: Client, size: number) {
  const keys = client.keys<number>('users/');
  await concurrently(size / 100, 8, (batch) =>
    client.txn({ write: numbered(100, (number) => keys.putting(`${100 * batch + number}`, 0)) }),
  );
  return keys;
}

interface Line {
  readonly id: number;
  readonly text: string;
  readonly isDone?: boolean;
}

/** A schema that trims a text and has a default in each row. */
const lines = {
  '~standard': {
    validate: (rows: unknown) => ({
      value: (rows as Line[]).map(
        ({ id, text, isDone = false }): Line => ({ id, text: text.trim(), isDone }),
      ),
    }),
  },
};

/** The cases. */
export const clientCases: readonly GrowthCase[] = [
  onStore('put and get', 'keys', 2000, async (client, size) => {
    const keys = await fill(client, size);
    return { run: (turn) => keys.put(`${turn % size}`, turn).then(() => keys.get(`${turn % size}`)) };
  }),
  onStore('list a key', 'keys', 2000, async (client, size) => {
    const keys = await fill(client, size);
    const run = async () => {
      for await (const _ of keys.list());
    };
    return { run, items: size };
  }),
  onStore('put', 'calls in flight', 100, async (client, size) => {
    const keys = client.keys<number>('users/');
    return { run: (turn) => Promise.all(numbered(size, (id) => keys.put(`${id}`, turn))), items: size };
  }),
  onStore('put a row that a schema normalizes', 'rows in a value', 500, async (client, size) => {
    const keys = client.keys('lists/', lines);
    const rows = numbered(size, (id) => ({ id, text: ' milk ', isDone: false }));
    return { run: () => keys.put('a', rows), items: size };
  }),
  onStore('put a mirrored key', 'keys', 2000, async (client, size) => {
    const keys = await fill(client, size);
    await keys.mirror();
    return { run: (turn) => keys.put(`${turn % size}`, turn) };
  }),
  onStore('put an unwatched key', 'watches', 300, async (client, size) => {
    await concurrently(size, 64, (id) => client.keys(`watched/${id}/`).mirror());
    const keys = client.keys<number>('users/');
    return { run: (turn) => keys.put('a', turn) };
  }),
  onStore('lock and unlock', 'other locks', 100, async (client, size) => {
    // The long TTL and the pause keep the renewals and the starting watches of these locks out of the measurement.
    const locks = await Promise.all(numbered(size, (id) => client.lock(`held-${id}`, { ttlMs: 600_000 })));
    await sleep(1000);
    return {
      run: () => client.withLock('free', () => {}),
      close: () => Promise.all(locks.map((lock) => lock.release())),
    };
  }),
  onStore('pass a lock on', 'waiters', 30, async (client, size) => ({
    run: () => Promise.all(numbered(size, () => client.withLock('busy', () => {}))),
    items: size,
  })),
  onStore('discover a change', 'instances', 100, async (client, size) => {
    const entries = client.keys('api/');
    const put = (id: number, weight: number) =>
      entries.put(`host-${id}:80`, { Addr: `host-${id}:80`, Metadata: { weight } });
    await concurrently(size, 64, (id) => put(id, 1));
    const lists = client.discover('api')[Symbol.asyncIterator]();
    await lists.next();
    return { run: (turn) => Promise.all([put(0, 2 + turn), lists.next()]), close: () => lists.return?.() };
  }),
  onStore('grant a permission', 'permissions of the role', 50, async (_, size, endpoint) => {
    const http = new HttpClient();
    const post = async (method: string, request: object) => {
      const { status, body } = await http.send(
        'POST',
        `${endpoint}/v3/auth/role/${method}`,
        JSON.stringify(request),
      );
      if (status !== 200) throw new Error(`${method} returned ${status}: ${body}`);
    };
    const grant = (id: number) => post('grant', { name: 'app', perm: { key: btoa(`key-${id % size}`) } });
    await post('add', { name: 'app' });
    await concurrently(size, 8, grant);
    return { run: grant };
  }),
];
