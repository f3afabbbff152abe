/** The diagnosis names the work of an application that makes no progress, and no other. */
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { type EventLog, embed, machine, type Node } from '../src/index.js';
import { openCluster } from '../src/testing.js';

type Calls<Owner, Exempt extends keyof Owner = never> = Record<
  Exclude<keyof Owner, Exempt | symbol>,
  () => unknown
>;
type Explained = Pick<Node<unknown, unknown>, 'explain'>;

const refusing = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: (value: unknown) => ({ issues: [{ message: `got ${value}` }] }),
  },
} as const;
const shop = machine({
  initial: { total: 0, orders: { next: 0, events: new Map() } as EventLog<number> },
  commands: {
    order: ({ orders }) => void orders.events.set(orders.next++, 0),
    pay(state, amount: number) {
      if (amount > 0) throw new Error('insufficient funds');
      state.total++;
    },
  },
});
const wrong = { unknownOption: true } as never;
const lasting = { ttlMs: 600_000 };
const first = (items: AsyncIterable<unknown>) => items[Symbol.asyncIterator]().next();
const never = () => new Promise(() => {});
let skippedMs = 0;

beforeEach(() => {
  const real = performance.now.bind(performance);
  skippedMs = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => real() + skippedMs);
});
afterEach(() => void vi.restoreAllMocks());
afterAll(cleanUp);

async function startStore() {
  const directory = await temporaryDirectory('stalled');
  const store = await embed({ id: 'n1', directory, client: { onWarning: () => {} } });
  onTestFinished(() => store.close({ timeoutMs: 1_000 }));
  return store;
}

/** Makes each call twelve times in about 16 seconds, and returns the findings about the application. */
async function findingsAfter(node: Explained, calls: readonly (() => unknown)[]): Promise<string> {
  for (let round = 0; round < 12; round++) {
    skippedMs += 1_400;
    await Promise.allSettled(calls.map(async (call) => call()));
    await node.explain();
  }
  return await findingsOf(node);
}

/** Leaves out the findings that the skipped time causes. */
async function findingsOf(node: Explained): Promise<string> {
  return (await node.explain()).findings
    .filter(({ code }) => /^(REQUESTS_FAIL|CLIENTS_REFUSED|WATCH_SLOW|LOCK_|JOBS_)/.test(code))
    .flatMap(({ code, cause, evidence }) => [`${code} ${cause}`, ...evidence.map(({ fact }) => fact)])
    .join('\n');
}

function expectNamed(findings: string, owner: string, calls: object): void {
  for (const name of Object.keys(calls))
    expect(findings).toMatch(new RegExp(`, ${owner}${name} .*failed at every call`));
}

