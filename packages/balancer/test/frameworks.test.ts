/** The proxy within Express, Fastify and Hono, with their usual middleware. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import fastifyCors from '@fastify/cors';
import { getRequestListener, type HttpBindings } from '@hono/node-server';
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import compression from 'compression';
import cors from 'cors';
import express from 'express';
import session from 'express-session';
import fastify from 'fastify';
import helmet from 'helmet';
import { Hono } from 'hono';
import { cors as honoCors } from 'hono/cors';
import { afterAll, describe, expect, it } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { type BalancedFetch, balancedFetch } from '../src/fetch/index.js';
import { allowWebSockets, proxy, proxyNode } from '../src/fetch/proxy/index.js';
import { ask, proxyWithoutOrigin } from './fronts.js';
import { asyncServer, serve } from './reporting-front.js';

// Hono's server replaces these globals, which other test files share.
const { Request, Response } = globalThis;
afterAll(() => {
  for (const [name, value] of Object.entries({ Request, Response }))
    Object.defineProperty(globalThis, name, { value });
});

const origins = ['https://shop.example', 'https://admin.example'];
const disposition = Buffer.from('attachment; filename="請求書.csv"').toString('latin1');
const page = 'page '.repeat(200_000);

const application = async (request: IncomingMessage, response: ServerResponse) => {
  const { url, headers, socket } = request;
  const body = await buffer(request);
  if (url === '/old') response.writeHead(302, { location: `http://${headers.host}/new` }).end();
  else if (url === '/page')
    response.writeHead(200, { 'content-type': 'text/html', vary: 'Accept-Language' }).end(page);
  else if (url === '/download')
    socket.end(
      `HTTP/1.1 200 OK\r\ncontent-disposition: ${disposition}\r\ntransfer-encoding: chunked\r\n\r\n1\r\na\r\n0\r\n\r\n`,
      'latin1',
    );
  else response.end(`${url} ${headers.api_key} ${headers['content-encoding']} ${body.length}`);
};

async function startApplication(): Promise<BalancedFetch> {
  const server = asyncServer(application);
  new WebSocketServer({ server }).on('connection', (socket) => socket.send('welcome'));
  return balancedFetch([await serve(server)], { attemptTimeoutMs: 60_000 });
}

/** A store that answers late, so that express-session delays the end of each response. */
class SlowStore extends session.MemoryStore {
  override set(id: string, data: session.SessionData, done?: () => void): void {
    setTimeout(() => super.set(id, data, done), 20);
  }
}

function honoApp() {
  return new Hono<{ Bindings: HttpBindings }>().all('/admin/*', (c) => c.text('no', 403));
}

/** Each front refuses `/admin`, and forwards the rest. */
const fronts: Record<string, (upstream: BalancedFetch) => Server | Promise<Server>> = {
  Express: (upstream) => {
    const sessions = session({
      secret: 'test',
      resave: false,
      saveUninitialized: true,
      store: new SlowStore(),
    });
    const app = express().use(helmet(), cors({ origin: origins }), compression(), sessions);
    app.use('/admin', (_, response) => void response.sendStatus(403));
    app.use((request, response) => proxyNode(upstream, request, response));
    return createServer(app);
  },
  Fastify: async (upstream) => {
    const app = fastify();
    await app.register(fastifyCors, { origin: origins });
    app.removeAllContentTypeParsers();
    app.addContentTypeParser('*', (_request, _body, done) => done(null));
    app.all('/admin/*', (_, reply) => reply.code(403).send());
    app.route({
      method: ['GET', 'POST'],
      url: '/*',
      handler: async (request, reply) => {
        reply.hijack();
        for (const [name, value] of Object.entries(reply.getHeaders()))
          reply.raw.setHeader(name, value ?? '');
        await proxyNode(upstream, request.raw, reply.raw);
      },
    });
    await app.ready();
    return app.server;
  },
  'Hono with proxy': (upstream) => {
    const app = honoApp().use(honoCors({ origin: origins }));
    return asyncServer(
      getRequestListener(app.all('*', (c) => proxyWithoutOrigin(upstream, c.req.raw)).fetch),
    );
  },
  'Hono with proxyNode': (upstream) => {
    const app = honoApp().all('*', async (c) => {
      await proxyNode(upstream, c.env.incoming, c.env.outgoing);
      return RESPONSE_ALREADY_SENT;
    });
    return asyncServer(getRequestListener(app.fetch));
  },
};

