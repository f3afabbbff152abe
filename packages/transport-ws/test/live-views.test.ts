/** `call.follow` over real sockets: with generators of the application, and with topics. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, expectTypeOf, it, vi } from 'vitest';
import {
  CallRefusedError,
  type ClientCall,
  createTopics,
  type Offline,
  typedCalls,
  type Update,
} from '../src/index.js';
import { createClient, type Methods, startClient, startProxy, startServer } from './test-server.js';

type View = (input: unknown, call: ClientCall) => AsyncIterable<Update>;

/** Serves the method `view`, and connects a client through a proxy. */
async function setUp(view: View, options: Parameters<typeof startServer>[0] = {}) {
  const { server, url } = await startServer(options);
  typedCalls(server, { view });
  const proxy = await startProxy(url);
  const connect = async (credentials = 'ada') => {
    const { client, events } = await startClient(proxy.url, { credentials });
    return { client, events, call: typedCalls<{ view: View }>(client) };
  };
  return { server, proxy, connect, ...(await connect()) };
}

async function take(updates: AsyncIterator<Update | Offline>, count = 1): Promise<unknown[]> {
  const taken = [];
  while (taken.length < count) taken.push((await updates.next()).value);
  return taken;
}

const snapshot = { type: 'snapshot', state: 0 } as const;
const offline = (code: string) => ({ type: 'offline', error: { code } });

async function* snapshotAndSilence(_: unknown, { signal }: ClientCall): AsyncGenerator<Update> {
  yield snapshot;
  if (!signal.aborted) await once(signal, 'abort');
}

describe('a view goes offline and continues', () => {
  it('after a cut, with its first input and the cursor of the last update that it has taken', async () => {
    const calls: unknown[] = [];
    const { call, proxy } = await setUp(async function* (input, { cursor, signal }) {
      calls.push([input, cursor]);
      yield cursor === undefined ? { ...snapshot, cursor: 'zero' } : { type: 'resumed' };
      yield { type: 'change', change: 1, cursor: 'one' };
      if (!signal.aborted) await once(signal, 'abort');
    });
    const input = { board: 'a' };
    const updates = call.follow('view', input);
    input.board = 'b';
    await take(updates, 2);
    proxy.reset();
    expect(await take(updates, 2)).toMatchObject([offline('PEER_LOST'), { type: 'resumed' }]);
    expect(calls).toEqual([
      [{ board: 'a' }, undefined],
      [{ board: 'a' }, 'one'],
    ]);
  });

  it.each([
    ['an unexpected error', new Error('no database'), 'HANDLER_FAILED'],
    ['a retryable refusal', new CallRefusedError({ code: 'BUSY', message: 'busy', retryable: true }), 'BUSY'],
    ['the end of the generator', undefined, 'HANDLER_FAILED'],
  ])('after %s, and says so once', async (_, error, code) => {
    let attempts = 0;
    const { call } = await setUp(async function* () {
      if (++attempts !== 2) yield snapshot;
      if (error !== undefined) throw error;
    });
    expect(await take(call.follow('view'), 3)).toMatchObject([snapshot, offline(code), snapshot]);
    expect(attempts).toBe(3);
  });

  it('when the server closes, which does not wait for the view', async () => {
    const { call, server } = await setUp(snapshotAndSilence);
    const updates = call.follow('view');
    await take(updates);
    await server.close({ drainMs: 3_600_000 });
    expect(await take(updates)).toMatchObject([offline('DRAINING')]);
  });
});

describe('a view that begins without a connection', () => {
  /** The first attempt to connect ends as `attempt` does. Later ones wait for `recovery`. */
  async function setUpLogin() {
    const { server, url } = await startServer();
    typedCalls(server, { view: snapshotAndSilence });
    const [attempt, recovery] = [Promise.withResolvers<string>(), Promise.withResolvers<string>()];
    const logins = [attempt.promise];
    const { client, events } = createClient(url, { credentials: () => logins.pop() ?? recovery.promise });
    client.start().catch(() => {});
    const follow = () => typedCalls<{ view: View }>(client).follow('view');
    return { server, events, attempt, recovery, follow };
  }

  it('is not offline while the first attempt runs', async () => {
    const { attempt, follow } = await setUpLogin();
    const first = take(follow());
    attempt.resolve('ada');
    expect(await first).toEqual([snapshot]);
  });

  it('is offline once that attempt has failed', async () => {
    const { attempt, recovery, follow } = await setUpLogin();
    const updates = follow();
    const first = take(updates);
    attempt.reject(new Error('no network'));
    expect(await first).toMatchObject([offline('NOT_CONNECTED')]);
    recovery.resolve('ada');
    expect(await take(updates)).toEqual([snapshot]);
  });

  it('is offline at once during an outage, and no longer after it', async () => {
    const { server, events, attempt, recovery, follow } = await setUpLogin();
    attempt.resolve('ada');
    await expect.poll(() => events).toHaveLength(1);
    server.disconnect('ada');
    await expect.poll(() => events.at(-1)?.type).toBe('retrying');
    const updates = follow();
    expect(await take(updates)).toMatchObject([offline('NOT_CONNECTED')]);
    recovery.resolve('ada');
    expect([await take(updates), await take(follow())]).toEqual([[snapshot], [snapshot]]);
  });
});

