/** Views from the server's definition to the client's store, over real sockets. */
import { setImmediate } from 'node:timers/promises';
import { expect, expectTypeOf, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import {
  type Api,
  type ClientOptions,
  createClient,
  type View,
  type ViewSnapshot,
} from '../../src/client.js';
import { CallRefusedError, machine, type Node } from '../../src/index.js';
import { type ExposeOptions, expose } from '../../src/server.js';
import { openCluster } from '../../src/testing.js';
import { StreamQuota } from '../../src/web/stream-quota.js';
import { isMember, type Rooms, rooms, secretOf } from './rooms.js';

const room = { input: z.string(), allow: isMember, select: secretOf };
const everyone = () => true;

async function clusterOf(size: number) {
  const cluster = await openCluster(rooms, { size });
  onTestFinished(() => cluster.close());
  return cluster;
}

/** Returns a server that takes the credentials for the user's id. */
function serverOf<State, Commands, Old>(
  node: Node<State, Commands, Old>,
  options: Partial<ExposeOptions<{ id: string }>> = {},
) {
  const errors: unknown[] = [];
  const api = expose(node, {
    listen: 0,
    authenticate: ({ credentials }) => ({ id: credentials }),
    onEvent: (event) => void (event.type === 'handlerFailed' && errors.push(event.error)),
    ...options,
  });
  onTestFinished(() => api.close());
  return { api, errors };
}

async function connect<Server extends Api>(
  api: Server & {
    start(): Promise<void>;
    readonly server: { readonly address: { port: number } | undefined };
  },
  credentials: ClientOptions['credentials'],
  options: Partial<ClientOptions> = {},
) {
  if (api.server.address === undefined) await api.start();
  const url = `ws://127.0.0.1:${api.server.address?.port}/`;
  const client = createClient<Server>({
    url,
    credentials,
    reconnect: { baseMs: 10, delayMsMax: 50 },
    ...options,
  });
  onTestFinished(() => client.close());
  return client;
}

/** Subscribes, and records each snapshot as a text, such as `live 3` or `failed FORBIDDEN`. */
function record(view: View<unknown>) {
  const seen: string[] = [];
  const stop = view.subscribe(({ status, value, error }) => {
    seen.push([status, JSON.stringify(value), error?.code].filter((part) => part !== undefined).join(' '));
  });
  const reaches = (text: string) =>
    expect.poll(() => seen.at(-1), { timeout: 30_000, interval: 5 }).toBe(text);
  return { seen, stop, reaches };
}

it('shows each change, and follows access as it is withdrawn and granted', async () => {
  const node = (await clusterOf(1)).node('n1');
  const client = await connect(serverOf(node).api.view('room', room), 'ada');
  const view = client.view('room', 'a');
  expectTypeOf(view.get()).toEqualTypeOf<ViewSnapshot<number | undefined>>();
  const { seen, reaches } = record(view);
  await reaches('live 0');
  await node.commands.change({ secret: 1, remove: 'ada' });
  await reaches('failed FORBIDDEN');
  expect(view.get().error).toBeInstanceOf(CallRefusedError);
  await node.commands.change({ secret: 2, add: 'ada' });
  await reaches('live 2');
  await client.close();
  await reaches('failed CLOSED');
  expect(seen).toEqual(['loading', 'live 0', 'failed FORBIDDEN', 'live 2', 'failed CLOSED']);
});

it('has one store for equal inputs, which is followed only while it has a listener', async () => {
  const node = (await clusterOf(1)).node('n1');
  const args = vi.fn(({ id }: { id: string }) => id);
  const api = serverOf(node).api.view('room', { ...room, input: z.object({ id: z.string() }), args });
  const client = await connect(api, 'ada');
  const input = { id: 'a' };
  const view = client.view('room', input);
  input.id = 'b';
  expect(client.view('room', { id: 'a' })).toBe(view);
  expect(client.view('room', input)).not.toBe(view);
  const first = record(view);
  await first.reaches('live 0');
  expect(view.get()).toBe(view.get());
  first.stop();
  const second = record(view);
  await node.commands.change({ secret: 1 });
  await second.reaches('live 1');
  expect([first.seen, second.seen, args.mock.calls.length]).toEqual([
    ['loading', 'live 0'],
    ['live 0', 'live 1'],
    1,
  ]);
  second.stop();
  await expect.poll(() => Object(node)['~expose'].views().heldBytes, { timeout: 30_000 }).toBe(0);
  expect(view.get()).toEqual({ status: 'loading' });
});

it('keeps calling listeners after one has thrown', async () => {
  vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const node = (await clusterOf(1)).node('n1');
  const view = (await connect(serverOf(node).api.view('room', room), 'ada')).view('room', 'a');
  view.subscribe(() => expect.unreachable());
  await record(view).reaches('live 0');
});

it('is stale while its server is away, and retries on one that lacks the view', async () => {
  const cluster = await clusterOf(3);
  const first = serverOf(cluster.node('n1')).api.view('room', room);
  const client = await connect(first, 'ada');
  const port = first.server.address?.port;
  const { seen, reaches } = record(client.view('room', 'a'));
  await reaches('live 0');
  await first.close();
  await cluster.node('n1').commands.change({ secret: 1 });
  const { api: old } = serverOf(cluster.node('n2'), { listen: port ?? 0 });
  await old.start();
  await reaches('stale 0 NO_SUCH_METHOD');
  old.view('room', room);
  await reaches('live 1');
  expect(seen.slice(2, -1).filter((text) => !text.startsWith('stale 0 '))).toEqual([]);
});

it('fails for good when the client reconnects as another user', async () => {
  const node = (await clusterOf(1)).node('n1');
  const mine = { input: z.void(), args: (_: unknown, user: { id: string }) => user.id, allow: everyone };
  const api = serverOf(node).api.view('name', { ...mine, select: (_, id) => id });
  let user = 'ada';
  const client = await connect(api, () => user);
  const { seen, reaches } = record(client.view('name'));
  await reaches('live "ada"');
  user = 'bob';
  api.server.disconnect('ada');
  await reaches('failed USER_CHANGED');
  expect(seen.join()).not.toContain('bob');
});

it('passes refusals on, and of other errors only a code', async () => {
  const node = (await clusterOf(1)).node('n1');
  const refuse = (): never => {
    throw new CallRefusedError({ code: 'NOT_YOURS', message: 'no', data: new Set([1]), cause: 'password' });
  };
  const crash = (): never => {
    throw new Error('password');
  };
  const { api: plain, errors } = serverOf(node);
  const api = plain
    .view('args refuses', { ...room, args: refuse })
    .view('allow refuses', { ...room, allow: refuse })
    .view('select refuses', { ...room, select: refuse })
    .view('args throws', { ...room, args: crash })
    .view('allow throws', { ...room, allow: crash })
    .view('select throws', { ...room, select: crash })
    .view('allow is async', { ...room, allow: (async () => false) as never })
    .view('select is async', { ...room, select: (async () => crash()) as () => never })
    .view('select writes', { ...room, select: (state) => ++state.other })
    .view('invalid input', { ...room, input: z.string().min(2) });
  const client = await connect(api, 'ada');
  const expected = {
    'args refuses': 'failed NOT_YOURS',
    'allow refuses': 'failed NOT_YOURS',
    'select refuses': 'failed NOT_YOURS',
    'args throws': 'stale HANDLER_FAILED',
    'allow throws': 'stale HANDLER_FAILED',
    'select throws': 'stale HANDLER_FAILED',
    'allow is async': 'stale HANDLER_FAILED',
    'select is async': 'stale NOT_PLAIN_DATA',
    'select writes': 'stale STATE_ACCESS',
    'invalid input': 'failed INVALID_ARGUMENT',
  };
  for (const [name, text] of Object.entries(expected)) {
    const view = client.view(name as 'args throws', 'a');
    await record(view).reaches(text);
    expect(`${view.get().error?.message} ${view.get().error?.cause}`).not.toContain('password');
  }
  expect(client.view('select refuses', 'a').get().error).toMatchObject({ data: new Set([1]) });
  expect(errors).toContainEqual(new Error('password'));
  expect(errors.join()).toContain('allow returned a promise');
});

it('returns when a value that was too large for the client has shrunk', async () => {
  const node = (await clusterOf(1)).node('n1');
  const select = (state: Rooms) => state.rows.map(({ text }) => text).join('');
  const api = serverOf(node).api.view('text', { input: z.void(), allow: everyone, select });
  const client = await connect(api, 'ada', { limits: { messageBytesMax: 16_384 } });
  await node.commands.fill({ count: 1, text: 'x'.repeat(20_000) });
  const { reaches } = record(client.view('text'));
  await reaches('stale TOO_LARGE');
  await node.commands.fill({ count: 1, text: 'x' });
  await reaches('live "x"');
});

it('limits the views of a user on all connections together', async () => {
  const node = (await clusterOf(1)).node('n1');
  const limits = { connectionsPerIdMax: 3, streamsOpenMax: 96 };
  const api = serverOf(node, { limits }).api.view('room', { ...room, allow: everyone });
  const pages = [await connect(api, 'eve'), await connect(api, 'eve')];
  const views = pages.flatMap((page) =>
    Array.from({ length: 96 }, (_, at) => record(page.view('room', `${at}`))),
  );
  await expect.poll(() => views.every(({ seen }) => seen.at(-1) === 'live'), { timeout: 30_000 }).toBe(true);
  const further = record((await connect(api, 'eve')).view('room', 'a'));
  await further.reaches('stale OVERLOADED');
  await record((await connect(api, 'ada')).view('room', 'a')).reaches('live 0');
  views[0]?.stop();
  await further.reaches('live 0');
});

it('disconnects a user who opens far more views at once than are allowed', async () => {
  const disconnect = vi.fn();
  const quota = new StreamQuota({}, disconnect);
  const open = (count: number) => Array.from({ length: count }, () => quota.admits('eve'));
  open(1280);
  await setImmediate();
  open(1280);
  quota.admits('ada');
  expect(disconnect).not.toHaveBeenCalled();
  expect([open(1), disconnect.mock.calls]).toEqual([[false], [['eve']]]);
});

it('runs previous during a migration, and is stale without it', async () => {
  const cluster = await clusterOf(2);
  const initial = { ...rooms.initial, other: '' };
  const next = machine({
    previous: rooms,
    initial,
    migrate: { other: (old) => `#${old.other}` },
    commands: {},
  });
  await cluster.stop('n1');
  const other = { input: z.void(), allow: everyone, select: (state: typeof initial) => state.other };
  const api = serverOf(await cluster.start('n1', next))
    .api.view('waiting', other)
    .view('ready', { ...other, previous: { 1: (old) => `was ${old.other.toFixed()}` } });
  const client = await connect(api, 'ada');
  const [waiting, ready] = [record(client.view('waiting')), record(client.view('ready'))];
  await Promise.all([waiting.reaches('stale MIGRATING'), ready.reaches('live "was 0"')]);
  await cluster.stop('n2');
  await cluster.start('n2', next);
  await Promise.all([waiting.reaches('live "#0"'), ready.reaches('live "#0"')]);
});

it('refuses a definition without allow, or with a wrong part', async () => {
  const { api } = serverOf((await clusterOf(1)).node('n1'));
  // @ts-expect-error: allow is missing.
  expect(() => api.view('room', { input: z.string(), select: secretOf })).toThrow(/allow of the view room/);
  expect(() => api.view('room', { ...room, previous: secretOf as never })).toThrow(/previous is/);
  expect(() => api.view('room', { ...room, alow: isMember } as typeof room)).toThrow(/did you mean allow/);
  expect(() => api.view('room', { ...room, input: undefined as unknown as z.ZodString })).toThrow(
    /Standard Schema/,
  );
  expect(() => api.view('room', room).view('room', room)).toThrow(/view\/room/);
  // @ts-expect-error: a function is not plain data.
  api.view('function', { ...room, select: () => () => 1 });
});
