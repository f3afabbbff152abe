import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '@synod/testing/internal/processes';
import { expect } from 'vitest';
import { broken, collect, type Define, range, record } from './target.js';

export function largeAmounts(it: Define): void {
  it('trap 8: a watch that is cut while it catches up skips and repeats nothing', async (fixture) => {
    const { client } = fixture;
    const numbers = client.keys<number>('trap8/');
    const from = (await numbers.revision()) + 1;
    // Leases of other tests may expire in between, which takes revisions as well.
    const written: number[] = [];
    // etcd sends at most 1,000 revisions at a time.
    for (const hundred of range(11))
      await Promise.all(
        range(100).map(async (at) => {
          const write = range(3).map((part) => numbers.putting(`${hundred}/${at}/${part}`, at));
          written.push((await client.txn({ write })).revision);
        }),
      );
    // The first stream breaks after it was created, and each later one after its first events.
    let streams = 0;
    const cut = fixture.intercepted((request, receiver, channel) => {
      if (request.method.method !== 'Watch') return channel.start(request, receiver);
      let frames = Math.min(++streams, 2);
      const onFrame = (frame: Buffer) => {
        receiver.onFrame(frame);
        if (--frames === 0) [exchange.cancel(), receiver.onEnd(broken)];
        return true;
      };
      const exchange = channel.start(request, { onFrame, onEnd: (error) => receiver.onEnd(error) });
      return exchange;
    });
    const batches = await collect(cut.keys('trap8/').watch({ from }), 1100);
    expect(batches.map(({ revision, changes }) => [revision, changes.length])).toEqual(
      written.sort((a, b) => a - b).map((revision) => [revision, 3]),
    );
    expect(streams).toBeGreaterThan(1);
  });

  it('all pages of a list come from one revision', async ({ client }) => {
    const numbers = client.keys<number>('trap8/');
    const listed = new Set<string>();
    for await (const { key } of numbers.list()) if (listed.add(key).size === 1) await numbers.clear();
    expect(listed.size).toBe(3300);
  });

  it('trap 17: a slow reader of a watch holds little, and delays no renewal', async (fixture) => {
    const seen = { bytes: 0, renewals: 0 };
    const client = fixture.intercepted((request, receiver, channel) => {
      const onFrame = (frame: Buffer) => {
        if (request.method.method === 'Watch') seen.bytes += frame.length;
        if (request.method.method === 'LeaseKeepAlive') seen.renewals++;
        return receiver.onFrame(frame);
      };
      return channel.start(request, { onFrame, onEnd: (...outcome) => receiver.onEnd(...outcome) });
    });
    const blobs = client.keys('trap17-slow/', 'bytes');
    const watch = blobs.watch({ from: await blobs.put('a', new Uint8Array()) })[Symbol.asyncIterator]();
    await watch.next();
    for (const _ of range(20)) await blobs.put('a', new Uint8Array(200_000));
    await client.session({ ttlMs: 4000 });
    await eventually(() => expect(seen.renewals).toBeGreaterThan(0));
    expect(seen.bytes).toBeLessThan(2_000_000);
    for (const _ of range(20)) expect((await watch.next()).done).toBe(false);
  });
}

export function compaction(it: Define): void {
  it('trap 9: a mirror and a registration recover from a compaction and an expiry', async (fixture) => {
    const proxy = await fixture.proxy();
    const cutOff = fixture.connect([proxy.url]);
    const dead = await fixture.client.session();
    await fixture.client.keys('trap9/').put('host:1', { Addr: 'host:1' }, { session: dead });
    await cutOff.register('trap9', { address: 'host:2' }, { ttlMs: 2000, timeoutMs: 60_000 });
    const lists = record(cutOff.discover('trap9'), fixture);
    const untilListed = (...addresses: string[]) =>
      eventually(() => expect(lists.at(-1)?.map(({ address }) => address)).toEqual(addresses));
    await untilListed('host:1', 'host:2');
    proxy.dropUntilReset('both');
    await dead.close();
    await fixture.untilQueued('trap9', 0);
    await fixture.compact();
    proxy.reset();
    await untilListed('host:2');
  });

  it('trap 15: a compaction exactly at a deletion does not hide it', async (fixture) => {
    const { client } = fixture;
    const proxy = await fixture.proxy();
    const cutOff = fixture.connect([proxy.url]);
    const holder = await client.lock('trap15');
    const waiting = cutOff.lock('trap15', { ttlMs: 60_000 });
    await fixture.untilQueued('trap15', 2);
    const mirror = await cutOff.keys('trap15/', 'text').mirror();
    proxy.dropUntilReset('both');
    await holder.release();
    const from = await client.keys('').revision();
    await fixture.compact(from);
    await expect(collect(client.keys('trap15/').watch({ from }), 1)).rejects.toMatchObject({
      code: 'COMPACTED',
    });
    await expect(collect(client.keys('trap15/').list({ revision: from - 1 }))).rejects.toMatchObject({
      code: 'COMPACTED',
    });
    proxy.reset();
    expect((await waiting).isHeld).toBe(true);
    await eventually(() => expect(mirror.current.size).toBe(1));
  });
}

export function authentication(it: Define): void {
  it('trap 14: the client logs in, and again when its token has expired', async (fixture) => {
    const { admin } = fixture;
    const proxy = await fixture.proxy();
    const user = { name: 'app', password: 'secret' };
    const early = fixture.connect(fixture.target.urls, { user }).keys<number>('app/');
    await eventually(() => early.put('n', 0));
    for (const name of ['root', 'app']) {
      await admin.call('AuthUserAdd', { name, password: 'secret', options: {} });
      await admin.call('AuthRoleAdd', { name });
      await admin.call('AuthUserGrantRole', { user: name, role: name });
    }
    await admin.call('AuthRoleGrantPermission', {
      name: 'app',
      perm: { permType: 2, key: Buffer.from('app/'), rangeEnd: Buffer.from('app0') },
    });
    await admin.call('AuthEnable', {});

    const app = fixture.connect([proxy.url], { user });
    const seen = record(app.keys('app/').watch({ from: await early.put('n', 1) }), fixture);
    await eventually(() => expect(seen).toHaveLength(1));
    const denied = { code: 'PERMISSION_DENIED', effect: 'none' };
    await expect(app.keys('other/').put('n', 1)).rejects.toMatchObject(denied);
    await expect(collect(app.keys('other/').watch({ from: 1 }))).rejects.toMatchObject(denied);
    await expect(app.lead('other', () => {})).rejects.toMatchObject(denied);
    for (const options of [{}, { user: { name: 'app', password: 'wrong' } }])
      await expect(fixture.connect(fixture.target.urls, options).keys('app/').get('n')).rejects.toMatchObject(
        { code: 'UNAUTHENTICATED' },
      );

    await sleep(3200);
    proxy.reset();
    await early.put('n', 2);
    await eventually(() => expect(seen).toHaveLength(2));
    await (await app.lock('app/lock')).release();
    expect(fixture.warnings).toEqual([]);
  });
}
