/** Cases of the client for locks, elections and the service registry. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { balancedFetch } from '@synod/balancer/fetch';
import type { Client, Lock } from '@synod/etcd-client';
import { encodeFrame } from '@synod/etcd-client/internal/wire';
import { eventually } from '@synod/testing/internal/processes';
import { expect } from 'vitest';
import { aborted, collect, type Define, errorOf, range, record } from './target.js';

/** Lets twelve tasks take a lock, and returns the largest number of holders and the tokens. */
async function contend(client: Client, name: string, limit: number) {
  const seen = { inside: 0, most: 0, tokens: [] as number[] };
  const task = async () => {
    const lock = await client.lock(name, { limit });
    seen.most = Math.max(seen.most, ++seen.inside);
    seen.tokens.push(lock.token);
    await eventually(() => expect(seen.most).toBeGreaterThanOrEqual(limit));
    await client.keys(`${name}-data/`).put('token', lock.token, { when: [lock.guard] });
    seen.inside--;
    await lock.release();
  };
  await Promise.all(range(12).map(task));
  return seen;
}

const refusedClear = { code: 'REFUSED', effect: 'none', message: expect.stringContaining('includeLocks') };

export function locks(it: Define): void {
  it('trap 1: a waiter whose lease was revoked does not get the lock', async (fixture) => {
    // Without the watch on its own key, the waiter learns of the loss only when it is about to take the lock.
    const holder = await fixture.client.lock('trap1');
    const [holderKey = ''] = await fixture.keysUnder('trap1/');
    const waiter = fixture.intercepted((request, receiver, channel) =>
      request.method.method === 'Watch' && !request.frame.includes(holderKey)
        ? { resume() {}, cancel() {} }
        : channel.start(request, receiver),
    );
    const waiting = errorOf(waiter.lock('trap1', { ttlMs: 600_000 }));
    const [, lease] = await fixture.untilQueued('trap1', 2);
    await fixture.revoke(lease);
    await holder.release();
    expect(await waiting).toMatchObject({ code: 'SESSION_LOST' });
  });

  it('trap 3: tasks of one client exclude each other, and tokens grow', async ({ client }) => {
    const { most, tokens } = await contend(client, 'trap3', 1);
    expect(most).toBe(1);
    expect(tokens).toEqual([...new Set(tokens)].sort((left, right) => left - right));
  });

  it('trap 6: a wait that ends leaves no key, and a deleted key ends the lock', async (fixture) => {
    const { client } = fixture;
    const holder = await client.lock('trap6', { ttlMs: 600_000 });
    const stop = new AbortController();
    const waiting = errorOf(client.lock('trap6', { signal: stop.signal }));
    const [key = ''] = await fixture.untilQueued('trap6', 2);
    stop.abort('enough');
    expect(await waiting).toMatchObject({ code: 'ABORTED', cause: 'enough' });
    await expect(client.lock('trap6', { timeoutMs: 200 })).rejects.toMatchObject({ code: 'TIMED_OUT' });
    expect(await client.tryLock('trap6')).toBeUndefined();
    expect(await fixture.untilQueued('trap6', 1)).toEqual([key]);
    await client.keys('trap6/').delete(key);
    expect(await aborted(holder.signal)).toMatchObject({ code: 'SESSION_LOST' });
    await holder.release();
  });

  it('trap 11: a semaphore admits its limit, whichever holder leaves', async (fixture) => {
    const { client } = fixture;
    expect((await contend(client, 'trap11', 3)).most).toBe(3);
    const holders: Lock[] = [];
    for (const _ of range(3)) holders.push(await client.lock('trap11', { limit: 3 }));
    expect(await client.tryLock('trap11', { limit: 3 })).toBeUndefined();
    const waiting = client.lock('trap11', { limit: 3 });
    await fixture.untilQueued('trap11', 4);
    await holders[0]?.release();
    await Promise.all([await waiting, ...holders].map((lock) => lock.release()));
  });

  it('the lowest limit in the queue of a lock applies', async (fixture) => {
    const { client } = fixture;
    const exclusive = await client.lock('limits');
    expect(await client.tryLock('limits', { limit: 3 })).toBeUndefined();
    const waiting = client.lock('limits', { limit: 2, value: 'of two' });
    await fixture.untilQueued('limits', 2);
    await exclusive.release();
    const holders = [await waiting, await client.lock('limits', { limit: 3 })];
    expect(await collect(client.leader('limits'), 1)).toMatchObject([{ value: 'of two' }]);
    const third = client.lock('limits', { limit: 3, timeoutMs: 300 });
    await expect(third).rejects.toMatchObject({ code: 'TIMED_OUT' });
    await Promise.all(holders.map((lock) => lock.release()));
  });

  it('a key that was rewritten without its lease contends until that lease ends', async (fixture) => {
    const { client } = fixture;
    const keys = client.keys('detached/', 'text');
    await client.txn({ write: range(128).map((at) => keys.putting(`a${at}`, '')) });
    await client.txn({ write: range(128).map((at) => keys.putting(`b${at}`, '')) });
    const session = await client.session();
    const name = session.id.toString(16);
    await fixture.admin.call('Put', { key: Buffer.from(`detached/${name}`), lease: session.id }, {});
    await keys.put(name, 'proclaimed');
    expect(await client.tryLock('detached')).toBeUndefined();
    expect(await collect(client.leader('detached'), 1)).toMatchObject([{ value: 'proclaimed' }]);
    const waiting = client.withLock('detached', () => session.signal.aborted);
    await fixture.untilQueued('detached', 258);
    await session.close();
    expect(await waiting).toBe(true);
  });

  it('clear spares the keys of locks, and no other key can pass for one', async (fixture) => {
    const { client } = fixture;
    const cache = client.keys('cache/', 'text');
    const session = await client.session();
    const locks = [await client.lock('cache'), await client.lock('cache/m')];
    const from = await cache.put('', 'first', { session });
    await client.txn({ write: ['g', 'm/z', 'z'].map((key) => cache.putting(key, '')) });
    const refused = cache.clear({ when: [cache.unchanged('g', undefined)] });
    await expect(refused).rejects.toMatchObject({ code: 'CONDITION_FAILED' });
    expect(await cache.clear({ when: locks.map(({ guard }) => guard) })).toBe(4);
    expect((await collect(cache.watch({ from }), 3))[2]?.changes).toHaveLength(4);
    expect(await fixture.keysUnder('cache/')).toHaveLength(2);
    const name = session.id.toString(16);
    for (const write of [
      () => cache.put(name, '', { session }),
      () => cache.update(name, () => '', { session }),
    ])
      await expect(write()).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    await Promise.all([session.close(), ...locks.map((lock) => lock.release())]);
  });

  it('clear refuses and deletes nothing while new locks keep arriving', async (fixture) => {
    const locks = [await fixture.client.lock('busy/0')];
    const client = fixture.intercepted((request, receiver, channel) => {
      if (request.method.method !== 'Txn') return channel.start(request, receiver);
      void fixture.client.lock(`busy/${locks.length}`).then((lock) => {
        locks.push(lock);
        channel.start(request, receiver);
      });
      return { resume() {}, cancel() {} };
    });
    const data = fixture.client.keys('busy/');
    const modRevision = await data.put('data', 1);
    await fixture.client.txn({ write: range(128).map((at) => data.putting(`more${at}`, 1)) });
    const when = [data.unchanged('data', { modRevision })];
    await expect(client.keys('busy/').clear({ when })).rejects.toMatchObject(refusedClear);
    expect(await fixture.keysUnder('busy/')).toHaveLength(129 + locks.length);
    expect(await client.keys('busy/').clear({ when, includeLocks: true })).toBe(129 + locks.length);
    expect(await fixture.keysUnder('busy/')).toEqual([]);
    await Promise.all(locks.map((lock) => lock.release()));
  });

  it('clear spares as many locks as one transaction can, and refuses more', async (fixture) => {
    const data = fixture.client.keys('many/');
    await using session = await fixture.client.session();
    const hold = (name: number) =>
      fixture.admin.call(
        'Put',
        { key: Buffer.from(`many/${name}/${session.id.toString(16)}`), lease: session.id },
        {},
      );
    await Promise.all(range(126).map(hold));
    const clear = async () => {
      const modRevision = await data.put('data', 1);
      return await data.clear({ when: [data.unchanged('data', { modRevision })] });
    };
    expect(await clear()).toBe(1);
    await hold(126);
    await expect(clear()).rejects.toMatchObject(refusedClear);
    expect(await fixture.keysUnder('many/')).toHaveLength(128);
  });

  it('under synod/, clear spares only the keys that name the owners of jobs', async (fixture) => {
    const keys = fixture.client.keys('synod/');
    await using session = await fixture.client.session();
    const owners = ['schedule-authors/cleared', 'schedule-runs/cleared', 'shares/cleared'];
    for (const key of [...owners, 'cache/cleared', 'scheduler/cleared']) await keys.put(key, 1, { session });
    for (const key of owners) expect(await fixture.client.keys(`synod/${key}`).clear()).toBe(0);
    for (const name of ['cache', 'scheduler'])
      expect(await fixture.client.keys(`synod/${name}/`).clear()).toBe(1);
  });

  it('trap 12: data, a service and other locks under a name do not block it', async (fixture) => {
    const client = fixture.connect();
    const data = client.keys('trap12/');
    await client.txn({ write: range(40).map((at) => data.putting(`${at}`, { Addr: 'host:1' })) });
    await client.register('trap12', { address: 'host:1' });
    const inner = await client.lock('trap12/7');
    expect(await collect(client.leader('trap12'), 1)).toEqual([undefined]);
    const holder = await client.tryLock('trap12', { value: 'first' });
    await data.put('later', { Addr: 'host:1' });
    expect([(await collect(data.list())).length, (await data.mirror()).current.size]).toEqual([42, 42]);
    expect(await collect(client.leader('trap12'), 1)).toMatchObject([{ value: 'first' }]);
    expect(await client.tryLock('trap12')).toBeUndefined();
    await expect(client.lock('trap12', { timeoutMs: 200 })).rejects.toMatchObject({ code: 'TIMED_OUT' });
    await Promise.all([inner.release(), holder?.release(), client.withLock('trap12', () => {})]);
  });

  it('of many attempts at a free lock, one gets it and the others write no key', async ({ client }) => {
    const from = (await client.keys('').revision()) + 1;
    const locks = await Promise.all(range(12).map(() => client.tryLock('attempts')));
    await Promise.all(locks.map((lock) => lock?.release()));
    const events = await collect(client.keys('attempts/', 'text').watch({ from }), 2);
    expect(events.map(({ changes }) => changes[0]?.type)).toEqual(['put', 'delete']);
    expect(locks.filter(Boolean)).toHaveLength(1);
  });

  it('a long queue keeps few keys in the store, and every waiter gets its turn', async (fixture) => {
    const { client } = fixture;
    const holder = await client.lock('queue');
    const waiting = range(20).map((at) =>
      client.withLock('queue', async () => [at, (await fixture.keysUnder('queue/')).length]),
    );
    await fixture.untilQueued('queue', 9);
    await holder.release();
    for (const [at, outcome] of (await Promise.all(waiting)).entries())
      expect(outcome).toEqual([at, expect.toSatisfy((keys) => keys <= 9)]);
    await expect(client.withLock('queue', () => Promise.reject(new Error('a bug')))).rejects.toThrow('a bug');
    expect(await fixture.keysUnder('queue/')).toEqual([]);
  });

  it('trap 16: a holder learns of a revocation although renewals succeed', async (fixture) => {
    const client = fixture.intercepted((request, receiver, channel) => {
      if (request.method.method !== 'LeaseKeepAlive') return channel.start(request, receiver);
      setImmediate(() => [
        receiver.onFrame(encodeFrame(request.method.response, { TTL: 10 })),
        receiver.onEnd(),
      ]);
      return { resume() {}, cancel() {} };
    });
    const lock = await client.lock('trap16');
    await fixture.revoke((await fixture.keysUnder('trap16/'))[0]);
    expect(await aborted(lock.signal)).toMatchObject({
      code: 'SESSION_LOST',
      message: expect.stringContaining('deleted'),
    });
  });
}

