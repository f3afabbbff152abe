/**
 * The behaviour of `@synod/etcd-client`, which must be the same on every store. The numbered traps are mistakes that were
 * reported in other clients or in etcd. Tests use different keys, so most run at once.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { balancedFetch } from '@synod/balancer/fetch';
import type { Client, Lock, Schema } from '@synod/etcd-client';
import { type Channel, type ChannelRequest, encodeFrame, RpcError, status } from '@synod/etcd-client/wire';
import { cleanUp, eventually, requireProgram, Subprocess } from '@synod/testing/processes';
import { afterAll, describe, expect, type TestContext, test } from 'vitest';
import { aborted, collect, errorOf, Fixture, type Interceptor, record, type Target } from './target.js';

type Body = (fixture: Fixture, context: TestContext) => Promise<void>;
type Define = (name: string, body: Body) => void;

interface SuiteOptions {
  /** Leaves out the tests that wait for timeouts or need other programs. */
  readonly isQuick?: boolean;
  /** A program without which the tests are skipped. */
  readonly program?: string;
}

/** Defines the tests for the store that `start` starts. */
export function describeClient(
  start: () => Promise<Target>,
  { isQuick = false, program }: SuiteOptions = {},
): void {
  let starting: Promise<Target> | undefined;
  const it: Define = (name, body) =>
    test(name, async (context) => {
      if (program !== undefined) requireProgram(context, program, 'etcd-server');
      starting ??= start();
      await body(new Fixture(await starting, context), context);
    });
  afterAll(async () => {
    await (await starting?.catch(() => undefined))?.close();
    await cleanUp();
  });
  describe.concurrent('side by side', () => {
    if (!isQuick) for (const define of [silentNetwork, otherProcesses]) define(it);
    for (const define of [keys, watches, locks, elections, registry, lostMessages]) define(it);
  });
  if (isQuick) return;
  describe('large amounts', () => largeAmounts(it));
  describe('compaction', () => compaction(it));
  describe('members that stop', () => stoppingMembers(it));
  describe('authentication', () => authentication(it));
}

/** Asynchronous, and with a conversion. */
const dated: Schema<{ at: Date }, { at: string }> = {
  '~standard': {
    async validate(value) {
      const at = new Date(Reflect.get(Object(value), 'at'));
      return Number.isNaN(at.getTime())
        ? { issues: [{ message: 'not a date', path: ['at'] }] }
        : { value: { at } };
    },
  },
};
const broken = new RpcError(status.unavailable, 'broken by the test');
const range = (length: number) => Array.from({ length }, (_, at) => at);

