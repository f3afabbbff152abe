/** Resumed downloads with each version of undici. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { needs, reservePorts } from '@synod/testing/internal/processes';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { balance } from '../src/fetch/undici.js';
import { RoundRobin } from '../src/index.js';
import { fakeDns } from './fake-dns.js';
import { BreakingFile, startDownload } from './resumed-downloads.js';
import { startServers, status } from './servers.js';
import { undicis } from './undicis.js';

describe.each(undicis)('a download with undici %i', (version, undici) => {
  it.each<NonNullable<Parameters<typeof startDownload>[1]>>([
    {},
    { etags: ['W/"1"', 'W/"1"'] },
    { headers: ['accept', 'if-match'] },
    { headers: { Range: 'bytes=0-' } },
    { headers: { 'if-match': '"1"' } },
    { headers: { 'If-Match': '*' } },
    { headers: ['If-Match', '*'] },
    { path: '/redirected' },
  ])('stays on its server: %j', async (options) => {
    const { balanced, finish } = await startDownload(undici, options);
    expect(await finish()).toBe('aaa');
    expect(balanced.balancer.status().map(({ inFlight }) => inFlight)).toEqual([0, 0]);
  });

  it.each([[{}], [['accept', '*/*']]])(
    'changes its server with a strong ETag: headers %j',
    async (headers) => {
      const { a, b, balanced, finish } = await startDownload(undici, { etags: ['"1"', '"1"'], headers });
      const serve = b.handler;
      b.handler = (...values) => {
        balanced.update([a.url]);
        serve(...values);
      };
      expect(await finish()).toBe('aba');
    },
  );

  it('fails if the next server has another strong ETag', async () => {
    const { finish } = await startDownload(undici, { etags: ['"1"', '"2"'] });
    await expect(finish()).rejects.toThrow('ETag mismatch');
  });

  it('stays on its server after a 503', async () => {
    const { a, b, finish } = await startDownload(undici);
    const serve = a.handler;
    a.handler = (...values) => {
      a.handler = serve;
      status(503)(...values);
    };
    const result = await finish().catch(() => 'failed');
    // Undici 8 may give up at this status.
    expect(version < 8 ? ['aaa'] : ['aaa', 'failed']).toContain(result);
    expect(b.requests).toEqual([]);
  });

  it('stays on the server of its first byte, if an earlier response had only headers', async () => {
    const servers = await startServers(2);
    const file = new BreakingFile();
    let requests = 0;
    for (const [at, server] of servers.entries()) {
      onTestFinished(() => server.stop());
      server.handler = (request, response, body) => {
        requests++;
        if (requests > 1) return file.handler('ab'.charAt(at))(request, response, body);
        response.flushHeaders();
        request.socket.end();
      };
    }
    const agent = new undici.Agent();
    onTestFinished(() => agent.destroy());
    const balanced = balance(servers.map(({ url }) => url));
    const dispatcher = agent.compose(balanced, undici.interceptors.retry({ minTimeout: 1 }));
    const { body } = await undici.request('http://service/', { dispatcher });
    expect(await file.read(body)).toMatch(/^(aaa|bbb)$/);
  });

  it('fails if its server is gone', async () => {
    const { a, b, finish } = await startDownload(undici);
    await Promise.all([expect(finish()).rejects.toThrow(), a.stop()]);
    expect(b.requests).toEqual([]);
  });

  it('stays on its server after an ejection', async () => {
    const { b, balanced, finish } = await startDownload(undici);
    const { balancer } = balanced;
    for (let count = 0; count < 20; count++) {
      const pick = balancer.pick({ nowMs: 0 });
      if (pick.type === 'none') return expect.unreachable();
      balancer.done(pick, { nowMs: 0, result: pick.endpoint.origin === b.url ? 'success' : 'failure' });
    }
    expect(balancer.status()[0]?.reason).toContain('Ejected');
    expect(await finish()).toBe('aaa');
  });

  it('fails if its server has weight 0', async () => {
    const { a, b, balanced, finish } = await startDownload(undici);
    balanced.update([{ url: a.url, weight: 0 }, b.url]);
    await expect(finish()).rejects.toMatchObject({ code: 'NO_SERVER' });
  });

  // Other systems have only one loopback address.
  it(...needs('Linux', 'stays on its address of a host name, and fails if that is unknown'), async () => {
    const addresses = { a: '127.0.0.2', b: '127.0.0.3' };
    const port = await reservePorts();
    const file = new BreakingFile();
    for (const [letter, address] of Object.entries(addresses)) {
      const server = createServer((request, response) => file.handler(letter)(request, response, ''));
      await once(server.listen(port, address), 'listening');
      onTestFinished(() => void server.close());
    }
    fakeDns(() => Object.values(addresses));
    vi.useRealTimers();
    const balanced = balance([`http://api.test:${port}`], { strategy: new RoundRobin() });
    // The first request of each agent goes to the name, even if the balancer already knows the addresses.
    for (const agent of [new undici.Agent(), new undici.Agent()]) {
      onTestFinished(() => agent.destroy());
      const dispatcher = agent.compose(balanced, undici.interceptors.retry({ minTimeout: 1 }));
      const download = async () => {
        const { body } = await undici.request('http://service/', { dispatcher });
        // Lets the balancer's lookup finish.
        await new Promise((resolve) => setImmediate(resolve));
        return await file.read(body);
      };
      await expect(download()).rejects.toMatchObject({ code: 'NO_SERVER' });
      expect(await download()).toMatch(/^(aaa|bbb)$/);
    }
  });
});
