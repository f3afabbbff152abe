/** A body that is a stream reaches a server whole or not at all, whatever dispatches its request again. */
import { Readable } from 'node:stream';
import * as undici from 'undici';
import { describe, expect, it, onTestFinished } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { proxyWithoutOrigin } from './fronts.js';
import { intercept, twoServers } from './intercepted.js';

const streams = {
  generator: async function* () {
    yield Buffer.from('content');
  },
  'web stream': () => new Blob(['content']).stream(),
  'Node stream': () => Readable.from(['content']),
};

/** Sends a request again after the status 503, with the same options and a new handler. */
const resend: undici.Dispatcher.DispatcherComposeInterceptor = (dispatch) => (options, handler) =>
  dispatch(options, {
    onRequestStart: () => {},
    onResponseStart: () => {},
    onResponseData: () => {},
    onResponseEnd: () => void dispatch(options, handler),
    onResponseError: (controller, error) => handler.onResponseError?.(controller, error),
  });

const repeaters = {
  'interceptors.retry()': [undici.interceptors.retry({ minTimeout: 1 }), 503],
  'interceptors.redirect()': [undici.interceptors.redirect({ maxRedirections: 1 }), 307],
  'another interceptor': [resend, 503],
} as const;

describe.each(Object.entries(streams))('a %s', (kind, create) => {
  const send = (dispatcher: undici.Dispatcher) => {
    const options = {
      dispatcher,
      method: 'PUT',
      headers: { 'idempotency-key': '1' },
      body: create() as never,
    };
    return undici.request('http://service/', options).then(
      ({ statusCode }) => statusCode,
      ({ code }) => code,
    );
  };

  it.each(Object.entries(repeaters))(
    'that has been read is not sent again by %s',
    async (_, [repeater, status]) => {
      const { servers, dispatcher } = await intercept(undici, [repeater]);
      const bodies: string[] = [];
      for (const server of servers)
        server.handler = (_, response, body) =>
          void response.writeHead(bodies.push(body) === 1 ? status : 200, { location: '/again' }).end();
      expect(await send(dispatcher)).not.toBe(200);
      expect(bodies).toEqual(['content']);
    },
  );

  if (kind !== 'Node stream')
    it('is retried after a refused connection', async () => {
      const { servers, balanced, dispatcher } = await intercept(undici, [
        repeaters['interceptors.retry()'][0],
      ]);
      const [a, b] = servers;
      balanced.update([a.url, { url: b.url, priority: 1 }]);
      await a.stop();
      b.handler = (_, response, body) => void response.writeHead(body === 'content' ? 200 : 400).end();
      expect(await send(dispatcher)).toBe(200);
    });
});

it("a global dispatcher that repeats a request cannot send the proxy's long body again", async () => {
  const previous = undici.getGlobalDispatcher();
  undici.setGlobalDispatcher(new undici.Agent().compose(resend));
  onTestFinished(() => undici.setGlobalDispatcher(previous));
  const [a] = await twoServers();
  const lengths: number[] = [];
  a.handler = (_, response, body) => void response.end(String(lengths.push(body.length)));
  const request = new Request('http://front/', { method: 'PUT', body: 'x'.repeat(2 ** 21) });
  expect([(await proxyWithoutOrigin(balancedFetch([a.url]), request)).ok, lengths]).toEqual([
    false,
    [2 ** 21],
  ]);
});