function keys(it: Define): void {
  it('values are JSON, text or bytes', async ({ client }) => {
    const json = client.keys<unknown>('formats/');
    const revision = await json.put('ä', { list: [1, null] });
    const entry = { key: 'ä', createRevision: revision, modRevision: revision };
    expect(await json.get('ä')).toEqual({ value: { list: [1, null] }, ...entry });
    expect(await client.keys('formats/', 'text').get('ä')).toEqual({ value: '{"list":[1,null]}', ...entry });
    const bytes = Uint8Array.of(255, 0);
    const putting = client.keys('formats/', 'bytes').put('raw', bytes);
    bytes.fill(1);
    await putting;
    expect([...((await client.keys('formats/', 'bytes').get('raw'))?.value ?? [])]).toEqual([255, 0]);
    await expect(json.get('raw')).rejects.toMatchObject({ code: 'INVALID_VALUE' });
    await client.keys('formats0').put('', 1);
    expect([await json.delete('ä'), await json.delete('ä'), await json.get('ä')]).toEqual([
      true,
      false,
      undefined,
    ]);
    expect(await json.clear()).toBe(1);
  });

  it('a schema checks writes, and converts reads', async ({ client }) => {
    const events = client.keys('schema/', dated);
    await events.put('a', { at: '2020-01-01' });
    expect((await events.get('a'))?.value.at.getUTCFullYear()).toBe(2020);
    const invalid = {
      code: 'INVALID_VALUE',
      effect: 'none',
      message: expect.stringContaining('at: not a date'),
    };
    await expect(events.put('a', { at: 'never' })).rejects.toMatchObject(invalid);
    await expect(events.update('a', () => ({ at: 'never' }))).rejects.toMatchObject(invalid);
    await expect(
      client.txn({ write: [events.deleting('a'), events.putting('b', { at: '' })] }),
    ).rejects.toMatchObject(invalid);
    expect(await collect(events.list())).toMatchObject([{ key: 'a' }]);
  });

  it('a transaction applies all writes or none', async ({ client }) => {
    const stock = client.keys<number>('txn/');
    await stock.put('pears', 1, { when: [stock.unchanged('pears', undefined)] });
    const when = [stock.unchanged('pears', await stock.get('pears'))];
    expect(
      await client.txn({ when, write: [stock.putting('pears', 0), stock.putting('sold', 1)] }),
    ).toMatchObject({ succeeded: true });
    expect(await client.txn({ when, write: [stock.deleting('sold')] })).toMatchObject({ succeeded: false });
    for (const write of [
      () => stock.put('sold', 2, { when }),
      () => stock.delete('sold', { when }),
      () => stock.update('sold', () => 2, { when }),
    ])
      await expect(write()).rejects.toMatchObject({ code: 'CONDITION_FAILED', effect: 'none' });
    expect((await stock.get('sold'))?.value).toBe(1);
    await expect(client.txn({ write: [stock.putting('a', 1), stock.putting('a', 2)] })).rejects.toMatchObject(
      { code: 'REFUSED', effect: 'none' },
    );
  });

  it('concurrent updates all count', async ({ client }) => {
    const counters = client.keys<number>('update/');
    const results = await Promise.all(
      range(6).map(() => counters.update('n', (old = 0) => old + 1, { timeoutMs: 60_000 })),
    );
    expect(results.map(({ value }) => value).sort()).toEqual([1, 2, 3, 4, 5, 6]);
    expect(results).toContainEqual(await counters.get('n'));
  });

  it('the keys of a session end with it', async (fixture) => {
    const { client } = fixture;
    const present = client.keys<number>('session/');
    const session = await client.session();
    await present.put('me', 1, { session });
    await present.update('me', () => 2);
    await session.close();
    expect([session.isAlive, session.signal.aborted, await fixture.keysUnder('session/')]).toEqual([
      false,
      true,
      [],
    ]);
    await expect(present.put('me', 1, { session })).rejects.toMatchObject({
      code: 'SESSION_LOST',
      effect: 'none',
    });
  });

  it('closing a client releases what it holds, and ends its iterations', async (fixture) => {
    const client = fixture.connect();
    const lock = await client.lock('closing/lock');
    const waiting = errorOf(client.lock('closing/lock'));
    await client.register('closing/api', { address: 'host:1' });
    const mirror = await client.keys('closing-flags/').mirror();
    const reads = [
      client.keys('closing/').watch(),
      mirror,
      client.discover('closing/api'),
      client.leader('closing/lock'),
    ];
    const reading = Promise.all(reads.map((values) => collect<unknown>(values)));
    await fixture.untilQueued('closing/lock', 2);
    await client.close();
    await reading;
    expect([lock.isHeld, mirror.isConnected, await fixture.keysUnder('closing/')]).toEqual([
      false,
      false,
      [],
    ]);
    expect(await waiting).toMatchObject({ code: 'CLOSED' });
    await expect(client.keys('closing/').put('a', 1)).rejects.toMatchObject({
      code: 'CLOSED',
      effect: 'none',
    });
  });
}