describe('when the client reconnects under another id', () => {
  async function setUpUsers() {
    const user = { id: 'ada' };
    const view: View = async function* (_, { from, cursor, signal }) {
      yield cursor === undefined ? { type: 'snapshot', state: from, cursor: '0' } : { type: 'resumed' };
      yield { type: 'change', change: from, cursor: '1' };
      if (!signal.aborted) await once(signal, 'abort');
    };
    const started = await setUp(view, { authenticate: () => ({ ...user }) });
    return { ...started, user, updates: started.call.follow('view') };
  }

  it('a view starts with a snapshot, and later resumes under that id', async () => {
    const { updates, user, proxy } = await setUpUsers();
    await take(updates, 2);
    user.id = 'bob';
    proxy.reset();
    expect(await take(updates, 3)).toMatchObject([offline('PEER_LOST'), { state: 'bob' }, { change: 'bob' }]);
    proxy.reset();
    expect(await take(updates, 2)).toMatchObject([offline('PEER_LOST'), { type: 'resumed' }]);
  });

  it('a view that has waited for the connection starts with a snapshot', async () => {
    const { server, url } = await startServer();
    const topics = createTopics({ load: () => ({ version: 0, state: 0 }) });
    typedCalls(server, { view: (_, incoming) => topics.subscribe('a', incoming) });
    let login = Promise.resolve('ada');
    const { client } = await startClient(url, { credentials: () => login });
    const updates = typedCalls<{ view: View }>(client).follow('view');
    await take(updates);
    // A view is opened again within 250 ms.
    login = sleep(400, 'bob');
    server.disconnect('ada');
    expect(await take(updates, 2)).toMatchObject([offline('PEER_LOST'), snapshot]);
  });

  it("a slow loop does not get the previous user's updates", async () => {
    const { updates, user, proxy, client } = await setUpUsers();
    await take(updates);
    // The change has arrived when a later call is answered.
    await typedCalls<Methods>(client)('echo', 1);
    user.id = 'bob';
    proxy.reset();
    await expect.poll(() => client.id).toBe('bob');
    expect(await take(updates, 2)).toMatchObject([offline('PEER_LOST'), { state: 'bob' }]);
  });
});

