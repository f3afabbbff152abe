/** The client's locks exclude each other on a real store, in virtual time. */
import type { Lock } from '@synod/etcd-client';
import { createClient } from '@synod/etcd-client/internal';
import type { Channel } from '@synod/etcd-client/internal/wire';
import { expect, it } from 'vitest';
import { channelOf, clients, open, pass } from './fake-time.js';

const writeUnder = ({ guard }: Lock) =>
  open()
    .keys('')
    .put('work', 1, { when: [guard] });

it.each([1, 2])(
  'a contender waits for older ones, and then gets a larger token (limit %i)',
  async (limit) => {
    const locks: Lock[] = [];
    for (let count = 0; count < 4; count++) {
      void open()
        .lock('job', { limit })
        .then((lock) => locks.push(lock));
      await pass(0.1);
      // Data between the contenders must not hide the older ones.
      await open().keys('job/').put(`data-${count}`, 1);
    }
    let lastToken = 0;
    for (let count = 0; count < 4; count++) {
      expect(locks).toHaveLength(Math.min(4, count + limit));
      const lock = locks[count] ?? expect.unreachable();
      expect(lock.token).toBeGreaterThan(lastToken);
      lastToken = lock.token;
      await Promise.all([lock.release(), pass(0.1)]);
    }
  },
);

it.each([1, 2])('a contender that only tries does not exceed a limit of %i', async (limit) => {
  const locks = await Promise.all([open(), open(), open()].map((client) => client.tryLock('job', { limit })));
  expect(locks.filter((lock) => lock !== undefined)).toHaveLength(limit);
});

it('a contender whose key is gone does not get the lock', async () => {
  const holder = await open().lock('job');
  const outcome = open()
    .lock('job', { value: 'waiter' })
    .catch((error: unknown) => error);
  // The waiter does not watch its own key yet.
  await pass(0.1);
  const keys = open().keys('job/', 'text');
  for await (const { key, value } of keys.list()) if (value === 'waiter') await keys.delete(key);
  await Promise.all([holder.release(), pass(0.1)]);
  expect(await outcome).toMatchObject({ code: 'SESSION_LOST' });
});

it('a contender that repeats its request gets the create revision of its key as its token', async () => {
  const keys = open().keys('');
  const revision = await keys.revision();
  const onWritten = () => {
    void keys.put('other', 1);
    return true;
  };
  const [lock] = await Promise.all([open({ onWritten }).lock('job'), pass(1)]);
  expect(lock.token).toBe(revision + 1);
});

it('a release aborts the signal at once, and the guard fails afterwards', async () => {
  const lock = await open().lock('job');
  const released = lock.release();
  expect(lock.signal.aborted).toBe(true);
  await released;
  await expect(writeUnder(lock)).rejects.toMatchObject({ code: 'CONDITION_FAILED' });
});

it('a release that arrives again does not delete the key of a later lock on the same lease', async () => {
  const channel = channelOf({});
  let repeatLast = () => {};
  const start: Channel['start'] = (request, receiver) => {
    repeatLast = () => void channel.start(request, { onFrame: () => true, onEnd() {} });
    return channel.start(request, receiver);
  };
  const client = createClient([{ ...channel, start }], { onWarning() {} });
  clients.push(client);
  // The second of two quick releases keeps its lease for the next lock.
  for (let count = 0; count < 2; count++) await client.withLock('job', () => {});
  const repeatRelease = repeatLast;
  const lock = await client.lock('job');
  repeatRelease();
  await pass(0.1);
  await expect(writeUnder(lock)).resolves.toBeGreaterThan(lock.token);
});

it('a second call of release does not end a later lock on the same lease', async () => {
  const client = open();
  await client.withLock('job', () => {});
  const earlier = await client.lock('job');
  await earlier.release();
  const lock = await client.lock('job');
  await earlier.release();
  await expect(writeUnder(lock)).resolves.toBeGreaterThan(lock.token);
});

it('a request that a proxy has repeated cannot create its key again after the release', async () => {
  const channel = channelOf({});
  let repeat: (() => void) | undefined = () => {};
  const start: Channel['start'] = (request, receiver) => {
    if (repeat === undefined && request.method.method === 'Txn') {
      repeat = () => void channel.start(request, { onFrame: () => true, onEnd() {} });
      repeat();
    }
    return channel.start(request, receiver);
  };
  const client = createClient([{ ...channel, start }], { onWarning() {} });
  clients.push(client);
  await client.withLock('job', () => {});
  repeat = undefined;
  const repeatAgain = await client.withLock('job', () => repeat);
  repeatAgain?.();
  await pass(0.1);
  expect(await open().tryLock('job')).toBeDefined();
});
