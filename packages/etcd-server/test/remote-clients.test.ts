/** A port without credentials serves clients of other machines only after a login. */
import { EventEmitter, once } from 'node:events';
import { Agent, request } from 'node:http';
import { Server, Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { connect } from '@synod/etcd-client';
import { reservePorts } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished, vi } from 'vitest';
import * as listeners from '../src/http/listeners.js';
import { callTable, methodOf, protocols } from './support/call-table.js';
import { jsonClient } from './support/clients.js';
import { startProgramNode } from './support/program-node.js';

const key = btoa('key');
const advice = /--insecure-allow-any-client or SYNOD_INSECURE_ALLOW_ANY_CLIENT/;

/** Starts a node with a second loopback port, whose clients appear to come from `address`. */
async function start(address: string, founders = ['n1']) {
  const port = await reservePorts();
  const spy = vi.spyOn(Server.prototype, 'emit').mockImplementation(function (
    this: Server,
    name,
    ...values: unknown[]
  ) {
    const [socket] = values;
    if (socket instanceof Socket && socket.localPort === port)
      Object.defineProperty(socket, 'remoteAddress', { value: address });
    return EventEmitter.prototype.emit.call(this, name, ...values);
  });
  onTestFinished(() => spy.mockRestore());
  const network = new MemoryNetwork({ cluster: 'test', defer: setImmediate });
  const host = '127.0.0.1';
  const near = await startProgramNode('n1', 'raft', network, new MemoryNodeStorage('1'.repeat(32)), {
    founders,
    addresses: [
      { host, port: 0 },
      { host, port },
    ],
    security: { distrustsRemote: true },
  });
  if (founders.length === 1) await near.server.ready();
  return { near, far: { endpoint: `http://${host}:${port}` } };
}

it.each([
  ['192.0.2.7', false],
  ['::ffff:192.0.2.7', false],
  ['2001:db8::7', false],
  ['127.0.0.2', true],
  ['::ffff:127.0.0.1', true],
  ['::1', true],
])('a client at %s is served: %s', async (address, isServed) => {
  const { far } = await start(address);
  expect('header' in (await jsonClient(far)('kv/put', { key }))).toBe(isServed);
});

it.each(['gRPC', 'JSON'] as const)('refuses each call over %s, and says what to do', async (protocol) => {
  const { far } = await start('192.0.2.7');
  for (const [method, request] of callTable) {
    const answer = await protocols[protocol](far.endpoint, methodOf(method), request, undefined);
    expect.soft(answer, method).toMatch(method === 'Authenticate' ? /not enabled/ : advice);
  }
});

it('refuses each route, except those for monitoring', async () => {
  const { near, far } = await start('192.0.2.7');
  const served: string[] = [];
  for (const { method, path } of near.host.port?.web.routes ?? []) {
    if (path.startsWith('/v3')) continue;
    const target = `${path.replace('*', 'key')}${path === '/v1/history' ? '?key=a' : ''}`;
    const response = await fetch(far.endpoint + target, { method });
    if (!advice.test(await response.text())) served.push(path);
  }
  expect(served.sort().join(' ')).toBe(
    '/health /livez /livez/* /metrics /readyz /readyz/* /v1/health /v1/status /version',
  );
});

it('serves a login while authentication is enabled, and ends its streams afterwards', async () => {
  const { near, far } = await start('192.0.2.7');
  const call = jsonClient(near);
  await call('auth/user/add', { name: 'root', password: 'root' });
  await call('auth/user/grant', { user: 'root', role: 'root' });
  await call('auth/enable');
  const client = connect(far.endpoint, { user: { name: 'root', password: 'root' } });
  onTestFinished(() => client.close());
  await client.keys('').put('key', 1);
  const { token } = await jsonClient(far)('auth/authenticate', { name: 'root', password: 'root' });
  const admin = jsonClient(far, { authorization: String(token) });
  const watch = await admin.stream('watch', { create_request: { key } });
  await expect.poll(() => watch).toHaveLength(1);
  await admin('auth/disable');
  await call('kv/put', { key });
  await expect.poll(() => JSON.stringify(watch.slice(1))).toContain('withdrawn');
  expect(JSON.stringify(watch)).not.toContain('events');
  await expect(client.keys('').get('key')).rejects.toThrow(advice);
});

it('asks a web page for a login, if DNS rebinding may have led it to loopback', async () => {
  // The server takes its port for one that other machines can reach.
  const { listenOn } = listeners;
  const spy = vi.spyOn(listeners, 'listenOn');
  spy.mockImplementation((address, accept) => listenOn({ ...address, host: '127.0.0.1' }, accept));
  onTestFinished(() => spy.mockRestore());
  const network = new MemoryNetwork({ cluster: 'test', defer: setImmediate });
  const node = await startProgramNode('n1', 'raft', network, new MemoryNodeStorage('1'.repeat(32)), {
    addresses: [{ host: '0.0.0.0', port: 0 }],
    security: { distrustsRemote: true },
  });
  const endpoint = `http://127.0.0.1:${new URL(node.endpoint).port}`;
  const call = jsonClient({ endpoint });
  await call('kv/put', { key, value: btoa('hunter2') });
  // All requests share one connection, as those of a proxy do.
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  onTestFinished(() => agent.destroy());
  const ask = async (path: string, headers: Record<string, string>, body?: string) => {
    const sent = request(endpoint + path, { method: body ? 'POST' : 'GET', headers, agent });
    return await text((await once(sent.end(body), 'response'))[0]);
  };
  const get = (host: string, login = {}) => ask('/v1/kv/key', { host, ...login });
  const range = (headers: Record<string, string>) => ask('/v3/kv/range', headers, JSON.stringify({ key }));
  const page = { host: 'page.example', origin: 'http://page.example' };
  expect(await get(page.host)).toMatch(advice);
  expect(await range(page)).toMatch(advice);
  expect(await get('localhost')).toContain('hunter2');
  expect(await range({ host: 'member.example' }), 'a client of etcd').toContain(btoa('hunter2'));

  await call('auth/user/add', { name: 'root', password: 'root' });
  await call('auth/user/grant', { user: 'root', role: 'root' });
  await call('auth/enable');
  const { token } = await call('auth/authenticate', { name: 'root', password: 'root' });
  expect(await get(page.host, { authorization: token })).toContain('hunter2');
  expect(await range({ ...page, authorization: String(token) })).toContain(btoa('hunter2'));
});

it('is unavailable while it cannot tell whether authentication is enabled', async () => {
  const { near, far } = await start('192.0.2.7', ['n1', 'n2', 'n3']);
  expect(await jsonClient(far, { 'grpc-timeout': '20m' })('maintenance/status')).toMatchObject({ code: 14 });
  expect((await fetch(`${far.endpoint}/v1/explain`)).status).toBe(503);
  expect(await jsonClient(near)('maintenance/status')).toHaveProperty('header');
  expect((await fetch(`${far.endpoint}/v1/status`)).status).toBe(200);
});