describe('a view ends', () => {
  it('when its handler refuses it', async () => {
    const { call } = await setUp(() => {
      throw new CallRefusedError({ code: 'FORBIDDEN', message: 'not your board' });
    });
    await expect(call.follow('view').next()).rejects.toMatchObject({ code: 'FORBIDDEN', effect: 'none' });
  });

  it.each<[string, unknown[]]>([
    ['a change first', [{ type: 'change', change: 1 }]],
    ['resumed without a cursor', [{ type: 'resumed' }]],
    ['resumed later', [{ ...snapshot, cursor: 'a' }, { type: 'resumed' }]],
    ['offline', [snapshot, { type: 'offline' }]],
    ['no update', [null]],
    ['a long cursor', [{ ...snapshot, cursor: 'x'.repeat(129) }]],
  ])('when its handler yields %s', async (_, items) => {
    const { call } = await setUp(async function* () {
      yield* items as Update[];
    });
    const updates = call.follow('view');
    await take(updates, items.length - 1);
    await expect(updates.next()).rejects.toMatchObject({ code: 'HANDLER_FAILED', retryable: false });
  });

  it('at return(), which does not wait for a pending next(), and ends the handler', async () => {
    const signals: AbortSignal[] = [];
    const { call } = await setUp((input, incoming) => {
      signals.push(incoming.signal);
      return snapshotAndSilence(input, incoming);
    });
    const updates = call.follow('view');
    await take(updates);
    const pending = updates.next();
    await updates.return?.();
    expect(await pending).toEqual({ done: true, value: undefined });
    await expect.poll(() => signals.map(({ aborted }) => aborted)).toEqual([true]);
  });

  it('at return() while it is offline', async () => {
    const { call, proxy } = await setUp(snapshotAndSilence);
    const updates = call.follow('view');
    await take(updates);
    proxy.close();
    await take(updates);
    const pending = updates.next();
    await updates.return?.();
    expect(await pending).toEqual({ done: true, value: undefined });
  });

  it('when its signal is aborted, before or while it runs', async () => {
    const { call } = await setUp(snapshotAndSilence);
    const left = new AbortController();
    const follow = () => call.follow('view', undefined, { signal: left.signal });
    const updates = follow();
    await take(updates);
    const pending = updates.next();
    left.abort('left');
    for (const next of [pending, follow().next()])
      await expect(next).rejects.toMatchObject({ code: 'ABORTED', cause: 'left' });
  });

  it('when the client closes, which does not wait for the view', async () => {
    const { call, client } = await setUp(snapshotAndSilence);
    const updates = call.follow('view');
    await take(updates);
    await client.close({ drainMs: 3_600_000 });
    await expect(updates.next()).rejects.toMatchObject({ code: 'CLOSED' });
  });

  it('when the client is refused, and does not continue under a later login', async () => {
    const authenticate = vi.fn((): { id: string } | undefined => ({ id: 'ada' }));
    const { call, client, events, server } = await setUp(snapshotAndSilence, { authenticate });
    const updates = call.follow('view');
    await take(updates);
    authenticate.mockReturnValueOnce(undefined);
    server.disconnect('ada');
    await expect.poll(() => events.map(({ type }) => type)).toContain('refused');
    await client.start();
    await expect(updates.next()).rejects.toMatchObject({ code: 'REFUSED' });
    expect(await take(call.follow('view'))).toEqual([snapshot]);
  });
});

describe('with topics', () => {
  it("a handler's edits reach only its own client", async () => {
    const state = { secret: 'x', bytes: new Uint8Array(100_000) };
    const topics = createTopics({ load: () => ({ version: 0, state }) });
    const { call, connect } = await setUp(async function* (_, incoming) {
      for await (const update of topics.subscribe('a', incoming)) {
        if (incoming.from === 'eve' && update.type === 'snapshot') {
          update.state.secret = '';
          update.state.bytes.fill(1);
        }
        yield incoming.from === 'bob' ? { ...update } : update;
      }
    });
    const calls = [(await connect('eve')).call, (await connect('bob')).call, call];
    const firsts = await Promise.all(calls.map(async (each) => (await each.follow('view').next()).value));
    expect(firsts.map(({ state }) => [state.secret, state.bytes[0]])).toEqual([
      ['', 1],
      ['x', 0],
      ['x', 0],
    ]);
  });

  it('after disconnect, a forbidden view ends, and the others resume', async () => {
    const allowed = new Set(['a', 'b']);
    const topics = createTopics<number, number>({ load: () => ({ version: 0, state: 0 }) });
    const { call, server } = await setUp((name, incoming) => {
      if (!allowed.has(`${name}`)) throw new CallRefusedError({ code: 'FORBIDDEN', message: 'not yours' });
      return topics.subscribe(`${name}`, incoming);
    });
    const [a, b] = [call.follow('view', 'a'), call.follow('view', 'b')];
    await Promise.all([take(a), take(b)]);
    allowed.delete('b');
    server.disconnect('ada');
    for (const name of ['a', 'b']) topics.publish(name, 1, 7);
    expect(await take(a, 3)).toMatchObject([{ type: 'offline' }, { type: 'resumed' }, { change: 7 }]);
    await expect(take(b, 2)).rejects.toMatchObject({ code: 'FORBIDDEN' });
  });

  it('the updates have the types of the topics, and only such methods can be followed', async () => {
    const topics = createTopics<string, number>({ load: () => ({ version: 0, state: '' }) });
    const methods = {
      view: (name: string, incoming: ClientCall) => topics.subscribe(name, incoming),
      async *numbers() {
        yield 1;
      },
    };
    const call = typedCalls<typeof methods>((await setUp(snapshotAndSilence)).client);
    expectTypeOf(call.follow('view', 'a')).toEqualTypeOf<
      AsyncIterableIterator<Update<string, number> | Offline>
    >();
    // @ts-expect-error: its items are no updates
    call.follow('numbers');
    // @ts-expect-error: a view has no timeout
    expect(() => call.follow('view', 'a', { timeoutMs: 1 })).toThrow('timeoutMs');
  });
});
