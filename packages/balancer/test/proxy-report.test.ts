/** What `proxyNode` reports about a request. Other test files check the reports of their own subjects. */
import { createServer } from 'node:http';
import { expect, it } from 'vitest';
import { proxyNode } from '../src/fetch/proxy/index.js';
import { ask } from './fronts.js';
import { serve, startFront } from './reporting-front.js';

it('names each attempt and the server that has answered, and counts the bytes', async () => {
  const { a, url, nextReport } = await startFront({}, { isIdempotent: true });
  a.on('request', (_, response) => response.writeHead(503).end());
  await ask(`${url}/secret`, { method: 'POST' }, 'body');
  const { waitMs = Number.NaN, headersMs, totalMs, ...report } = await nextReport();
  expect(report).toEqual({
    outcome: 'complete',
    status: 200,
    server: 'b',
    attempts: [
      { server: 'a', cause: 'status 503' },
      { server: 'b', cause: undefined },
    ],
    requestBytes: 4,
    responseBytes: 1,
  });
  expect([0 <= waitMs, waitMs <= headersMs, headersMs <= totalMs]).toEqual([true, true, true]);
});

it('names the server of a timeout', async () => {
  const { url, nextReport } = await startFront({ attemptTimeoutMs: 20 });
  await ask(url, { method: 'POST' });
  expect(await nextReport()).toMatchObject({
    outcome: 'failed',
    status: 504,
    server: 'a',
    attempts: [{ cause: 'timeout' }],
  });
});

it('says that a body broke, although its status was sent', async () => {
  const { a, url, nextReport } = await startFront();
  a.on('request', (_, response) => response.write('part', () => response.socket?.end()));
  await ask(url);
  expect(await nextReport()).toMatchObject({ outcome: 'failed', status: 200, responseBytes: 4 });
});

it('says why no server was tried', async () => {
  const { url, upstream, nextReport } = await startFront();
  const untried = { server: undefined, attempts: [], waitMs: undefined };
  await ask(url, { path: '/../x' });
  expect(await nextReport()).toMatchObject({ outcome: 'refused', status: 400, ...untried });
  upstream.update([]);
  await ask(url);
  expect(await nextReport()).toMatchObject({ outcome: 'noServer', status: 503, ...untried });
});

it('has the status of other code that has answered first', async () => {
  const { a, upstream } = await startFront();
  a.on('request', (_, response) => response.end());
  const { promise, resolve } = Promise.withResolvers();
  const front = createServer((request, response) => {
    resolve(proxyNode(upstream, request, response));
    response.writeHead(429).end();
  });
  await ask(await serve(front));
  expect(await promise).toMatchObject({ outcome: 'abandoned', status: 429, responseBytes: 0 });
});
