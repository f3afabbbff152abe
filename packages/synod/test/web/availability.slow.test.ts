/** Clients leave a server whose node cannot serve, and a server that is silent. */
import { FaultProxy } from '@synod/testing/internal/processes';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { connectTo, openShops, ordersOf, startFront, urlOf } from './shop.js';

beforeEach(() => void vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined));
afterEach(() => void vi.restoreAllMocks());

const lasting = { timeout: 30_000 };

describe('a server that cannot serve', () => {
  it('drops and refuses its clients while its node is cut off, and takes them again afterwards', async () => {
    const { cluster, first, url } = await openShops({ staleMs: 300, heartbeatMs: 60_000 });
    const reasons: string[] = [];
    const local = connectTo(urlOf(first), {
      onEvent: (event) => 'reason' in event && reasons.push(event.reason),
    });
    const client = connectTo(url, { credentials: 'bob' });
    await Promise.all([client.call('clear'), local.call('clear')]);
    reasons.length = 0;
    cluster.isolate('n1');
    expect(await client.call('order', 'tea')).toBe(1);
    await expect.poll(() => reasons.at(-1), lasting).toMatch(/could not check/);
    await expect.poll(() => first.server.connected(), lasting).toEqual([]);
    cluster.heal();
    expect(await local.call('order', 'jam')).toBe(2);
  });

  it('is left by its clients if it is silent', async () => {
    const { cluster, first, second } = await openShops({ staleMs: 400 });
    const proxy = await FaultProxy.start(urlOf(first));
    onTestFinished(() => proxy.close());
    const client = connectTo(await startFront(proxy.url, urlOf(second)));
    await client.call('clear');
    proxy.drop('fromServer');
    // With the heartbeats of a plain WebSocket server, the client would stay for 45 s.
    expect(await client.call('order', 'tea', { timeoutMs: 30_000 })).toBe(1);
    expect(await ordersOf(cluster.node('n2'))).toEqual(['ada: tea']);
  });
});
