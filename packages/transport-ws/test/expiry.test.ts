/** Credentials that expire. The tests move the wall clock, which the server reads at each message of a client. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { deferred } from '@synod/core/toolkit';
import { describe, expect, it, onTestFinished } from 'vitest';
import { closeCode } from '../src/clients/link/link-handshake.js';
import {
  type ClientCall,
  type ClientIdentity,
  type WebSocketServerOptions,
  withSchema,
} from '../src/index.js';
import {
  advanceWallClock,
  callItem,
  createClient,
  messageOf,
  openRaw,
  serve,
  setWallClock,
  startClient,
  startServer,
} from './test-server.js';

const dayMs = 86_400_000;

/** Starts a server whose tokens are valid for a time from their first use. */
function startExpiring(
  validMs = 90 * dayMs,
  limits = {},
  listen: WebSocketServerOptions<ClientIdentity>['listen'] = 0,
) {
  return startServer({
    listen,
    limits,
    authenticate: () => ({ id: 'ada', expiresAt: new Date(Date.now() + validMs) }),
  });
}

it('a client renews its credentials in time, and none of its calls fails', async () => {
  // One connection for the id, and calls that wait for room: the new connection must neither replace nor wait for the old.
  const hub = await startExpiring(90 * dayMs, { callsOpenMax: 2 });
  let tokens = 0;
  const tab = await startClient(hub.url, { credentials: () => `token-${++tokens}` });
  const result = deferred<number>();
  const call = serve(hub, { slow: () => result.promise })(tab);
  await tab.call('echo', 0);
  expect(tokens).toBe(1);
  const calls = [call('slow'), call('slow'), tab.call('echo', 1), tab.call('echo', 2)];
  // The clock stands still half a second before the expiry.
  const frozenMs = Date.now() + 90 * dayMs - 500;
  setWallClock(() => frozenMs);
  expect(await Promise.all(calls.slice(2))).toEqual([1, 2]);
  expect(hub.server.connectionsOf('ada')).toHaveLength(1);
  result.resolve(7);
  expect(await Promise.all(calls)).toEqual([7, 7, 1, 2]);
  expect(tab.events).toMatchObject([
    { type: 'up' },
    { type: 'down', code: 'EXPIRED' },
    { type: 'retrying' },
    { type: 'up' },
  ]);
  expect([tokens, hub.presence]).toEqual([2, ['+ada']]);
});

describe('the calls after a renewal', () => {
  /** Renews the credentials while the schema of the call `first` still works, and then makes the call `second`. */
  async function renewDuringSchema() {
    const server = createServer();
    /** The server's end of each connection, oldest first. */
    const sockets: Socket[] = [];
    server.on('connection', (socket) => sockets.push(socket));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const hub = await startExpiring(90 * dayMs, {}, { server, path: '/calls' });
    const tab = await startClient(`ws://127.0.0.1:${(server.address() as AddressInfo).port}/calls`);
    const [arrived, validated] = [deferred(), deferred()];
    const validate = async (value: unknown) => {
      arrived.resolve();
      await validated.promise;
      return { value };
    };
    const started: string[] = [];
    const call = serve(hub, {
      first: withSchema({ '~standard': { validate } }, () => {
        started.push('first');
        return new Promise(() => {});
      }),
      second: () => void started.push('second'),
    })(tab);
    const first = new AbortController();
    call('first', undefined, { signal: first.signal }).catch(() => {});
    await arrived.promise;
    /** Returns once the new connection is up, and any call that the client has sent on it has arrived. */
    const renew = async () => {
      const ups = () => tab.events.filter(({ type }) => type === 'up').length;
      const upsBefore = ups();
      const frozenMs = Date.now() + 90 * dayMs - 500;
      setWallClock(() => frozenMs);
      // The client's answer makes the server look at the clock.
      await hub.call('ada', 'echo', 0);
      await expect.poll(ups).toBe(upsBefore + 1);
    };
    await renew();
    const second = call('second');
    await hub.call('ada', 'echo', 0);
    return { hub, sockets, call, first, second, started, validated, renew };
  }

  it.each([1, 2])(
    'wait for the start of earlier calls, but not for their end (renewals: %i)',
    async (times) => {
      const { hub, second, started, validated, renew } = await renewDuringSchema();
      if (times === 2) {
        // Time stands still for the first connection, because it gets no message.
        await renew();
        await hub.call('ada', 'echo', 0);
      }
      expect(started).toEqual([]);
      validated.resolve();
      await second;
      expect(started).toEqual(['first', 'second']);
    },
  );

  it('do not wait for a call that was given up', async () => {
    const { first, second, started } = await renewDuringSchema();
    first.abort();
    await second;
    expect(started).toEqual(['second']);
  });

  it('do not wait for a connection that has ended', async () => {
    const { sockets, second, started } = await renewDuringSchema();
    sockets[0]?.destroy();
    await second;
    expect(started).toEqual(['second']);
  });

  it('have no effect if their own connection ends while they wait', async () => {
    const { sockets, call, second, started } = await renewDuringSchema();
    sockets[1]?.destroy();
    await expect(second).rejects.toMatchObject({ code: 'PEER_LOST', effect: 'none' });
    sockets[0]?.destroy();
    await call('second');
    expect(started).toEqual(['second']);
  });
});

