/**
 * One proxy of the benchmark. Its arguments are its name, its port and the server's port. It loads the peers from its
 * working directory, and answers each line of its input with its processor time.
 */
import { once } from 'node:events';
import { Agent, createServer, type RequestListener, type Server } from 'node:http';
import { createRequire } from 'node:module';
import * as path from 'node:path';
import { createInterface } from 'node:readline';
import { balancedFetch } from '@synod/balancer/fetch';
import { allowWebSockets, proxy, proxyNode } from '@synod/balancer/proxy';

const [name, port, serverPort] = process.argv.slice(2);
const target = `http://127.0.0.1:${serverPort}`;
const address = { host: '127.0.0.1', port: Number(port) };
const keepAliveTimeout = 600_000;
const loadPeer = createRequire(path.resolve('package.json'));

const proxies = {
  proxy() {
    const upstream = balancedFetch([target]);
    const headers = { 'x-forwarded-host': `${address.host}:${port}`, 'x-forwarded-proto': 'http' };
    return serveHono(({ raw }) => proxy(upstream, raw, { headers }));
  },
  async proxyNode() {
    const upstream = balancedFetch([target]);
    allowWebSockets(await serve((request, response) => void proxyNode(upstream, request, response)));
  },
  'hono/proxy'() {
    const peer = loadPeer('hono/proxy');
    return serveHono((request) => peer.proxy(target + request.path, { raw: request.raw }));
  },
  '@fastify/reply-from'() {
    const app = loadPeer('fastify')({ keepAliveTimeout });
    app.register(loadPeer('@fastify/reply-from'), { base: target });
    app.get('/*', ({ url }: { url: string }, reply: { from(url: string): unknown }) => void reply.from(url));
    return app.listen(address);
  },
  '@fastify/http-proxy'() {
    const app = loadPeer('fastify')({ keepAliveTimeout });
    app.register(loadPeer('@fastify/http-proxy'), { upstream: target, websocket: true });
    return app.listen(address);
  },
  async 'http-proxy-3'() {
    const peer = loadPeer('http-proxy-3').createProxyServer({
      target,
      agent: new Agent({ keepAlive: true }),
    });
    const server = await serve((request, response) => peer.web(request, response));
    server.on('upgrade', (request, socket, head) => peer.ws(request, socket, head));
  },
  async httpxy() {
    const peer = loadPeer('httpxy').createProxyServer({ target });
    const server = await serve((request, response) => peer.web(request, response));
    server.on('upgrade', (request, socket, head) => peer.ws(request, socket, {}, head));
  },
};

/** The proxies that can be measured. */
export type ProxyName = keyof typeof proxies;

async function serve(listener: RequestListener): Promise<Server> {
  const server = createServer({ keepAliveTimeout }, listener).listen(address);
  await once(server, 'listening');
  return server;
}

function serveHono(handle: (request: { raw: Request; path: string }) => Promise<Response>): Promise<unknown> {
  const { Hono } = loadPeer('hono');
  const app = new Hono().all('*', ({ req }: { req: Parameters<typeof handle>[0] }) => handle(req));
  return serve(loadPeer('@hono/node-server').getRequestListener(app.fetch));
}

await proxies[name as ProxyName]();
process.stdout.write('ready\n');
for await (const question of createInterface(process.stdin)) {
  const { user, system } = process.cpuUsage();
  process.stdout.write(`${question} ${user + system}\n`);
}