export function elections(it: Define): void {
  it('a deposed leader stops its work and campaigns again', async (fixture) => {
    const { client } = fixture;
    const leaders = record(client.leader('election'), fixture);
    const campaign = (value: string) => {
      const stop = new AbortController();
      const work = async ({ signal }: Lock) => Promise.reject(await aborted(signal));
      const leading = client.lead('election', work, { value, signal: stop.signal });
      return () => Promise.all([stop.abort(), leading]);
    };
    const untilSeen = (...values: unknown[]) =>
      eventually(() => expect(leaders.map((leader) => leader?.value)).toEqual(values));
    await untilSeen(undefined);
    const stopA = campaign('a');
    await untilSeen(undefined, 'a');
    const stopB = campaign('b');
    await fixture.revoke((await fixture.untilQueued('election', 2))[0]);
    await untilSeen(undefined, 'a', 'b');
    await fixture.untilQueued('election', 2);
    await stopB();
    await untilSeen(undefined, 'a', 'b', 'a');
    await stopA();
    await untilSeen(undefined, 'a', 'b', 'a', undefined);
  });

  it('a leader resigns only when its work has ended, however it ends', async (fixture) => {
    const client = fixture.connect();
    await client.lead('resign', () => 'done');
    let runs = 0;
    await client.lead('resign', () => ++runs > 1 || Promise.reject(new Error('a bug')));
    expect([runs, fixture.warnings]).toEqual([2, [expect.stringContaining('a bug')]]);
    await client.lead('resign', async ({ signal, guard }) => {
      await expect(client.lead('resign', () => {}, { timeoutMs: 100 })).rejects.toMatchObject({
        code: 'TIMED_OUT',
      });
      void client.close();
      await aborted(signal);
      await fixture.client.keys('resign-data/').put('last', 1, { when: [guard] });
    });
    expect(await fixture.keysUnder('resign-data/')).toEqual(['last']);
    await fixture.untilQueued('resign', 0);
  });
}