function watches(it: Define): void {
  it('a watch reports whole revisions, also with invalid values', async ({ client }) => {
    const numbers = client.keys<number>('watch/');
    const first = await numbers.put('a', 1);
    const watching = collect(numbers.watch({ from: first + 1 }), 2);
    const { revision } = await client.txn({ write: [numbers.deleting('a'), numbers.putting('b', 2)] });
    await client.keys('watch/', 'text').put('c', '{');
    expect(await watching).toMatchObject([
      {
        revision,
        changes: [
          { type: 'delete', key: 'a' },
          { type: 'put', key: 'b', value: 2 },
        ],
      },
      { changes: [{ type: 'invalid', key: 'c', error: { code: 'INVALID_VALUE' } }] },
    ]);
    expect(await collect(numbers.watch({ signal: AbortSignal.timeout(20) }))).toEqual([]);
  });

  it('a mirror shows whole revisions, and leaves out invalid values', async (fixture) => {
    const { client } = fixture;
    const pair = client.keys('mirror/', dated);
    const set = (year: number) =>
      client.txn({ write: ['a', 'b'].map((key) => pair.putting(key, { at: `${year}` })) });
    await set(2000);
    await client.keys('mirror/').put('bad', 1);
    const mirror = fixture.closing(await pair.mirror());
    const states = record(mirror, fixture);
    for (const year of [2001, 2002]) await set(year);
    const { revision } = await set(2003);
    await eventually(() => expect(states.at(-1)?.get('a')?.at.getUTCFullYear()).toBe(2003));
    for (const state of states)
      expect([...state]).toEqual([
        ['a', state.get('b')],
        ['b', state.get('a')],
      ]);
    expect([states[0]?.get('a')?.at.getUTCFullYear(), mirror.revision]).toEqual([2000, revision]);
  });
}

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

