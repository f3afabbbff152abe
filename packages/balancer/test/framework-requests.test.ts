/** What reaches a server through Express, Fastify and Hono, over HTTP/1.1 and HTTP/2, if a middleware acts first. */
import * as http from 'node:http';
import * as http2 from 'node:http2';
import type { Readable, Writable } from 'node:stream';
import { buffer, json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { getRequestListener, type HttpBindings } from '@hono/node-server';
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import express from 'express';
import fastify from 'fastify';
import { Hono } from 'hono';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type BalancedFetch, balancedFetch } from '../src/fetch/index.js';
import { proxyNode } from '../src/fetch/proxy/index.js';
import { proxyWithoutOrigin } from './fronts.js';
import { asyncServer, serve } from './reporting-front.js';

type Listener = (request: http.IncomingMessage, response: http.ServerResponse) => unknown;
/** Runs the proxy when a test's middleware lets it. `answer` sends 504, as a middleware for timeouts does. */
type Middleware = (forward: () => Promise<unknown>, answer: () => void, request: Readable) => void;

function honoListener(app: Hono<{ Bindings: HttpBindings }>): Listener {
  return getRequestListener(app.fetch, { overrideGlobalObjects: false });
}

function honoApp(middleware: Middleware) {
  return new Hono<{ Bindings: HttpBindings }>().use((c, next) => {
    c.req.raw.headers.set('x-user', 'guest');
    return new Promise<Response | undefined>((resolve) => {
      const forward = () => next().then(() => resolve(undefined));
      middleware(forward, () => resolve(c.text('late', 504)), c.env.incoming);
    });
  });
}

/** Each front sets `x-user` in the way of its framework, and calls the proxy as the guide does. */
const fronts = {
  Express: (upstream: BalancedFetch, middleware: Middleware): Listener =>
    express().use((request, response) => {
      request.headers['x-user'] = 'guest';
      middleware(
        () => proxyNode(upstream, request, response),
        () => response.sendStatus(504),
        request,
      );
    }),
  Fastify: async (upstream: BalancedFetch, middleware: Middleware, version: string): Promise<Listener> => {
    const app = fastify({ http2: version === '2' } as object);
    app.removeAllContentTypeParsers();
    app.addContentTypeParser('*', (_request, _body, done) => done(null));
    app.addHook('onRequest', async (request) => {
      request.headers = { 'x-user': 'guest' };
    });
    app.all('/*', (request, reply) => {
      const forward = () => {
        reply.hijack();
        Object.assign(request.raw.headers, request.headers);
        return proxyNode(upstream, request.raw, reply.raw);
      };
      middleware(forward, () => void reply.code(504).send(), request.raw);
    });
    await app.ready();
    return (request, response) => app.routing(request, response);
  },
  'Hono with proxy': (upstream: BalancedFetch, middleware: Middleware) =>
    honoListener(honoApp(middleware).all('*', (c) => proxyWithoutOrigin(upstream, c.req.raw))),
  'Hono with proxyNode': (upstream: BalancedFetch, middleware: Middleware) =>
    honoListener(
      honoApp(middleware).all('*', async (c) => {
        Object.defineProperty(c.env.incoming, 'headers', { value: Object.fromEntries(c.req.raw.headers) });
        await proxyNode(upstream, c.env.incoming, c.env.outgoing);
        return RESPONSE_ALREADY_SENT;
      }),
    ),
};

/** A request that has been begun, in either version of HTTP. */
interface Call {
  readonly body: Writable;
  readonly response: Promise<{ status: unknown; headers: http.IncomingHttpHeaders; body: Readable }>;
  /** The header `Link` of each informational response. */
  readonly hints: unknown[];
}
type Send = (method: string, headers?: http.OutgoingHttpHeaders) => Call;

async function serveHttp1(listener: Listener): Promise<Send> {
  const url = await serve(http.createServer(listener));
  const agent = new http.Agent({ keepAlive: true });
  return (method, headers) => {
    const hints: unknown[] = [];
    const request = http.request(url, { method, headers, agent }).on('error', () => {});
    request.on('information', (information) => hints.push(information.headers.link));
    const response: Call['response'] = new Promise((resolve) =>
      request.on('response', (body) => resolve({ status: body.statusCode, headers: body.headers, body })),
    );
    return { body: request, response, hints };
  };
}

async function serveHttp2(listener: Listener): Promise<Send> {
  const server = http2.createServer(listener as never);
  const session = http2.connect(await serve(server as never)).on('error', () => {});
  onTestFinished(() => session.destroy());
  return (method, headers) => {
    const hints: unknown[] = [];
    const body = session.request({ ':method': method, ...headers }, { endStream: false });
    body.on('error', () => {}).on('headers', ({ link }) => hints.push(link));
    const response: Call['response'] = new Promise((resolve) =>
      body.on('response', (headers) => resolve({ status: headers[':status'], headers, body })),
    );
    return { body, response, hints };
  };
}