export function registry(it: Define): void {
  it('trap 10: discovery ignores invalid entries and other services', async (fixture) => {
    const client = fixture.connect();
    await client.keys('trap10/', 'text').put('broken', '{');
    await client.keys('trap10/').put('heavy', { Addr: 'host:9', Metadata: { weight: -1 } });
    for (const key of ['go', 'go-again'])
      await client.keys('trap10/').put(key, { Op: 0, Addr: 'host:2', Metadata: null });
    for (const service of ['trap102', 'trap10/admin']) await client.register(service, { address: 'host:3' });
    await client.register('trap10', { address: 'https://host:1/v1', weight: 2, metadata: { zone: 'a' } });
    expect((await collect(client.discover('trap10'), 1))[0]).toEqual([
      { id: 'http://host:2', url: 'http://host:2', address: 'host:2' },
      {
        id: 'https://host:1/v1',
        url: 'https://host:1/v1',
        address: 'https://host:1/v1',
        weight: 2,
        metadata: { zone: 'a' },
      },
    ]);
    expect(fixture.warnings).toEqual([
      expect.stringContaining('trap10/broken'),
      expect.stringContaining('weight is -1'),
    ]);
  });

  it('of the entries with one address, discovery reports the one that was written last', async ({
    client,
  }) => {
    for (const [weight, key] of ['a', 'c', 'b'].entries())
      await client.keys('listed-twice/').put(key, { Addr: 'host:1', Metadata: { weight } });
    expect(await collect(client.discover('listed-twice'), 1)).toMatchObject([[{ weight: 2 }]]);
  });

  it('requests go to the instances that are ready', async (fixture) => {
    const { client } = fixture;
    const ready = new Set(['a']);
    for (const name of ['a', 'b']) {
      const server = createServer((_, response) => response.setHeader('connection', 'close').end(name));
      await once(fixture.closing(server).listen(0, '127.0.0.1'), 'listening');
      const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
      const listed = fixture.closing(
        await client.register('web', { address }, { isReady: () => ready.has(name), checkIntervalMs: 20 }),
      );
      expect(listed.isListed).toBe(name === 'a');
    }
    const get = fixture.closing(balancedFetch(client.discover('web')));
    const ask = async () => await (await get('/')).text();
    expect(await ask()).toBe('a');
    ready.add('b').delete('a');
    await eventually(async () => expect([await ask(), get.balancer.status().length]).toEqual(['b', 1]));
    await client.keys('web/').clear();
    await fixture.untilQueued('web', 1);
  });
}
