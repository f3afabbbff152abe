/** Credentials that expire. The tests move the wall clock, which the server reads at each message of a client. */
import { deferred } from '@synod/core/toolkit';
import { expect, it } from 'vitest';
import type { ClientCall } from '../src/index.js';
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
function startExpiring(validMs = 90 * dayMs, limits = {}) {
  return startServer({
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