describe.each([
  ['Express', '1.1'],
  ['Fastify', '1.1'],
  ['Fastify', '2'],
  ['Hono with proxy', '1.1'],
  ['Hono with proxy', '2'],
  ['Hono with proxyNode', '1.1'],
  ['Hono with proxyNode', '2'],
] as const)('%s over HTTP/%s', (name, version) => {
  const hasNodeRequest = name !== 'Hono with proxy';

  async function start(middleware: Middleware = (forward) => void forward()) {
    /** The length of each body that the server has received completely. */
    const stored: number[] = [];
    const server = asyncServer(async (request, response) => {
      const body = await buffer(request).catch(() => undefined);
      if (body === undefined) return;
      stored.push(body.length);
      response.writeEarlyHints({ link: '</a.css>; rel=preload' });
      response.setHeader('x-content-type-options', ['nosniff', 'nosniff']);
      response.setHeader('set-cookie', ['a=1', 'b=2']).end(JSON.stringify(request.headers));
    });
    const listener = await fronts[name](balancedFetch([await serve(server)]), middleware, version);
    return { stored, send: await (version === '2' ? serveHttp2 : serveHttp1)(listener) };
  }

  it("passes a write, a middleware's header, and headers that the server repeats", async () => {
    const { send, stored } = await start();
    const call = send('PUT', { 'x-user': 'admin' });
    call.body.end('text');
    const { status, headers, body } = await call.response;
    expect([status, stored, headers['set-cookie']]).toEqual([200, [4], ['a=1', 'b=2']]);
    expect(headers['x-content-type-options']).toContain('nosniff');
    const forwarded = { 'x-forwarded-for': '127.0.0.1', 'x-forwarded-host': expect.stringMatching(/^127/) };
    expect(await json(body)).toMatchObject({ 'x-user': 'guest', ...(hasNodeRequest && forwarded) });
    expect(call.hints).toEqual(hasNodeRequest ? ['</a.css>; rel=preload'] : []);
  });

  // A `Request` without a length does not show that its body was discarded.
  const lengths = hasNodeRequest ? [100, 2 ** 21, undefined] : [100, 2 ** 21];
  it.each(lengths)('passes no part of a write of %s bytes for the whole, after a timeout', async (length) => {
    const done = Promise.withResolvers<unknown>();
    const { send, stored } = await start((forward, answer, request) => {
      answer();
      // The front discards the body. Over HTTP/2 it may do so only when the client has left.
      const discarded = new Promise((resolve) => request.once('end', resolve).once('close', resolve));
      done.resolve(Promise.race([discarded, sleep(100)]).then(forward));
    });
    const call = send('PUT', length === undefined ? {} : { 'content-length': length });
    call.body.write(Buffer.alloc(length ?? 100));
    call.body.end();
    expect((await call.response).status).toBe(504);
    await done.promise;
    expect(stored.filter((bytes) => bytes !== (length ?? 100))).toEqual([]);
  });

  it('forwards nothing for a client that has left while a middleware ran', async () => {
    const done = Promise.withResolvers<unknown>();
    const { send, stored } = await start((forward, _, request) => {
      call.body.destroy();
      request.on('error', () => {}).once('close', () => done.resolve(sleep(0).then(forward)));
    });
    const call = send('PUT', { 'content-length': 100 });
    call.body.write('part');
    await done.promise;
    expect(stored).toEqual([]);
  });

  if (version === '2' && hasNodeRequest) {
    it('passes the body of a GET that has no length', async () => {
      const { send, stored } = await start();
      const call = send('GET');
      call.body.end('filter');
      await call.response;
      expect(stored).toEqual([6]);
    });

    it.each([
      ['other.example', 400],
      ['SHOP.example', 200],
    ])('answers a Host of %s beside the authority shop.example with %i', async (host, status) => {
      const call = (await start()).send('GET', { ':authority': 'shop.example', host });
      call.body.end();
      expect((await call.response).status).toBe(status);
    });
  }
});

it('a long write that waits for a server while Express answers does not arrive without its body', async () => {
  const arrived: string[] = [];
  const server = http.createServer(({ method = '' }) => void arrived.push(method));
  const closed = new Promise((resolve) =>
    server.once('connection', (socket) => socket.once('close', resolve)),
  );
  const lookUp = Promise.withResolvers<string[]>();
  const upstream = balancedFetch(
    (async function* () {
      yield await lookUp.promise;
    })(),
  );
  const reported = Promise.withResolvers<unknown>();
  const app = express().use((request, response) => {
    reported.resolve(proxyNode(upstream, request, response));
    response.sendStatus(504);
    request.once('end', () => lookUp.resolve([url]));
  });
  const url = await serve(server);
  const call = (await serveHttp1(app))('PUT', { 'content-length': 2 ** 21 });
  call.body.end(Buffer.alloc(2 ** 21));
  await closed;
  expect([await reported.promise, arrived]).toMatchObject([{ outcome: 'abandoned' }, []]);
});
