/** What a page can call, and what it learns of results and errors. */
import { randomUUID } from 'node:crypto';
import { inspect } from 'node:util';
import { typedCalls } from '@synod/transport-ws/client';
import { afterEach, describe, expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import { CallRefusedError, createClient } from '../../src/client.js';
import { machine } from '../../src/index.js';
import { expose } from '../../src/server.js';
import { openCluster } from '../../src/testing.js';
import { connectTo, ordersOf, shop, startShop, urlOf } from './shop.js';

afterEach(() => void vi.restoreAllMocks());

const anyone = { listen: 0, authenticate: () => ({ id: 'ada', role: 'admin' }) };

async function openShop() {
  const cluster = await openCluster(shop, { size: 1 });
  onTestFinished(() => cluster.close());
  const node = cluster.node('n1');
  const url = urlOf(await startShop(node));
  return { node, url, client: connectTo(url) };
}

/** Returns the messages of the warnings from now on. */
function catchWarnings(): string[] {
  const warnings: string[] = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((message) => void warnings.push(String(message)));
  return warnings;
}

it('commands run in the order of their calls, as the user, and have the types of the machine', async () => {
  const { node, client } = await openShop();
  const counts = await Promise.all([client.call('order', 'tea'), client.call('order', 'jam')]);
  expect([counts, await ordersOf(node)]).toEqual([
    [1, 2],
    ['ada: tea', 'ada: jam'],
  ]);
  expectTypeOf(counts).toEqualTypeOf<[number, number]>();
  expect(await client.call('clear')).toBeUndefined();
  // @ts-expect-error The input is a string.
  await expect(client.call('order', 1)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', effect: 'none' });
  // @ts-expect-error The input is required.
  await expect(client.call('order')).rejects.toThrow(/expected string/);
});

it('a command that is not exposed does not exist, with or without a session', async () => {
  const { node, client } = await openShop();
  for (const item of ['tea', 'jam']) {
    // @ts-expect-error The server does not offer it.
    await expect(client.call('pause', true)).rejects.toMatchObject({
      code: 'NO_SUCH_METHOD',
      effect: 'none',
    });
    await client.call('order', item);
  }
  expect(await node.read((state) => state.isPaused)).toBe(false);
});

it("a handler's refusal reaches the page without its cause, and holds only for that call", async () => {
  const { node, client } = await openShop();
  await node.commands.pause(true);
  const error = await client.call('order', 'tea').catch((thrown) => thrown);
  expect(error).toBeInstanceOf(CallRefusedError);
  expect(error).toMatchObject({ code: 'PAUSED', message: 'paused', retryable: true, data: { item: 'tea' } });
  expect(inspect(error)).not.toContain('secret');
  await node.commands.pause(false);
  expect(await client.call('order', 'tea')).toBe(1);
});

it('an idempotency key does not remember a refusal', async () => {
  const { node } = await openShop();
  const order = () => node.commands.order({ user: 'ada', item: 'tea' }, { key: 'order-17' });
  await node.commands.pause(true);
  const { code, cause } = await order().catch((thrown) => thrown);
  expect([code, cause instanceof CallRefusedError, cause.code]).toEqual(['COMMAND_FAILED', true, 'PAUSED']);
  await node.commands.pause(false);
  expect(await order()).toBe(1);
});

it("a handler's other errors reveal only a code, and a client cannot flood the warnings", async () => {
  const { client } = await openShop();
  const warnings = catchWarnings();
  vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  for (let count = 0; count < 3; count++) {
    const error = await client.call('order', 'bug').catch((thrown) => thrown);
    expect(error).toMatchObject({ code: 'COMMAND_FAILED', effect: 'none' });
    expect(inspect(error)).not.toContain('secret');
  }
  expect(warnings).toEqual(['order failed: a secret of 0 orders']);
});

describe('before the handler', () => {
  const store = machine({
    initial: {},
    commands: { put: (_state, input: unknown) => input as string, checked: (_state, text: string) => text },
    schemas: { checked: z.string().min(3, 'a secret rule') },
  });
  const secret = (): never => {
    throw new Error('a secret');
  };

  async function openStore(definition: object, name = 'put') {
    const cluster = await openCluster(store, { size: 1 });
    onTestFinished(() => cluster.close());
    const api = expose(cluster.node('n1'), anyone).command(name as 'put', {
      input: z.unknown(),
      args: (input) => input,
      ...definition,
    });
    onTestFinished(() => api.close());
    await api.start();
    const client = createClient<typeof api>({ url: urlOf(api) });
    onTestFinished(() => client.close());
    return (input: unknown) => client.call(name as 'put', input);
  }

  it('`args` gets the output of the schema and the identity, and may refuse', async () => {
    const put = await openStore({
      input: z.string().transform(Number),
      async args(amount: number, { role }: { role: string }) {
        if (amount < 0) throw new CallRefusedError({ code: 'NEGATIVE', message: 'too low', data: amount });
        return [amount, role];
      },
    });
    expect(await put('5')).toEqual([5, 'admin']);
    const error = await put('-5').catch((thrown) => thrown);
    expect(error).toBeInstanceOf(CallRefusedError);
    expect(error).toMatchObject({ code: 'NEGATIVE', message: 'too low', data: -5 });
  });

  it.each([
    ['args', 'HANDLER_FAILED', { args: secret }, 'put'],
    ['the schema', 'HANDLER_FAILED', { input: { '~standard': { validate: secret } } }, 'put'],
    ["the machine's schema", 'INVALID_INPUT', {}, 'checked'],
  ])('an error of %s reveals only the code %s, and causes a warning', async (_, code, definition, name) => {
    const put = await openStore(definition, name);
    const warnings = catchWarnings();
    const error = await put('x').catch((thrown) => thrown);
    expect(error).toMatchObject({ code, effect: 'none' });
    expect(inspect(error)).not.toContain('secret');
    expect(warnings).toEqual([expect.stringContaining('a secret')]);
  });

  it('`membersMax` and `bytes` limit the input itself', async () => {
    const put = await openStore({ membersMax: 3, bytes: ['picture'] });
    const picture = new Uint8Array(100_000).fill(7);
    expect(await put({ picture, tags: [1] })).toMatchObject({ picture: { length: 100_000 } });
    for (const input of [{ picture, tags: [1, 2] }, { other: picture }])
      await expect(put(input)).rejects.toMatchObject({ code: 'TOO_LARGE', effect: 'none' });
  });

  it('the input is copied at the call, also from the proxies of a framework', async () => {
    const put = await openStore({});
    const input = {
      list: new Proxy([1], {}),
      map: new Map([[1, { at: new Date(5) }]]),
      bytes: Uint8Array.of(1),
    };
    const result = put(new Proxy(input, {}));
    input.list.push(2);
    input.map.get(1)?.at.setTime(6);
    input.bytes.fill(2);
    expect(await result).toEqual({
      list: [1],
      map: new Map([[1, { at: new Date(5) }]]),
      bytes: Uint8Array.of(1),
    });
    const cyclic: unknown[] = [];
    cyclic.push(cyclic, cyclic);
    for (const unfit of [cyclic, new URL('ws://a'), () => 1])
      await expect(put(unfit)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT', effect: 'none' });
  });
});

describe('a client that writes its own requests', () => {
  const rawCalls = (url: string, credentials: string) =>
    typedCalls<Record<string, (input: unknown) => unknown>>(connectTo(url, { credentials }).socket);

  it("can neither use another user's session nor choose the id of one", async () => {
    const { node, url } = await openShop();
    const [ada, bob] = [rawCalls(url, 'ada'), rawCalls(url, 'bob')];
    const session = await ada('session', 'order');
    expect(await ada('command/order', { session, number: 1, input: 'tea' })).toEqual({ value: 1 });
    for (const number of [1, 2])
      expect(await bob('command/order', { session, number, input: 'jam' })).toEqual({ isSessionLost: true });
    const chosen = { session: randomUUID(), input: 'jam' };
    for (const request of [
      undefined,
      { session: 'x', number: 1 },
      ...[0, -1, 1.5].map((number) => ({ ...chosen, number })),
    ])
      await expect(bob('command/order', request)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
    expect(await bob('command/order', { ...chosen, number: 1 })).toEqual({ isSessionLost: true });
    expect(await ordersOf(node)).toEqual(['ada: tea']);
  });

  it('loses only its own sessions when it fills its memory, and a page continues in a new one', async () => {
    const { url, client } = await openShop();
    await client.call('order', 'tea');
    const [ada, bob] = [rawCalls(url, 'ada'), rawCalls(url, 'bob')];
    const request = { session: await bob('session', 'order'), number: 1, input: 'jam' };
    await bob('command/order', request);
    const sessions = [await ada('session', 'print'), await ada('session', 'print')];
    for (const session of sessions) await ada('command/print', { session, number: 1, input: 300_000 });
    expect(await ada('command/print', { session: sessions[0], number: 1, input: 1 })).toEqual({
      isSessionLost: true,
    });
    expect(await bob('command/order', request)).toEqual({ value: 2 });
    expect(await client.call('order', 'bun')).toBe(3);
  });
});

it('a handler that checks its login refuses an open connection and a waiting command after a logout', async () => {
  const auction = machine({
    initial: { logins: new Set(['cookie']), top: 0 },
    commands: {
      logOut: (state, login: string) => state.logins.delete(login),
      bid(state, { login, amount }: { login: string; amount: number }) {
        if (!state.logins.has(login))
          throw new CallRefusedError({ code: 'LOGGED_OUT', message: 'log in again' });
        state.top = amount;
      },
    },
  });
  await using cluster = await openCluster(auction);
  const authenticate = () => ({ id: 'ada', login: 'cookie' });
  await using api = expose(cluster.node('n1'), { listen: 0, authenticate }).command('bid', {
    input: z.int(),
    args: (amount, { login }) => ({ amount, login }),
  });
  await api.start();
  await using client = createClient<typeof api>({ url: urlOf(api) });
  await client.call('bid', 1);
  cluster.isolate('n1');
  await cluster.node('n2').commands.logOut('cookie');
  const refusal = client.call('bid', 2).catch((error) => error.code);
  cluster.heal();
  expect([await refusal, await cluster.node('n2').read((state) => state.top)]).toEqual(['LOGGED_OUT', 1]);
});

it('mistakes in the set-up are refused, and named', async () => {
  await using cluster = await openCluster(shop, { size: 1 });
  const node = cluster.node('n1');
  const definition = { input: z.boolean(), args: (isPaused: boolean) => isPaused };
  await using api = expose(node, anyone).command('pause', definition);
  const mistakes: [() => unknown, RegExp][] = [
    [() => expose(Promise.resolve(node) as never, anyone), /result of await open/],
    [() => expose(node, { listen: 0 } as never), /authenticate/],
    [() => expose(node, { ...anyone, staleMs: 0 }), /staleMs/],
    [() => expose(node, { ...anyone, stale: 1 } as never), /staleMs/],
    [() => api.command('refund' as never, definition as never), /refund.*order/],
    [() => api.command('pause', definition), /already/],
    [() => api.command('print', { input: z.int() } as never), /args of print/],
    [() => api.command('print', { args: () => 1 } as never), /Standard Schema/],
    [() => createClient({ url: 'ws://127.0.0.1:1/', reconnect: false as never }), /reconnect/],
  ];
  for (const [make, message] of mistakes) expect(make).toThrow(message);
  // @ts-expect-error `args` must return the input of the command.
  api.command('print', { input: z.string(), args: (text) => text });
});