// A new method does not compile without its line in these two tests.
it('names each operation of a machine that fails at every call', async () => {
  await using cluster = await openCluster(shop, { size: 1 });
  const node = cluster.node('n1');
  const broken = (): never => {
    throw new Error('no such order');
  };
  const commands: Calls<typeof node.commands> = {
    order: () => node.commands.order(undefined, wrong),
    pay: () => node.commands.pay(1),
  };
  // A task of `whileLeading` that throws is reported as `JOBS_FAIL`, and `explain` must succeed here.
  type Others =
    'id' | 'leader' | 'isReady' | 'version' | 'failed' | 'close' | 'commands' | 'members' | 'whileLeading';
  const methods: Calls<typeof node, Others | 'explain'> = {
    read: () => node.read(broken),
    watch: () => first(node.watch(broken)),
    events: () => first(node.events(({ orders }) => orders, { from: 7 })),
    backup: () => node.backup('', wrong),
    transferLeadership: () => node.transferLeadership('n9'),
    resetNow: () => node.resetNow(wrong),
    status: () => node.status(wrong),
    mayStop: () => node.mayStop('n9'),
    metrics: () => node.metrics(wrong),
    recording: () => node.recording(),
    requestHandler: () => node.requestHandler({ token: '' }),
  };
  const members: Calls<typeof node.members> = {
    list: () => node.members.list(wrong),
    add: () => node.members.add('n9', wrong),
    promote: () => node.members.promote('n9', wrong),
    remove: () => node.members.remove('n9', wrong),
    replace: () => node.members.replace('n9', wrong, wrong),
  };
  const working = () => node.read(({ total }) => total);
  const findings = await findingsAfter(node, [
    ...[commands, methods, members].flatMap(Object.values),
    working,
  ]);
  expectNamed(findings, '', commands);
  expectNamed(findings, 'node.', methods);
  expectNamed(findings, 'members.', members);
  expect(findings).toMatch(/pay has failed.*insufficient funds/);
  expect(findings).toMatch(/node.read for "broken#.*no such order/);

  await node.commands.pay(0);
  expect(await findingsOf(node)).not.toContain('pay');
});

it('names each operation of a client and its keys that fails at every call', async () => {
  const store = await startStore();
  const { client } = store;
  await client.keys('users/').put('bob', 'hunter2');
  const keys = client.keys('users/', refusing);
  const ofKeys: Calls<typeof keys> = {
    get: () => keys.get('bob'),
    put: () => keys.put('bob', 'hunter2'),
    delete: () => keys.delete('bob', { signal: AbortSignal.abort() }),
    update: () => keys.update('bob', (old) => old),
    clear: () => keys.clear(wrong),
    revision: () => keys.revision(wrong),
    mirror: () => keys.mirror(wrong),
    list: () => Array.fromAsync(keys.list()),
    watch: () => first(keys.watch({ from: 1e9 })),
    unchanged: () => keys.unchanged('bob', wrong),
    putting: () => keys.putting('bob', Symbol()),
    deleting: () => keys.deleting(wrong),
  };
  const methods: Calls<typeof client, 'close' | 'schedules'> = {
    keys: () => client.keys('a/', wrong),
    txn: () => client.txn({ write: [wrong] }),
    session: () => client.session(wrong),
    withLock: () => client.withLock('restock', () => Promise.reject(new Error('no supplier')), lasting),
    lock: () => client.lock('a', wrong),
    tryLock: () => client.tryLock('a', wrong),
    lead: () => client.lead('a', never, wrong),
    leader: () => client.leader('a', wrong),
    schedule: () => client.schedule('a', 'often', never),
    share: () => client.share('a', [], never, wrong),
    register: () => client.register('a', wrong),
    discover: () => client.discover('a', wrong),
  };
  const schedules: Calls<typeof client.schedules> = {
    status: () => client.schedules.status('a', wrong),
    trigger: () => client.schedules.trigger('a'),
    pause: () => client.schedules.pause('a'),
    resume: () => client.schedules.resume('a'),
    remove: () => client.schedules.remove('a'),
  };
  await client.keys('logins/').put('bob', 'hunter2');
  const invalid = () => first(client.keys('logins/', refusing).watch({ from: 1 }));
  const others = [invalid, () => store.backup('', wrong), () => client.keys('flags/').get('dark')];
  const findings = await findingsAfter(store, [
    ...[ofKeys, methods, schedules].flatMap(Object.values),
    ...others,
  ]);
  expectNamed(findings, 'keys.', ofKeys);
  expectNamed(findings, 'client.', methods);
  expectNamed(findings, 'schedules.', schedules);
  expectNamed(findings, 'store.', { backup: true });
  expect(findings).toMatch(/keys.list for "users\/".*"users\/bob"/);
  expect(findings).toMatch(/keys.watch for "logins\/".*"logins\/bob"/);
  expect(findings).toMatch(/client.withLock for "restock".*no supplier/);
  expect(findings).not.toMatch(/hunter2|flags/);
});

it('finds no fault in conflicts, contended locks and negative answers', async () => {
  const store = await startStore();
  const { client } = store;
  const keys = client.keys<number>('stock/');
  await keys.put('pears', 0);
  await using _held = await client.lock('taken', lasting);
  const outdated = [keys.unchanged('pears', undefined)];
  const conflicting = () => {
    let runs = 0;
    return keys.update('plums', async () =>
      runs++ === 0 ? await client.keys('stock/').put('plums', 0) : runs,
    );
  };
  const contending = () => client.withLock('restock', () => keys.get('missing'), lasting);
  const findings = await findingsAfter(store, [
    conflicting,
    contending,
    contending,
    () => client.tryLock('taken'),
    () => client.lock('taken', { signal: AbortSignal.abort() }),
    () => client.txn({ when: outdated, write: [keys.deleting('pears')] }),
    () => keys.delete('pears', { when: outdated }),
    () => client.keys('stock/p').put('ears', 1, { when: outdated }),
    () => first(keys.list()),
  ]);
  expect(findings).toBe('');
});

it('finds no fault in a command that fails half of the time', async () => {
  await using cluster = await openCluster(shop, { size: 1 });
  const node = cluster.node('n1');
  const calls = [0, 1].map((amount) => () => node.commands.pay(amount));
  expect(await findingsAfter(node, calls)).toBe('');
});

it('names the readers of a machine that are behind, until they continue or end', async () => {
  await using cluster = await openCluster(shop, { size: 1 });
  const node = cluster.node('n1');
  const ending = new AbortController();
  await node.commands.order();
  const events = node.events(({ orders }) => orders, { from: 0 });
  await events.next();
  await node.watch(({ orders }) => orders.next, ending).next();
  await node.commands.pay(0);
  expect(await findingsAfter(node, [])).toBe('');

  await node.commands.order();
  const findings = await findingsAfter(node, []);
  for (const name of ['events', 'watch']) expect(findings).toMatch(new RegExp(`WATCH_SLOW .* node.${name} `));
  ending.abort();
  await events.next();
  skippedMs += 1_000;
  expect(await findingsOf(node)).toBe('');
});

it('names the reader of keys that is behind, until it continues or ends', async () => {
  const store = await startStore();
  const watched = ['orders/', 'prices/', 'users/'].map((prefix) => store.client.keys(prefix));
  for (const keys of watched) await keys.put('a', 1);
  // These two revisions arrive in one message.
  for (const keys of watched.slice(0, 2)) await keys.put('a', 2);
  const [orders, prices, _users] = await Promise.all(
    watched.map(async (keys) => {
      const reader = keys.watch({ from: 1 })[Symbol.asyncIterator]();
      await reader.next();
      return reader;
    }),
  );
  const findings = await findingsAfter(store, []);
  expect(findings.match(/^keys.watch for \S+/gm)?.sort()).toEqual([
    'keys.watch for "orders/":',
    'keys.watch for "prices/":',
  ]);
  await orders?.next();
  await prices?.return?.();
  skippedMs += 1_000;
  expect(await findingsOf(store)).toBe('');
});

it('names a transaction that always fails, beside one that works', async () => {
  const store = await startStore();
  const { client } = store;
  const findings = await findingsAfter(store, [
    () => client.txn({ write: [client.keys('orders/', refusing).putting('a', 1)] }),
    () => client.txn({ write: [client.keys('prices/').putting('a', 1)] }),
  ]);
  expect(findings).toMatch(/client.txn for "orders\/" has failed/);
  expect(findings).not.toContain('prices');
});

it('names a lock whose callers give up before the store sees them wait, but no candidate', async () => {
  const store = await startStore();
  const signal = AbortSignal.abort(new DOMException('too late', 'TimeoutError'));
  const findings = await findingsAfter(store, [
    () => store.client.withLock('restock', never, { signal }),
    () => store.client.lead('boss', never, { signal }),
  ]);
  expect(findings).toMatch(/client.withLock for "restock" has failed/);
  expect(findings).not.toContain('boss');
});

it('names the mirrors, and the loops over states, that are behind', async () => {
  const store = await startStore();
  const { client } = store;
  const hanging = { '~standard': { version: 1, vendor: 'test', validate: never } } as never;
  await using unread = await client.keys('flags/').mirror();
  await using stuck = await client.keys('limits/', hanging).mirror();
  await using _held = await client.lock('steady', lasting);
  const ending = new AbortController();
  const { signal } = ending;
  const leaders = ['boss', 'steady'].map((name) => client.leader(name, { signal }));
  await Promise.all([unread, client.discover('web', { signal }), ...leaders].map(first));
  expect(await findingsAfter(store, [])).toBe('');

  for (const prefix of ['flags/', 'limits/']) await client.keys(prefix).put('a', 1);
  await client.keys('web/').put('a', { Addr: 'a' });
  await using _boss = await client.lock('boss', lasting);
  // A candidate that waits does not change the leader.
  void client.lead('steady', never, { ...lasting, signal }).catch(() => {});
  await expect.poll(() => Array.fromAsync(client.keys('steady/', 'text').list())).toHaveLength(2);
  const findings = await findingsAfter(store, []);
  expect(findings.match(/^\S+ for \S+(?=:)/gm)?.sort()).toEqual([
    'client.discover for "web"',
    'client.leader for "boss"',
    'keys.mirror for "flags/"',
    'keys.mirror for "limits/"',
  ]);
  ending.abort();
  await Promise.all([unread.close(), stuck.close()]);
  expect(await findingsOf(store)).toBe('');
});

it('leaves a list the generator that it is without counting', async () => {
  const keys = (await startStore()).client.keys('users/');
  await keys.put('bob', 1);
  const users = (async function* () {
    yield* keys.list();
  })();
  await users.next();
  await expect(users.throw(new Error('the response is closed'))).rejects.toThrow('the response is closed');
});

it.each([
  ['its timeoutMs', () => ({ timeoutMs: 50 })],
  ['a signal', () => ({ signal: AbortSignal.timeout(50) })],
])('counts one update that has run out of %s as one failed request', async (_, limit) => {
  const store = await startStore();
  const totals = store.client.keys('totals/');
  await totals.put('all', 0);
  const update = totals.update('all', never, limit());
  skippedMs += 1_000;
  await expect(update).rejects.toThrow();
  const { verdict, history } = await store.explain();
  expect(verdict).not.toBe('healthy');
  expect(history.map(({ fact }) => fact)).toContainEqual(expect.stringMatching(/^TIMED_OUT, \S+ \S+ ago/));
});
