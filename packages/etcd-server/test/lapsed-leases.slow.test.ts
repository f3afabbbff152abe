/** Every recipe of the client still reaches its goal if its first lease runs out on the way, in virtual time. */
import type { Client, Ownership } from '@synod/etcd-client';
import { createClient } from '@synod/etcd-client/internal';
import type { Channel } from '@synod/etcd-client/internal/wire';
import { describe, expect, it, vi } from 'vitest';
import { channelOf, clients, everySecond, expireLeases, open, pass } from './fake-time.js';

/** Resolves with whether the caller has what it has asked for. */
type Recipe = (client: Client) => Promise<boolean | undefined>;
type Direction = 'request' | 'answer';

const ttlMs = 2000;
const options = { ttlMs, timeoutMs: 20_000 };

/** Starts a job, and resolves when its work is first called. */
const isHeldIn = (start: (work: (ownership: Ownership) => void) => Promise<unknown>) =>
  new Promise<boolean>((resolve, reject) => void start(({ isHeld }) => resolve(isHeld)).catch(reject));

const waiters: Record<string, Recipe> = {
  lock: async (client) => (await client.lock('job', options)).isHeld,
  withLock: (client) => client.withLock('job', ({ isHeld }) => isHeld, options),
  semaphore: async (client) => (await client.lock('job', { limit: 2, ...options })).isHeld,
  lead: (client) => isHeldIn((work) => client.lead('job', work, options)),
};
const recipes: Record<string, Recipe> = {
  ...waiters,
  tryLock: async (client) => (await client.tryLock('job', options))?.isHeld,
  register: async (client) => (await client.register('api', { address: 'host:1' }, options)).isListed,
  schedule: (client) => isHeldIn((work) => client.schedule('job', everySecond, work, { ttlMs })),
  share: (client) => isHeldIn((work) => client.share('job', ['a'], (_, part) => work(part), options)),
};

function clientWith(start: Channel['start']): Client {
  const client = createClient([{ name: 'faulty', start, close() {} }], { onWarning() {} });
  clients.push(client);
  return client;
}

/** Returns a link that once holds back all messages for 1.5 TTLs, from the first write after a `LeaseGrant` on. */
function stallingAtWrite(direction: Direction, { keepsLeases = false } = {}): Channel['start'] {
  const channel = channelOf({});
  let hasAskedForLease = false;
  let endMs: number | undefined;
  return (request, receiver) => {
    const { method } = request.method;
    let exchange: ReturnType<Channel['start']> | undefined;
    hasAskedForLease ||= method === 'LeaseGrant';
    const carry = (kind: Direction, deliver: () => void) => {
      const nowMs = performance.now();
      if (hasAskedForLease && kind === direction && /Put|Txn/.test(method) && endMs === undefined) {
        endMs = nowMs + 1.5 * ttlMs;
        if (!keepsLeases) setTimeout(() => void expireLeases(), ttlMs);
      }
      return setTimeout(deliver, Math.max(1, (endMs ?? 0) - nowMs));
    };
    const sending = carry('request', () => {
      exchange = channel.start(request, {
        onFrame(frame) {
          carry('answer', () => receiver.onFrame(frame));
          return true;
        },
        onEnd: (...end) => void carry('answer', () => receiver.onEnd(...end)),
      });
    });
    const cancel = () => {
      clearTimeout(sending);
      exchange?.cancel();
    };
    return { resume() {}, cancel };
  };
}

/** Returns a link whose process pauses once, when it has sent `methods` in order. No timer fires before the answer. */
function pausingAfter(methods: readonly string[], pauseMs: number): Channel['start'] {
  const channel = channelOf({});
  const now = performance.now.bind(performance);
  let sent = 0;
  vi.spyOn(performance, 'now').mockImplementation(() => now() + (sent === methods.length ? pauseMs : 0));
  return (request, receiver) => {
    if (request.method.method === methods[sent]) sent++;
    return channel.start(request, receiver);
  };
}

/** Lets time pass until a call settles, and returns its value or error, or `pending` after ten seconds. */
async function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  let outcome: unknown = 'pending';
  void call.catch(String).then((value) => (outcome = value));
  for (let seconds = 0; seconds < 10 && outcome === 'pending'; seconds++) await pass(1);
  return outcome;
}

describe.each([
  ['a pause delays the grant of the lease', () => pausingAfter(['LeaseGrant'], ttlMs)],
  ['an outage delays the write of the key', () => stallingAtWrite('request')],
  ['an outage delays the answer to that write', () => stallingAtWrite('answer')],
])('if %s beyond the TTL', (_, openLink) => {
  it.each(Object.entries(recipes))('%s succeeds', async (_name, recipe) => {
    expect(await outcomeOf(recipe(clientWith(openLink())))).toBe(true);
  });
});

it('a new session is alive, although its first grant has arrived too late', async () => {
  const session = clientWith(pausingAfter(['LeaseGrant'], ttlMs)).session(options);
  expect(await outcomeOf(session.then(({ isAlive }) => isAlive))).toBe(true);
});

it.each(['register', 'lock', 'tryLock'] as const)(
  '%s ends if its signal is that of a lock which the same outage ends',
  async (recipe) => {
    const channel = channelOf({});
    let isArmed = false;
    let isDown = false;
    const client = clientWith((request, receiver) => {
      isDown ||= isArmed && /Put|Txn/.test(request.method.method);
      return isDown ? { resume() {}, cancel() {} } : channel.start(request, receiver);
    });
    const { signal } = await client.lock('primary', { ttlMs: 2 * ttlMs });
    isArmed = true;
    const call =
      recipe === 'register'
        ? client.register('api', { address: 'host:1' }, { signal, ...options })
        : client[recipe]('job', { signal, ...options });
    expect(await outcomeOf(call)).toContain('"primary"');
  },
);

it('tryLock does not take its own lapsed key for a holder, even if the revocation is slow', async () => {
  const start = stallingAtWrite('answer', { keepsLeases: true });
  const slowUntilMs = performance.now() + 1.6 * ttlMs;
  const client = clientWith((request, receiver) => {
    const { method } = request.method;
    // The store keeps the lease, because renewals arrive. Only their answers are lost.
    if (method === 'LeaseKeepAlive' && performance.now() < slowUntilMs)
      return channelOf({}).start(request, { onFrame: () => true, onEnd() {} });
    if (method === 'LeaseRevoke' && performance.now() < slowUntilMs) return { resume() {}, cancel() {} };
    return start(request, receiver);
  });
  expect(await outcomeOf(client.tryLock('job', options).then((lock) => lock?.isHeld))).toBe(true);
});

it.each(Object.entries(waiters))(
  '%s keeps waiting if its process pauses just before a renewal is confirmed',
  async (_, recipe) => {
    const holders = await Promise.all([open(), open()].map((client) => client.lock('job', { limit: 2 })));
    // The read after a renewal confirms that renewal.
    const client = clientWith(pausingAfter(['LeaseKeepAlive', 'Range'], 0.7 * ttlMs));
    for (const holder of holders) setTimeout(() => void holder.release(), ttlMs);
    expect(await outcomeOf(recipe(client))).toBe(true);
  },
);