it('a client that announces its last call twice is cut', async () => {
  const { socket, closed } = await openRaw((await startExpiring()).url, 'ada');
  socket.send(messageOf({ type: 'last' }, { type: 'last' }));
  expect(await closed).toBe(closeCode.damaged);
});

it('a quiet connection ends by itself, with its streams', async () => {
  const startMs = Date.now();
  setWallClock(() => startMs);
  const hub = await startExpiring(1010);
  const { call } = await startClient(hub.url);
  await call.stream('count', { items: 1e9, bytes: 1e6 }).next();
  await call('echo', 1);
  setWallClock(() => startMs + 1010);
  await expect
    .poll(() => [hub.counts.running, hub.downs()])
    .toEqual([0, ['ada: the credentials have expired']]);
});

it('no call starts after the expiry, even while the server awaits an answer of the client', async () => {
  const hub = await startExpiring();
  const { socket } = await openRaw(hub.url, 'ada');
  let received = '';
  socket.on('message', (message) => (received += String(message)));
  hub.call('ada', 'hang', 0).catch(() => {});
  advanceWallClock(90 * dayMs);
  socket.send(messageOf(callItem(1, 'bytes', 1)));
  await expect.poll(() => received).toContain('DRAINING');
  expect(hub.counts.made).toBe(0);
});

it('at the expiry streams end, but a call that has begun still reads its upload', async () => {
  const hub = await startExpiring();
  const tab = await startClient(hub.url);
  const [began, mayGoOn] = [deferred(), deferred()];
  const call = serve(hub, {
    async upload(_: undefined, { connection }: ClientCall) {
      began.resolve();
      await mayGoOn.promise;
      return (await Array.fromAsync(hub.call.stream(connection, 'count', { items: 3 }))).length;
    },
  })(tab);
  const items = tab.call.stream('count', { items: 1e9, bytes: 1000 });
  await items.next();
  const upload = call('upload');
  await began.promise;
  advanceWallClock(90 * dayMs);
  await expect(Array.fromAsync(items)).rejects.toMatchObject({ code: 'DRAINING', retryable: true });
  mayGoOn.resolve();
  expect(await upload).toBe(3);
  await expect.poll(hub.downs).toEqual(['ada: the credentials have expired']);
});

it('credentials with less than a second left are not admitted, and the client tries again', async () => {
  const hub = await startServer({
    authenticate: ({ credentials }) => ({ id: 'ada', expiresAt: new Date(Date.now() + Number(credentials)) }),
  });
  const validMs = [-1, 900, dayMs];
  const { events } = await startClient(hub.url, { credentials: () => String(validMs.shift()) });
  expect(events.map(({ type }) => type)).toEqual(['retrying', 'retrying', 'up']);
});

it.each([4e12, '2100-01-01', new Date(Number.NaN), null])(
  'the expiry %s admits nobody, and is reported',
  async (expiresAt) => {
    const hub = await startServer({ authenticate: () => ({ id: 'ada', expiresAt: expiresAt as Date }) });
    await expect(createClient(hub.url, { reconnect: false }).client.start()).rejects.toMatchObject({
      code: 'NOT_CONNECTED',
    });
    expect(hub.events[0]).toMatchObject({
      type: 'callbackFailed',
      reason: expect.stringContaining('it must be a Date'),
    });
  },
);
