/** The connections of one id: which of them a call reaches, and when a new one replaces an old one. */
import { once } from 'node:events';
import { deferred } from '@synod/core/toolkit';
import { describe, expect, it } from 'vitest';
import { type ClientCall, type Connection, typedCalls } from '../src/index.js';
import { createClient, serve, startClient, startProxy, startServer } from './test-server.js';

/** Connects two tabs of one user. Each answers `name` with its own name. */
async function openTabs() {
  const hub = await startServer({ limits: { connectionsPerIdMax: 2 } });
  const [first, second] = [await startClient(hub.url), await startClient(hub.url)];
  typedCalls(first.client, { name: () => 'first' });
  typedCalls(second.client, { name: () => 'second' });
  const call = typedCalls<{ name(): string }>(hub.server);
  return { hub, first, second, nameOf: (target: Connection | string) => call(target, 'name') };
}

describe('a call of the server', () => {
  it('reaches the tab that has called its handler, and no other once that has ended', async () => {
    const { hub, first, nameOf } = await openTabs();
    const [began, lateAnswer] = [deferred(), deferred<unknown>()];
    const call = serve(hub, {
      ask: (_: undefined, { connection }: ClientCall) => nameOf(connection),
      async askLate(_: undefined, { connection, signal }: ClientCall) {
        began.resolve();
        await once(signal, 'abort');
        lateAnswer.resolve(await nameOf(connection).catch((error: unknown) => error));
      },
    })(first);
    expect(await call('ask')).toBe('first');
    call('askLate').catch(() => {});
    await began.promise;
    await first.client.close({ drainMs: 0 });
    expect(await lateAnswer.promise).toMatchObject({ code: 'NOT_CONNECTED', effect: 'none', peer: 'ada' });
  });

  it('reaches each connection of an id, which is present until its last one ends', async () => {
    const { hub, first, second, nameOf } = await openTabs();
    expect(await Promise.all(hub.server.connectionsOf('ada').map(nameOf))).toEqual(['first', 'second']);
    await second.client.close();
    await expect.poll(() => hub.server.connectionsOf('ada')).toHaveLength(1);
    expect(hub.presence).toEqual(['+ada']);
    await first.client.close();
    await expect.poll(() => hub.presence).toEqual(['+ada', '-ada']);
    expect(hub.server.connectionsOf('ada')).toEqual([]);
  });

  it('refuses an id that may have several connections, even while it has one, and a copy of a connection', async () => {
    const { hub, second, nameOf } = await openTabs();
    await second.client.close();
    await expect.poll(() => hub.server.connectionsOf('ada')).toHaveLength(1);
    for (const target of ['ada', { id: 'ada' }, undefined as never])
      await expect(nameOf(target)).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' });
  });
});

describe("a client's new connection", () => {
  it('replaces its old one, whose end the server has not seen', async () => {
    const hub = await startServer({ heartbeatMs: 600_000 });
    const proxy = await startProxy(hub.url);
    const { call, events } = await startClient(proxy.url);
    proxy.drop('fromClient');
    // Damage ends the connection at the client only.
    for (const flow of proxy.flows('fromServer')) flow.onChunk = (chunk) => void chunk.fill(255);
    hub.call('ada', 'echo', 1).catch(() => {});
    await expect.poll(() => events[1]?.type).toBe('down');
    expect(await call('echo', 1)).toBe(1);
    expect(hub.downs()).toEqual(['ada: the client has connected again']);
  });

  it('is not replaced by an abandoned attempt, whose authentication ends later', async () => {
    const slowAnswer = deferred<{ id: string }>();
    let attempts = 0;
    const hub = await startServer({
      limits: { handshakeTimeoutMs: 600_000 },
      authenticate: () => (++attempts === 1 ? slowAnswer.promise : { id: 'ada' }),
    });
    const proxy = await startProxy(hub.url);
    const { client, call } = createClient(proxy.url, { limits: { handshakeTimeoutMs: 1000 } });
    const started = client.start();
    await expect.poll(() => attempts, { interval: 1 }).toBeGreaterThan(0);
    for (const { fromClient } of proxy.connections.slice(0, 1)) fromClient.isDropped = true;
    await started;
    slowAnswer.resolve({ id: 'ada' });
    expect(await call('echo', 1)).toBe(1);
    expect(hub.downs()).toEqual([]);
  });
});
