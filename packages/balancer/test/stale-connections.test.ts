/** A connection that has carried a response, and then breaks before any byte of the next one. */
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import type { BalancedFetchOptions } from '../src/fetch/index.js';
import { proxyWithoutOrigin } from './fronts.js';
import { startFront } from './reporting-front.js';

describe.each(['balancedFetch', 'proxy'])('with %s', (form) => {
  /** Opens a connection to `a`, which breaks at its next request, after `lastWords`. */
  async function withStale(options: BalancedFetchOptions = {}, lastWords = '') {
    const { a, upstream, failures } = await startFront(options);
    const used = new Set<Socket>();
    a.on('request', ({ socket }, response) => {
      if (used.has(socket)) return void socket.end(lastWords);
      used.add(socket);
      response.end('a');
    });
    const send = async (init?: RequestInit) => {
      const sent =
        form === 'proxy'
          ? proxyWithoutOrigin(upstream, new Request('http://front/', init))
          : upstream('/', init);
      return await sent.then(
        (response) => (response.ok ? response.text() : 'failed'),
        () => 'failed',
      );
    };
    await send();
    // Undici reuses a connection only after a turn of the event loop.
    await nextTurn();
    return { a, send, failures, blamed: () => upstream.balancer.status()[0]?.requests.failure };
  }

  it('a read stays on its server, which is not blamed, and needs no budget', async () => {
    const budget = { request: () => {}, tryRetry: () => false } as never;
    const { send, blamed } = await withStale({ budget });
    expect([await send(), blamed()]).toEqual(['a', 0]);
  });

  it('a write is not repeated, because it may have been executed', async () => {
    const { send, failures } = await withStale();
    expect([await send({ method: 'POST', body: 'x' }), failures()]).toEqual(['failed', 1]);
  });

  it('a read that breaks every connection reaches a server twice, and then counts against it', async () => {
    const { a, send, blamed } = await withStale();
    let requests = 0;
    a.removeAllListeners('request').on('request', ({ socket }) => {
      requests++;
      socket.destroy();
    });
    expect([await send(), requests, blamed()]).toEqual(['b', 2, 1]);
  });

  it('a connection that breaks within the headers is not stale', async () => {
    const { send, blamed } = await withStale({}, 'HTTP/1.1 2');
    expect([await send(), blamed()]).toEqual(['b', 1]);
  });

  it('retriesMax applies', async () => {
    const { send, blamed } = await withStale({ retriesMax: 0 });
    expect([await send(), blamed()]).toEqual(['failed', 1]);
  });
});
