/** A server with a heap of 256 MB and default limits, in a process of its own, on the built package. */
import { cleanUp, Subprocess } from '@synod/testing/internal/processes';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { typedCalls } from '../src/index.js';
import { startClient } from './test-server.js';

afterEach(cleanUp);

const program = `
  import { setTimeout as sleep } from 'node:timers/promises';
  import { z } from '${import.meta.resolve('zod')}';
  import { createWebSocketServer, typedCalls, withSchema } from '${new URL('../dist/index.js', import.meta.url)}';
  const server = createWebSocketServer({
    listen: 0,
    authenticate: ({ credentials }) => ({ id: credentials }),
    onEvent: ({ type, action }) => type === 'limitReached' && console.log(action),
  });
  const kept = [];
  const forever = () => new Promise((resolve) => kept.push(resolve));
  const save = async (rows) => (await sleep(50), rows.length);
  const customer = z.object({ id: z.int(), name: z.string(), tags: z.array(z.string()), total: z.number(), paid: z.boolean() });
  const call = typedCalls(server, {
    echo: (value) => value,
    save,
    check: withSchema(z.array(customer).or(z.string()), save, { membersMax: 40_000 }),
    wide: withSchema(z.array(z.object(Object.fromEntries(Array.from({ length: 30 }, (_, at) => ['field' + at, z.string()])))), save),
    strict: withSchema(z.strictObject({ name: z.string() }), () => 0),
    catchall: withSchema(z.array(z.object({}).catchall(z.string())), save),
    picture: withSchema(z.object({ picture: z.instanceof(Uint8Array), tags: z.array(z.string()) }), ({ picture }) => picture.length, { bytes: ['picture'] }),
    hang: async (rows) => (await forever(), rows.length),
    async *row(id) {
      yield id;
      await forever();
    },
    async ask(method, { connection }) {
      await sleep(1);
      const rows = await call(connection, method);
      await call(connection, 'echo');
      return (await forever(), rows.length);
    },
    async upload(method, { connection }) {
      for await (const item of call.stream(connection, method)) await forever().then(() => item);
    },
  });
  await server.start();
  console.log('listening at', server.address.url);`;

interface Served {
  save(rows: unknown[] | string): number;
  check(rows: unknown[] | string): number;
  wide(input: unknown): number;
  strict(input: unknown): number;
  catchall(input: unknown): number;
  picture(input: unknown): number;
  hang(rows: unknown[]): number;
  row(id: number): AsyncIterable<number>;
  ask(method: string): number;
  upload(method: string): void;
}

async function start() {
  const server = new Subprocess([
    process.execPath,
    '--max-old-space-size=256',
    '--input-type=module',
    '--eval',
    program,
  ]);
  const [, url = ''] = await server.printed(/listening at (.*)\n/);
  const join = async (credentials: string, methods = {}) => {
    const tab = await startClient(url, { credentials, reconnect: false, limits: { callTimeoutMs: 100_000 } });
    return { ...tab, served: typedCalls<Served>(tab.client, methods) };
  };
  /** Opens as many connections as one user may have. */
  const openTabs = (methods = {}) => Promise.all(Array.from({ length: 16 }, () => join('eve', methods)));
  const expectServing = async () => expect(await (await join('newcomer')).call('echo', 1)).toBe(1);
  return { server, join, openTabs, expectServing };
}

const times = <Value>(length: number, make: (at: number) => Value) =>
  Array.from({ length }, (_, at) => make(at));

describe('one user does not end the server', () => {
  it.each([
    { shape: 'empty objects', member: {}, members: 690_000, calls: 1 },
    { shape: 'objects with an integer key', member: { 34: 0 }, members: 20_000, calls: 8 },
    { shape: 'maps', member: new Map(), members: 20_000, calls: 8 },
    { shape: 'typed arrays', member: new Uint8Array(), members: 10_000, calls: 8 },
  ])('with $shape', async ({ member, members, calls }) => {
    const { server, openTabs, expectServing } = await start();
    const rows = Array(members).fill(member);
    const tabs = await openTabs();
    // The server has handled the calls of a tab when it refuses the unknown method that follows them.
    for (const { served } of tabs) void Promise.allSettled(times(calls, () => served('hang', rows)));
    for (const { served } of tabs)
      await expect(served('missing' as 'upload', '')).rejects.toMatchObject({ code: 'NO_SUCH_METHOD' });
    await server.printed(/delayed|refused/);
    await expectServing();
  });

  it('with the issues that a schema finds', async () => {
    const { join, expectServing } = await start();
    const { served } = await join('eve');
    const bytes = new Uint8Array(4_000_000);
    const picture = new Uint8Array(1_000_000);
    for (const [method, input, code] of [
      ['wide', Array(200_000).fill({}), 'TOO_LARGE'],
      ['wide', Array(10_000).fill({}), 'INVALID_ARGUMENT'],
      ['strict', bytes, 'TOO_LARGE'],
      ['catchall', [bytes], 'TOO_LARGE'],
      ['catchall', Array(10_000).fill(Buffer.alloc(0)), 'TOO_LARGE'],
      ['picture', { picture, tags: Array(900_000).fill(0) }, 'TOO_LARGE'],
    ] as const)
      await expect(served(method, input)).rejects.toMatchObject({ code });
    expect(await served('picture', { picture, tags: [] })).toBe(1_000_000);
    await expectServing();
  });

  it('with subscriptions that ignore their signal, on one connection after the other', async () => {
    const { server, join, expectServing } = await start();
    for (let round = 0; round < 8; round++) {
      const { client, served } = await join('eve');
      await Promise.allSettled(times(1024, (id) => served.stream('row', id).next()));
      await client.close({ drainMs: 0 });
    }
    await server.printed('refused');
    await expectServing();
  });

  it('with the results of calls that its handlers make', async () => {
    const { server, join, expectServing } = await start();
    const rows = vi.fn(() => Array(200_000).fill({}));
    const { call, served } = await join('eve', { rows });
    void Promise.allSettled(times(40, () => served('ask', 'rows')));
    await expect.poll(() => rows.mock.calls.length, { timeout: 100_000 }).toBe(40);
    await call('echo', 1);
    await server.printed('delayed');
    await expectServing();
  });

  it('with uploads of empty items that the handlers do not read yet', async () => {
    const { openTabs, expectServing } = await start();
    let sent = 0;
    const tabs = await openTabs({
      async *empty() {
        for (;;) {
          sent++;
          yield undefined;
        }
      },
    });
    for (const { served } of tabs) void Promise.allSettled(times(12, () => served('upload', 'empty')));
    await expect.poll(() => sent, { timeout: 100_000 }).toBe(16 * 12 * 8192);
    for (const { call } of tabs) await call('echo', 1);
    await expectServing();
  });
});

it.each(['save', 'check'] as const)(
  '%s serves batches of one user and of many, and a long text',
  async (method) => {
    const { join } = await start();
    const batch = times(5000, (id) => ({
      id,
      name: `customer ${id}`,
      tags: ['new', 'trial'],
      total: 12.5,
      paid: true,
    }));
    const users = await Promise.all(times(20, (at) => join(`user ${at}`)));
    const { served } = await join('ada');
    expect(await Promise.all(times(30, () => served(method, batch)))).toEqual(Array(30).fill(5000));
    expect(await Promise.all(users.map((user) => user.served(method, batch)))).toEqual(Array(20).fill(5000));
    expect(await served(method, '1,2,3,4,5\n'.repeat(180_000))).toBe(1_800_000);
  },
);
