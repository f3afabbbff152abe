/** What a global dispatcher that an application has set for its other calls does to balanced and proxied requests. */
import * as undici from 'undici';
import { describe, expect, it, onTestFinished } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { proxyWithoutOrigin } from './fronts.js';
import { twoServers } from './intercepted.js';

function setGlobally(interceptor: undici.Dispatcher.DispatcherComposeInterceptor): void {
  const previous = undici.getGlobalDispatcher();
  undici.setGlobalDispatcher(new undici.Agent().compose(interceptor));
  onTestFinished(() => undici.setGlobalDispatcher(previous));
}

function forward(server: string, method = 'GET'): Promise<Response> {
  return proxyWithoutOrigin(balancedFetch([server]), new Request('http://front/', { method }));
}

const retryOptions: Record<string, undici.RetryHandler.RetryOptions> = {
  'its own rule': { minTimeout: 1 },
  'a function as its rule': { retry: (error, { state }, done) => done(state.counter < 3 ? null : error) },
  'no errors for statuses': { minTimeout: 1, throwOnError: false },
};

describe.each(Object.entries(retryOptions))('interceptors.retry() with %s', (_, options) => {
  it('repeats no write of balancedFetch or of the proxy', async () => {
    setGlobally(undici.interceptors.retry(options));
    const [a] = await twoServers();
    let count = 0;
    a.handler = (_, response) => void (++count > 2 ? response.end() : response.destroy());
    await expect(balancedFetch([a.url])('/', { method: 'DELETE' })).rejects.toThrow();
    expect((await forward(a.url, 'DELETE')).status).toBe(502);
    expect(a.requests).toEqual(['DELETE /', 'DELETE /']);
  });

  it.each(['GET', 'POST'])(
    "does not keep a server's refusal of a %s from the proxy's client",
    async (method) => {
      setGlobally(undici.interceptors.retry(options));
      const [a] = await twoServers();
      a.handler = (_, response) => void response.writeHead(429).end('slow down');
      const response = await forward(a.url, method);
      expect([response.status, await response.text(), a.requests.length]).toEqual([429, 'slow down', 1]);
    },
  );

  it('does not complete a broken body of the proxy with a part of another one', async () => {
    setGlobally(undici.interceptors.retry(options));
    const [a] = await twoServers();
    const begun = Promise.withResolvers<void>();
    a.handler = ({ headers }, response) => {
      if (headers.range) return void response.writeHead(206, { 'content-range': 'bytes 3-5/6' }).end('new');
      response.writeHead(200, { 'content-length': 6 }).write('old');
      void begun.promise.then(() => response.socket?.end());
    };
    const response = await forward(a.url);
    begun.resolve();
    await expect(response.text()).rejects.toThrow();
  });
});

it('interceptors.redirect() follows no redirect of the proxy', async () => {
  setGlobally(undici.interceptors.redirect({ maxRedirections: 5 }));
  const [a, b] = await twoServers();
  a.handler = (_, response) => void response.writeHead(302, { location: b.url }).end();
  expect([(await forward(a.url)).status, b.requests]).toEqual([302, []]);
});

describe('interceptors.cache()', () => {
  const privateCache = () => undici.interceptors.cache({ type: 'private' });

  /** Returns a server that answers with the user's cookie, and a function that asks it through the proxy. */
  async function startProfiles() {
    const [a] = await twoServers();
    a.handler = ({ headers }, response) =>
      void response.writeHead(200, { 'cache-control': 'private, max-age=600' }).end(headers.cookie);
    const profileOf = async (cookie: string) => {
      const request = new Request('http://front/', { headers: { cookie } });
      return (await proxyWithoutOrigin(balancedFetch([a.url]), request)).text();
    };
    return { server: a, profileOf };
  }

  it("in the global dispatcher gives a client of the proxy another user's response, as the guide warns", async () => {
    setGlobally(privateCache());
    const { profileOf } = await startProfiles();
    expect([await profileOf('ada'), await profileOf('bob')]).toEqual(['ada', 'ada']);
  });

  it('in the option dispatcher of other calls caches those, and nothing of the proxy', async () => {
    const dispatcher = new undici.Agent().compose(privateCache());
    onTestFinished(() => dispatcher.close());
    const { server, profileOf } = await startProfiles();
    const ownCall = async () =>
      (await undici.fetch(server.url, { dispatcher, headers: { cookie: 'app' } })).text();
    const bodies = [await ownCall(), await profileOf('ada'), await profileOf('bob'), await ownCall()];
    expect([bodies, server.requests.length]).toEqual([['app', 'ada', 'bob', 'app'], 3]);
  });
});
