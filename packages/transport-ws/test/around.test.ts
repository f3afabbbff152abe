/** The server's option `around`. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { deferred } from '@synod/core/toolkit';
import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import {
  CallFailedError,
  CallRefusedError,
  type ClientIdentity,
  type WebSocketServerOptions,
  withSchema,
} from '../src/index.js';
import { nextTurn } from './test-node.js';
import { serve, startClient, startServer } from './test-server.js';

async function connect(around: WebSocketServerOptions<ClientIdentity>['around']) {
  const hub = await startServer({ around });
  const tab = await startClient(hub.url);
  return { hub, tab, call: tab.call };
}

it('sees each call with its identity and outcome, and the caller gets an error that it has caught', async () => {
  const log: string[] = [];
  const { hub, tab } = await connect(async ({ identity, method }, next) => {
    const outcome = await next().then(
      () => 'ok',
      ({ code }) => code,
    );
    log.push(`${identity.id} ${method} ${outcome}`);
  });
  const call = serve(hub, { double: withSchema(z.number(), (n) => 2 * n) })(tab);
  expect(await call('double', 2)).toBe(4);
  await expect(call('double', '2' as never)).rejects.toMatchObject({
    code: 'INVALID_ARGUMENT',
    effect: 'none',
  });
  expect(await Array.fromAsync(tab.call.stream('count', { items: 3 }))).toHaveLength(3);
  await expect(call('missing' as 'double', 1)).rejects.toMatchObject({ code: 'NO_SUCH_METHOD' });
  expect(log).toEqual(['ada double ok', 'ada double INVALID_ARGUMENT', 'ada count ok']);
});

it('refuses a call by throwing, and later calls go on', async () => {
  const { hub, call } = await connect(async ({ method }, next) => {
    await nextTurn();
    if (method === 'bytes') throw new CallRefusedError({ code: 'SLOW_DOWN', message: 'too many calls' });
    await next();
  });
  const [refused, later] = [call('bytes', 1), call('echo', 1)];
  await expect(refused).rejects.toMatchObject({ code: 'SLOW_DOWN', effect: 'none' });
  expect([await later, hub.counts.made]).toEqual([1, 0]);
});

it('fails a call or stream that has succeeded, if it throws afterwards', async () => {
  const { call } = await connect(async (_, next) => {
    await next();
    throw new Error('the secret commit has failed');
  });
  const failure = {
    code: 'HANDLER_FAILED',
    effect: 'unknown',
    message: expect.not.stringContaining('secret'),
  };
  await expect(call('echo', 1)).rejects.toMatchObject(failure);
  await expect(Array.fromAsync(call.stream('count', { items: 2 }))).rejects.toMatchObject(failure);
});

it("replaces the handler's error with its own", async () => {
  const { hub, tab } = await connect((_, next) =>
    next().catch(() => Promise.reject(new CallFailedError({ code: 'CONFLICT', message: 'try again' }))),
  );
  const call = serve(hub, { write: () => Promise.reject(new Error('a duplicate key')) })(tab);
  await expect(call('write')).rejects.toMatchObject({ code: 'CONFLICT' });
});

it('sends the result as it was when the handler returned', async () => {
  const buffer = new Uint8Array(100).fill(1);
  const { hub, tab } = await connect((_, next) => next().then(() => buffer.fill(2)));
  expect(await serve(hub, { read: () => buffer })(tab)('read')).toEqual(new Uint8Array(100).fill(1));
});

it('stops a running stream by throwing, and the effect is unknown even for a refusal', async () => {
  const revoked = deferred();
  const { hub, call } = await connect((_, next) => Promise.race([next(), revoked.promise]));
  const items = call.stream('count', { items: 1e9, bytes: 1000 });
  await items.next();
  revoked.reject(new CallRefusedError({ code: 'REVOKED', message: 'no access' }));
  await expect(Array.fromAsync(items)).rejects.toMatchObject({ code: 'REVOKED', effect: 'unknown' });
  await expect.poll(() => hub.counts.running).toBe(0);
});

it.each(['leaves the loop', 'loses its connection'])(
  'learns that a stream is unfinished if its caller %s, which is no failure of the handler',
  async (end) => {
    const outcome = deferred<unknown>();
    const { hub, call } = await connect(async ({ signal }, next) => {
      try {
        outcome.resolve(await next());
      } catch (error) {
        outcome.resolve(error === signal.reason && 'rejected with the reason');
        throw error;
      }
    });
    const items = call.stream('count', { items: 1e9, bytes: 1000 });
    await items.next();
    if (end === 'leaves the loop') await items.return?.();
    else hub.server.disconnect('ada');
    expect([await outcome.promise, hub.counts.running]).toEqual(['rejected with the reason', 0]);
    await call('echo', 1).catch(() => {});
    expect(hub.events.filter(({ type }) => type === 'handlerFailed')).toEqual([]);
  },
);

it('fails the call if it forgets next, after which next does nothing', async () => {
  let lateNext = async () => {};
  const { hub, call } = await connect((_, next) => {
    lateNext = next;
  });
  await expect(call('bytes', 1)).rejects.toMatchObject({ code: 'HANDLER_FAILED' });
  expect(hub.events.at(-1)).toMatchObject({
    error: { message: expect.stringContaining('has not called next()') },
  });
  await lateNext();
  expect(hub.counts.made).toBe(0);
});

it('cannot run a handler twice, and need not await it', async () => {
  const secondCall = vi.fn();
  const { hub, call } = await connect((_, next) => {
    void next();
    try {
      void next();
    } catch (error) {
      secondCall(error);
    }
  });
  expect([await call('bytes', 1), hub.counts.made]).toEqual([new Uint8Array(1), 1]);
  expect(secondCall).toHaveBeenCalledWith(expect.objectContaining({ code: 'INVALID_ARGUMENT' }));
});

it('keeps the order of handlers, and each runs in the context of its own next', async () => {
  const context = new AsyncLocalStorage<number>();
  const gates = Array.from({ length: 3 }, () => deferred());
  let arrived = 0;
  const { hub, tab } = await connect(async (_, next) => {
    const at = arrived++;
    await gates[at]?.promise;
    await context.run(at, next);
  });
  const started: unknown[] = [];
  const note = (at: number) => void started.push([at, context.getStore()]);
  const call = serve(hub, {
    note,
    checked: withSchema(
      z.number().refine(async () => true),
      note,
    ),
  })(tab);
  const calls = [call('checked', 0), call('note', 1), call('checked', 2)];
  await expect.poll(() => arrived).toBe(3);
  for (const gate of gates.toReversed()) {
    gate.resolve();
    await nextTurn();
  }
  await Promise.all(calls);
  expect(started).toEqual([
    [0, 0],
    [1, 1],
    [2, 2],
  ]);
});

it("lets a stream clean up in its own context, although another user's handler has ended it", async () => {
  const user = new AsyncLocalStorage<string>();
  const { hub, tab } = await connect(({ from }, next) => user.run(from, next));
  const cleaned = deferred<string | undefined>();
  const callOf = serve(hub, {
    async *rows() {
      try {
        // This uses all credit, so the generator rests at a `yield`.
        for (;;) yield new Uint8Array(300_000);
      } finally {
        cleaned.resolve(user.getStore());
      }
    },
    ban: (id: string) => hub.server.disconnect(id),
  });
  await callOf(tab).stream('rows').next();
  await callOf(await startClient(hub.url, { credentials: 'admin' }))('ban', 'ada');
  expect(await cleaned.promise).toBe('ada');
});

it('does not start the handler of a call that was given up while it waited', async () => {
  const [arrived, gate] = [deferred(), deferred()];
  const { hub, call } = await connect(async ({ method }, next) => {
    arrived.resolve();
    if (method === 'bytes') await gate.promise;
    await next();
  });
  const caller = new AbortController();
  call('bytes', 1, { signal: caller.signal }).catch(() => {});
  await arrived.promise;
  caller.abort();
  await call('echo', 1);
  gate.resolve();
  await call('echo', 1);
  expect([hub.counts.made, hub.events.length]).toEqual([0, 1]);
});
