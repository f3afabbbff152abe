/** Checks that undici sends the same requests and returns the same results with and without the interceptor. */
import { once } from 'node:events';
import { PassThrough, Readable, Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { Dispatcher } from 'undici';
import * as undici from 'undici';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { balance } from '../src/fetch/undici.js';
import { EndpointHealth } from '../src/index.js';
import { abortCases, failuresMaxOf } from './abort-cases.js';
import { EchoServer } from './echo-server.js';
import {
  bodies,
  type FetchCase,
  failureCases,
  invalidCases,
  redirectCases,
  requestCases,
  responseCases,
} from './fetch-cases.js';
import { observe } from './outcome.js';

const server = new EchoServer();
beforeAll(async () => await server.start());
afterAll(async () => await server.stop());

type Case = (dispatcher: Dispatcher, url: string) => unknown;

describe('undici', () => {
  const { Agent, fetch, pipeline, request, stream } = undici;
  async function compare(run: Case) {
    const plain = new Agent();
    const expected = await observe(() => run(plain, server.url), server);
    await plain.destroy();
    const health = new EndpointHealth({ ejection: false });
    const balanced = balance([server.url], { health });
    const agent = new Agent();
    expect(await observe(() => run(agent.compose(balanced), server.url), server)).toEqual(expected);
    await expect.poll(() => balanced.balancer.status()[0]?.inFlight).toBe(0);
    await agent.destroy();
    return { expected, failures: health.status()[0]?.failuresInARow };
  }

  /** Returns undici's `fetch` with the type of the platform's. */
  function fetchWith(dispatcher: Dispatcher): typeof globalThis.fetch {
    const get: unknown = (input: string, init: object) => fetch(input, { ...init, dispatcher });
    return get as typeof globalThis.fetch;
  }

  const withFetch = (run: FetchCase) => async () =>
    await compare((dispatcher, url) => run(fetchWith(dispatcher), url));

  describe.each([
    ['requests', requestCases],
    ['responses', responseCases],
    ['redirects', redirectCases],
    ['failures', failureCases],
  ])('fetch of undici: %s', (_, cases) => {
    it.each(Object.entries(cases))('%s', async (_name, run) => void (await withFetch(run)()));
  });

  describe.each([
    ['invalid arguments', invalidCases],
    ['aborted requests', abortCases],
  ])('fetch of undici: %s do not count as failures of the server, except a timeout', (_, cases) => {
    it.each(Object.entries(cases))('%s', async (name, run) =>
      expect((await withFetch(run)()).failures).toBeLessThanOrEqual(failuresMaxOf(name)),
    );
  });

  const shown = async ({ statusCode, headers, trailers, body }: Dispatcher.ResponseData) => ({
    statusCode,
    headers: { ...headers, date: '' },
    trailers,
    text: await body.text(),
  });

  const requests: Readonly<Record<string, Case>> = {
    'path and query': async (dispatcher, url) => [
      await shown(await request(`${url}/a?b=1`, { dispatcher })),
      await shown(await request(`${url}/a`, { dispatcher, query: { b: 'ü', c: [1, 2] } })),
    ],
    headers: async (dispatcher, url) => [
      await shown(await request(`${url}/text`, { dispatcher, headers: { 'X-Mixed-Case': 'a' } })),
      await shown(await request(url, { dispatcher, headers: ['X-One', '1', 'X-One', '2'] })),
    ],
    'Node streams as request and response body': async (dispatcher, url) => {
      const body = Readable.from(['one', 'two']);
      const response = await request(url, { dispatcher, method: 'POST', body });
      return await text(response.body);
    },
    stream: async (dispatcher, url) => {
      const written: string[] = [];
      const sink = () =>
        new Writable({
          write(chunk, _encoding, done) {
            written.push(String(chunk));
            done();
          },
        });
      await stream(`${url}/text`, { dispatcher, method: 'GET' }, sink);
      return written.join('');
    },
    pipeline: async (dispatcher, url) => {
      const duplex = pipeline(url, { dispatcher, method: 'PUT' }, ({ body }) => body.pipe(new PassThrough()));
      duplex.end('fetchWith the pipeline');
      return await text(duplex);
    },
    'a body that is dumped': async (dispatcher, url) => {
      const { body } = await request(`${url}/big`, { dispatcher });
      await body.dump();
      return body.bodyUsed;
    },
  };

  const neutral: Readonly<Record<string, Case>> = {
    'an invalid header': async (dispatcher, url) =>
      await request(url, { dispatcher, headers: { 'no name': '1' } }),
    'an invalid method': async (dispatcher, url) =>
      await request(url, { dispatcher, method: 'NO METHOD' as 'GET' }),
    'an invalid body': async (dispatcher, url) =>
      await request(url, { dispatcher, method: 'POST', body: JSON.parse('5') }),
    'an invalid timeout': async (dispatcher, url) => await request(url, { dispatcher, bodyTimeout: -1 }),
    'a path without a slash': async (dispatcher, url) =>
      await dispatcher.request({ origin: url, path: 'a', method: 'GET' }),
    'no path at all': async (dispatcher, url) =>
      await dispatcher.request({ origin: url, path: JSON.parse('null'), method: 'GET' }),
    'a content-length that does not match the body': async (dispatcher, url) =>
      await request(url, { dispatcher, method: 'POST', body: 'four', headers: { 'content-length': '5' } }),
    'a request body whose stream fails': async (dispatcher, url) => {
      const body = new Readable({
        read() {
          this.destroy(Object.assign(new Error('disk'), { code: 'ECONNRESET' }));
        },
      });
      return await request(url, { dispatcher, method: 'POST', body });
    },
    'a request body whose generator fails': async (dispatcher, url) => {
      const body = async function* () {
        yield 'first';
        throw new RangeError('no more');
      };
      return await request(url, { dispatcher, method: 'POST', body: Readable.from(body()) });
    },
    'a signal that is aborted while the body is read': async (dispatcher, url) => {
      const stop = new AbortController();
      const { body } = await request(`${url}/endless`, { dispatcher, signal: stop.signal });
      await once(body, 'data');
      stop.abort(new RangeError('enough'));
      await text(body);
    },
    'a destroyed body': async (dispatcher, url) => {
      const { body } = await request(`${url}/endless`, { dispatcher });
      body.on('error', () => {}).destroy();
      await once(body, 'close');
      return body.destroyed;
    },
    'a stream factory that throws': async (dispatcher, url) =>
      await stream(`${url}/text`, { dispatcher, method: 'GET' }, () => {
        throw new RangeError('no stream');
      }),
  };

  describe('request, stream and pipeline of undici', () => {
    it.each(Object.entries(requests))('%s', async (_, run) => void (await compare(run)));

    it.each(Object.entries(bodies))('request body: %s', async (_, body) => {
      const given = body();
      if (given instanceof FormData || given instanceof URLSearchParams) return;
      await compare(async (dispatcher, url) => {
        const sent = body() as Dispatcher.DispatchOptions['body'];
        return await shown(
          await request(url, { dispatcher, method: 'POST', ...(sent ? { body: sent } : {}) }),
        );
      });
    });
  });

  describe('errors that do not count as failures of the server', () => {
    it.each(Object.entries(neutral))('%s', async (_, run) => expect((await compare(run)).failures).toBe(0));
  });
});