describe.each(Object.entries(fronts))('%s', (name, create) => {
  async function start(): Promise<string> {
    const front = await create(await startApplication());
    allowWebSockets(front);
    return await serve(front);
  }

  it('passes ordinary requests, uploads and redirects', async () => {
    const url = await start();
    const textOf = async (...args: Parameters<typeof fetch>) => await (await fetch(...args)).text();
    expect(await textOf(`${url}/files/.%2Fa.txt?b=/../`, { headers: { api_key: '17' } })).toBe(
      '/files/.%2Fa.txt?b=/../ 17 undefined 0',
    );
    for (const body of ['', '{}', page.repeat(2)]) {
      const init = { method: 'POST', body, headers: { 'content-type': 'application/json' } };
      expect(await textOf(url, init)).toBe(`/ undefined undefined ${body.length}`);
    }
    expect(await textOf(`${url}/page`)).toBe(page);
    expect((await fetch(`${url}/old`)).url).toBe(`${url}/new`);
  });

  it('lets no spelling of a path pass its check', async () => {
    const url = await start();
    for (const path of [
      '/admin/a',
      '/b/../admin/a',
      '/./admin/a',
      '/%2e/admin/a',
      '/admin\\a',
      `${url}/admin/a`,
    ])
      expect([400, 403], path).toContain((await ask(url, { path })).status);
  });

  it('keeps the name of a short download', async () => {
    expect((await ask(`${await start()}/download`)).headers['content-disposition']).toBe(disposition);
  });

  if (name !== 'Hono with proxyNode')
    it("keeps the Vary of the middleware and the server's", async () => {
      const { headers } = await ask(`${await start()}/page`, { headers: { origin: origins[0] } });
      expect(headers['access-control-allow-origin']).toBe(origins[0]);
      expect(headers.vary?.split(/, */)).toEqual(expect.arrayContaining(['Origin', 'Accept-Language']));
    });

  if (name !== 'Hono with proxy')
    it('passes the WebSockets that its middleware lets in', async () => {
      const url = await start();
      expect(String((await once(new WebSocket(`${url}/chat`), 'message'))[0])).toBe('welcome');
      await expect(once(new WebSocket(`${url}/admin/chat`), 'open')).rejects.toThrow('403');
    });
});

it('below a mount of Express, a redirect still arrives', async () => {
  const upstream = await startApplication();
  const app = express().use('/api', (request, response) => proxyNode(upstream, request, response));
  expect(await (await fetch(`${await serve(createServer(app))}/api/old`)).text()).toMatch(/^\/new /);
});

it('a body that Express has decompressed is forwarded without its encoding', async () => {
  const upstream = await startApplication();
  const app = express().use(express.raw({ type: () => true }));
  app.use((request, response) =>
    proxyNode(upstream, request, response, {
      body: request.body,
      headers: { 'content-encoding': undefined },
    }),
  );
  const sent = { method: 'PUT', headers: { 'content-encoding': 'gzip' } };
  expect(String((await ask(await serve(createServer(app)), sent, gzipSync('text'))).body)).toBe(
    '/ undefined undefined 4',
  );
});

it("Express's compression does not hold back the events of a stream", async () => {
  const events = createServer((_, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
  });
  const upstream = balancedFetch([await serve(events)]);
  const app = express().use(compression(), (request, response) => proxyNode(upstream, request, response));
  const { headers, body } = await fetch(await serve(createServer(app)));
  const first = await body?.getReader().read();
  expect([headers.get('content-encoding'), new TextDecoder().decode(first?.value)]).toEqual([
    'gzip',
    'data: 1\n\n',
  ]);
});

describe('a whole URL as the target, in Hono', () => {
  async function forwardedBy(options?: Parameters<typeof proxy>[2]) {
    const echo = createServer(({ headers }, response) =>
      response.end(`${headers['x-forwarded-proto']}://${headers['x-forwarded-host']}`),
    );
    const upstream = balancedFetch([await serve(echo)]);
    const app = new Hono()
      .all('*', (c) => proxy(upstream, c.req.raw, options))
      .onError((error, c) => c.text(error.message, 500));
    const front = await serve(asyncServer(getRequestListener(app.fetch)));
    return String((await ask(front, { path: 'https://chosen.example/' })).body);
  }

  it('chooses no origin for the server', async () => {
    const headers = { 'x-forwarded-proto': 'http', 'x-forwarded-host': 'shop.example' };
    expect(await forwardedBy({ headers })).toBe('http://shop.example');
    expect(await forwardedBy({ trustsForwarded: true })).toBe('undefined://undefined');
    expect(await forwardedBy()).toContain('lacks x-forwarded-host and x-forwarded-proto');
  });
});