function locks(it: Define): void {
  it('trap 1: a waiter whose lease was revoked does not get the lock', async (fixture) => {
    // Without the watch on its own key, the waiter learns of the loss only when it is about to take the lock.
    let watches = 0;
    const waiter = fixture.intercepted((request, receiver, channel) =>
      request.method.method === 'Watch' && watches++ === 0
        ? { resume() {}, cancel() {} }
        : channel.start(request, receiver),
    );
    const holder = await fixture.client.lock('trap1');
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

  it('trap 12: a name waits for the names below it, as in Go', async ({ client }) => {
    const inner = await client.lock('trap12/7');
    expect(await client.tryLock('trap12')).toBeUndefined();
    const other = await client.tryLock('trap12x');
    expect(other?.isHeld).toBe(true);
    await Promise.all([inner.release(), other?.release()]);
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

function elections(it: Define): void {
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
    await expect(client.lead('resign', () => Promise.reject(new Error('a bug')))).rejects.toThrow('a bug');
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

function registry(it: Define): void {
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

/** Delivers the first call of a method, and reports a broken connection instead of the reply. */
function losingReplyTo(method: string): Interceptor {
  let isLost = false;
  return (request, receiver, channel) => {
    if (isLost || request.method.method !== method) return channel.start(request, receiver);
    isLost = true;
    return channel.start(request, { onFrame: () => true, onEnd: () => receiver.onEnd(broken) });
  };
}

/** Returns a client, and a function that sends copies of the calls of some methods that the client has made so far. */
function recording(fixture: Fixture) {
  const sent: [ChannelRequest, Channel][] = [];
  const client = fixture.intercepted((request, receiver, channel) => {
    sent.push([request, channel]);
    return channel.start(request, receiver);
  });
  const replay = async (...methods: string[]) => {
    const copies = sent.filter(([{ method }]) => methods.includes(method.method));
    expect(copies).not.toEqual([]);
    for (const [request, channel] of copies)
      await new Promise((onEnd) => channel.start(request, { onFrame: () => true, onEnd }));
  };
  return { client, replay };
}

function lostMessages(it: Define): void {
  it('trap 4: a late copy of the requests for a lock leaves no key', async (fixture) => {
    const { client, replay } = recording(fixture);
    await (await client.lock('trap4')).release();
    await replay('LeaseGrant', 'Txn');
    expect(await fixture.keysUnder('trap4/')).toEqual([]);
  });

  it('trap 5: a late copy of a release leaves the next lock alone', async (fixture) => {
    const { client, replay } = recording(fixture);
    await (await client.lock('trap5')).release();
    const { guard } = await client.lock('trap5');
    await replay('LeaseRevoke', 'DeleteRange');
    expect(await client.txn({ when: [guard], write: [] })).toMatchObject({ succeeded: true });
  });

  for (const method of ['LeaseGrant', 'Txn', 'LeaseRevoke'])
    it(`trap 6: a lock has one key if the reply to ${method} is lost`, async (fixture) => {
      const lock = await fixture.intercepted(losingReplyTo(method)).lock(`trap6-${method}`);
      expect(await collect(fixture.client.keys(`trap6-${method}/`, 'text').list())).toMatchObject([
        { createRevision: lock.token },
      ]);
      await lock.release();
      expect([await fixture.keysUnder(`trap6-${method}/`), fixture.warnings]).toEqual([[], []]);
    });

  it('after a lost reply, a read is repeated and a write is not', async (fixture) => {
    const proxy = await fixture.proxy();
    const counters = fixture.connect([proxy.url]).keys<number>('lost/');
    await counters.get('n');
    proxy.drops = 'replies';
    const putting = errorOf(counters.put('n', 1));
    await fixture.untilQueued('lost', 1);
    const reading = counters.get('n');
    proxy.reset();
    expect(await putting).toMatchObject({ effect: 'unknown', retryable: false });
    const entry = await reading;
    expect(entry).toMatchObject({ value: 1, modRevision: entry?.createRevision });
    const updating = fixture
      .intercepted(losingReplyTo('Txn'))
      .keys<number>('lost/')
      .update('n', (old = 0) => old + 1);
    await expect(updating).rejects.toMatchObject({ code: 'UNAVAILABLE', effect: 'unknown' });
    expect((await counters.get('n'))?.value).toBe(2);
  });
}

function silentNetwork(it: Define): void {
  it('trap 2: a holder that is cut off is told before the next one starts', async (fixture) => {
    const proxy = await fixture.proxy();
    const holder = await fixture.connect([proxy.url]).lock('trap2', { ttlMs: 4000 });
    proxy.drops = 'everything';
    const next = await fixture.client.lock('trap2');
    expect(holder.signal.reason).toMatchObject({ code: 'SESSION_LOST' });
    expect(next.token).toBeGreaterThan(holder.token);
    await expect(
      fixture.client.keys('trap2-data/').put('a', 1, { when: [holder.guard] }),
    ).rejects.toMatchObject({ code: 'CONDITION_FAILED' });
    await next.release();
  });

  it('trap 13: a watch and a lock move away from a member whose packets are dropped', async (fixture) => {
    const proxy = await fixture.proxy();
    const urls = [proxy.url, ...fixture.target.urls.slice(1)];
    const numbers = fixture.client.keys<number>('trap13/');
    // This client makes no other call that could reveal the failure.
    const seen = record(
      fixture
        .connect(urls)
        .keys('trap13/')
        .watch({ from: await numbers.put('n', 1) }),
      fixture,
    );
    const lock = await fixture.connect(urls).lock('trap13-lock', { ttlMs: 6000 });
    await eventually(() => expect(seen).toHaveLength(1));
    proxy.drops = 'everything';
    await numbers.put('n', 2);
    await fixture.connect(urls).keys('trap13/').put('n', 3);
    await Promise.all([sleep(6000), eventually(() => expect(seen).toHaveLength(3))]);
    expect(lock.isHeld).toBe(true);
  });

  it('trap 13: an idle watch keeps its connection', async (fixture) => {
    const proxy = await fixture.proxy();
    const mirror = await fixture.connect([proxy.url]).keys('idle/').mirror();
    await sleep(7000);
    expect([mirror.isConnected, proxy.connections]).toEqual([true, 1]);
  });
}

/** Runs a script in which `client` is connected to the store. */
function script({ target }: Fixture, body: string): Promise<string> {
  const text = `import { connect } from '@synod/etcd-client'; const client = connect('${target.urls.join()}'); ${body}`;
  return new Subprocess([process.execPath, '--input-type=module', '-e', text], {
    cwd: new URL('.', import.meta.url),
  }).result();
}

function otherProcesses(it: Define): void {
  it('traps 7 and 17: a lock is not held after a blocked event loop, and the process exits after close', async (fixture) => {
    const output = await script(
      fixture,
      `const lock = await client.lock('trap7', { ttlMs: 4000 });
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4000);
      console.log(lock.isHeld, lock.signal.aborted);
      await client.keys('trap17/').mirror();
      await client.register('trap17-api', { address: 'host:1' });
      await new Promise((resolve) => client.lead('trap17-job', ({ signal }) => new Promise((end) => resolve(signal.onabort = end))));
      await client.close();`,
    );
    expect(output).toBe('false true\n');
  });

  for (const command of ['lock', 'elect'])
    it(`etcdctl ${command} and the client exclude each other`, async (fixture, context) => {
      requireProgram(context, 'etcdctl', 'etcd-client');
      const { client, target } = fixture;
      const name = `ctl-${command}`;
      const etcdctl = (...args: string[]) =>
        new Subprocess(['etcdctl', `--endpoints=${target.urls.join()}`, ...args]);
      const ours = await client.lock(name, { value: 'ours' });
      if (command === 'elect') await etcdctl('elect', '--listen', name).printed('ours');
      const theirs = etcdctl(command, name, ...(command === 'elect' ? ['theirs'] : []));
      await fixture.untilQueued(name, 2);
      await sleep(300);
      expect(theirs.stdout).toBe('');
      await ours.release();
      await theirs.printed(`${name}/`);
      expect(await client.tryLock(name)).toBeUndefined();
      expect(await collect(client.leader(name), 1)).toMatchObject([
        { value: command === 'elect' ? 'theirs' : '' },
      ]);
      const waiting = client.lock(name);
      await theirs.stop('SIGINT');
      await (await waiting).release();
    });
}

function largeAmounts(it: Define): void {
  it('trap 8: a watch that is cut while it catches up skips and repeats nothing', async (fixture) => {
    const { client } = fixture;
    const numbers = client.keys<number>('trap8/');
    const from = (await numbers.revision()) + 1;
    // etcd sends at most 1,000 revisions at a time.
    for (const hundred of range(11))
      await Promise.all(
        range(100).map((at) =>
          client.txn({ write: range(3).map((part) => numbers.putting(`${hundred}/${at}/${part}`, at)) }),
        ),
      );
    // The first stream breaks after it was created, and each later one after its first events.
    let streams = 0;
    const cut = fixture.intercepted((request, receiver, channel) => {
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
      range(1100).map((at) => [from + at, 3]),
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

function compaction(it: Define): void {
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
    proxy.drops = 'everything';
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
    proxy.drops = 'everything';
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

function stoppingMembers(it: Define): void {
  it('a rolling restart costs no lock, read or event', async (fixture) => {
    const client = fixture.connect(fixture.target.urls, { timeoutMs: 60_000 });
    const numbers = client.keys<number>('rolling/');
    const lock = await client.lock('rolling-lock');
    const seen = record(numbers.watch({ from: await numbers.put('start', 0) }), fixture);
    let isRolling = true;
    const reading = (async () => {
      for (; isRolling; await sleep(50)) expect((await numbers.get('start'))?.value).toBe(0);
    })();
    for (const member of range(3)) {
      await fixture.target.stop(member);
      // The outcome of a write during a change of the leader can be unknown, so the condition makes it safe to repeat.
      await eventually(() =>
        client.txn(
          {
            when: [lock.guard, numbers.unchanged(`${member}`, undefined)],
            write: [numbers.putting(`${member}`, 1)],
          },
          { timeoutMs: 2000 },
        ),
      );
      await fixture.target.start(member);
    }
    isRolling = false;
    await reading;
    await eventually(() =>
      expect(seen.map(({ changes }) => changes[0]?.key)).toEqual(['start', '0', '1', '2']),
    );
    expect(lock.isHeld).toBe(true);
  });

  it('trap 13: a watch leaves a member that has lost the majority', async (fixture) => {
    const { target } = fixture;
    const [first, second] = [await fixture.proxy(0), await fixture.proxy(1)];
    const mirror = await fixture.connect([first.url, second.url]).keys('minority/').mirror();
    await Promise.all([target.stop(1), target.stop(2)]);
    await eventually(() => expect([mirror.isConnected, second.connections > 0]).toEqual([false, true]));
    const refused = fixture.connect([first.url]).keys('minority/').put('a', 0, { timeoutMs: 300 });
    await expect(refused).rejects.toMatchObject({ code: 'TIMED_OUT' });
    first.close();
    await target.start(1, 2);
    await eventually(() => fixture.connect().keys('minority/').put('a', 1));
    await eventually(() => expect([mirror.isConnected, mirror.current.get('a')]).toEqual([true, 1]));
  });
}

function authentication(it: Define): void {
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
