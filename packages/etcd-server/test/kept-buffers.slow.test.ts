/** What lives long in a node or its client keeps neither a slab of Node's buffer pool nor a read buffer of a socket. */
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { connect } from '@synod/etcd-client';
import { eventually } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished } from 'vitest';
import { started } from './support/clients.js';

const count = 30;
const ttlMs = 600_000;

function bufferBytes(): number {
  // The second collection waits until the buffers that the first has found are freed.
  setFlagsFromString('--expose-gc');
  runInNewContext('gc(); gc()');
  return process.memoryUsage().arrayBuffers;
}

/** Starts a store. `expectCheap` keeps the results of `make`, with more than a slab of responses between any two. */
async function busyStore() {
  const { endpoint } = await started();
  const client = connect(endpoint, { timeoutMs: 60_000 });
  const pages = client.keys('pages/', 'text');
  await pages.put('home', 'x'.repeat(3000));
  const read = () => Promise.all(Array.from({ length: 22 }, () => pages.get('home')));
  async function expectCheap<Kept>(make: (name: string) => Kept | Promise<Kept>): Promise<Kept[]> {
    const kept = [await make('first')];
    await read();
    const before = bufferBytes();
    for (let at = 0; at < count; at++) {
      kept.push(await make(`name${at}`));
      await read();
    }
    await eventually(() => expect((bufferBytes() - before) / count).toBeLessThan(16_000));
    return kept;
  }
  const abort = new AbortController();
  onTestFinished(async () => {
    abort.abort();
    await client.close({ timeoutMs: 1 });
  });
  return { endpoint, client, read, expectCheap, signal: abort.signal };
}

it('held locks', async () => {
  const { client, expectCheap } = await busyStore();
  const locks = await expectCheap((name) => client.lock(name, { ttlMs }));
  await Promise.all(locks.map((lock) => lock.release()));
});

it('idle connections, after their first call', async () => {
  const { endpoint, expectCheap } = await busyStore();
  await expectCheap(async (name) => {
    const client = connect(endpoint);
    onTestFinished(() => client.close());
    await client.keys('pages/', 'text').get(name);
  });
});

it('prefixes, and values of the format bytes', async () => {
  const { client, expectCheap } = await busyStore();
  await expectCheap(async (name) => {
    const keys = client.keys(`${name}/`, 'bytes');
    await keys.put('key', new Uint8Array(100));
    return [keys, await keys.get('key')];
  });
});

it('mirrors that have received a change', async () => {
  const { client, expectCheap, signal } = await busyStore();
  await expectCheap(async (name) => {
    const keys = client.keys(`${name}/`, 'text');
    const mirror = await keys.mirror({ signal });
    await keys.put('key', 'value');
    await eventually(() => expect(mirror.current.size).toBe(1));
    return mirror;
  });
});

it('the changes that wait for a slow watch, which arrive whole and in order', async () => {
  const { client, read, expectCheap, signal } = await busyStore();
  const keys = client.keys('watched/', 'text');
  const from = (await keys.put('key', '')) + 1;
  const values = ['first', 'é'.repeat(50_000), 'é'.repeat(50_000)];
  const changes = keys.watch({ signal, from })[Symbol.asyncIterator]();
  const first = changes.next();
  for (const value of values) await keys.put('key', value);
  await first;
  const small = await expectCheap(async (name) => {
    let isWritten = false;
    const readMeanwhile = async () => {
      while (!isWritten) await read();
    };
    const write = () => keys.put('key', `${name} é`).finally(() => (isWritten = true));
    await Promise.all([readMeanwhile(), readMeanwhile(), write()]);
    return `${name} é`;
  });
  for (const value of [...values.slice(1), ...small])
    expect((await changes.next()).value).toMatchObject({ changes: [{ value }] });
});

it.each([
  ['unfinished requests', '/etcdserverpb.KV/Range', [0, 0]],
  ['calls that wait for a lock', '/v3lockpb.Lock/Lock', [0, 0, 0, 0, 3, 10, 1, 97]],
])('%s', async (_, path, bytes) => {
  const { endpoint, expectCheap } = await busyStore();
  const session = connectHttp2(endpoint).on('error', () => {});
  onTestFinished(() => session.destroy());
  await once(session, 'connect');
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' };
  await expectCheap(async () => {
    const stream = session.request(headers).on('error', () => {});
    await new Promise((resolve) => stream.write(Uint8Array.from(bytes), resolve));
  });
});

it('registrations', async () => {
  const { client, expectCheap } = await busyStore();
  await expectCheap((name) => client.register(name, { address: '127.0.0.1:1' }, { ttlMs }));
});
