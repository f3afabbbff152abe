/** Other dependencies of an application may replace the global `fetch` or dispatcher with ones that work differently. */
import { Agent, Dispatcher1Wrapper, getGlobalDispatcher, setGlobalDispatcher } from 'undici';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { balancedFetch } from '../src/fetch/index.js';
import { balance } from '../src/fetch/undici.js';
import { twoServers } from './intercepted.js';

/** A `fetch` that uses the dispatcher that it gets, but with handlers of another kind. Follows redirects with a GET. */
async function foreignFetch(input: string, init: RequestInit = {}): Promise<Response> {
  const { origin, pathname: path } = new URL(input);
  const { method = 'GET', body, dispatcher } = Object(init);
  const response = await new Promise<Response>((resolve, reject) => {
    const chunks: Buffer[] = [];
    let status = 0;
    const handler = {
      onConnect: () => {},
      onHeaders: (code: number) => (status = code),
      onData: (chunk: Buffer) => chunks.push(chunk),
      onComplete: () => resolve(new Response(Buffer.concat(chunks), { status })),
      onError: (cause: unknown) => reject(new TypeError('fetch failed', { cause })),
    };
    dispatcher.dispatch({ origin, path, method, body, reset: true }, handler);
  });
  return response.status === 303 ? await foreignFetch(input, { dispatcher }) : response;
}

const replacements = {
  fetch: () => {
    vi.stubGlobal('fetch', foreignFetch);
    onTestFinished(() => void vi.unstubAllGlobals());
  },
  dispatcher: () => {
    const previous = getGlobalDispatcher();
    const inner = new Dispatcher1Wrapper(new Agent({ pipelining: 0 }));
    setGlobalDispatcher({ dispatch: inner.dispatch.bind(inner) } as never);
    onTestFinished(() => setGlobalDispatcher(previous));
  },
};

describe.each(Object.entries(replacements))('with a foreign global %s', (_, replace) => {
  const write = { method: 'POST', body: 'once' };

  async function setUp() {
    replace();
    const [a, b] = await twoServers();
    return { a, b, client: balancedFetch([a.url, { url: b.url, priority: 1 }]) };
  }

  it('reads and writes succeed, and leave a server that refuses connections', async () => {
    const { a, client } = await setUp();
    expect(await (await client('/', write)).text()).toBe('a');
    await a.stop();
    for (const init of [write, {}]) expect(await (await client('/', init)).text()).toBe('b');
  });

  it('only a read is repeated after its connection has broken', async () => {
    const { a, b, client } = await setUp();
    a.handler = (_, response) => void response.destroy();
    await expect(client('/', write)).rejects.toThrow();
    expect(await (await client('/')).text()).toBe('b');
    expect(b.requests).toEqual(['GET /']);
  });

  it('a write is not repeated if its redirect is refused', async () => {
    const { a, b, client } = await setUp();
    a.handler = (_, response) => void response.writeHead(303, { location: '/' }).end(() => void a.stop());
    await expect(client('/', write)).rejects.toThrow();
    expect(b.requests).toEqual([]);
  });
});

it('the interceptor refuses a handler that does not show whether its request was sent', () => {
  const dispatch = balance(['http://127.0.0.1:1'])(() => expect.unreachable());
  const options = { origin: 'http://service', path: '/', method: 'PUT' };
  expect(() => dispatch(options, { onError: () => {} } as never)).toThrow('undici 8.7 or newer');
});
