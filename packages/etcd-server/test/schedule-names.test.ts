/** `/metrics` names a schedule only to a caller who may read its key. */
import { once } from 'node:events';
import { createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { connect } from '@synod/etcd-client';
import { cleanUp, reservePorts, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { embed } from '../src/index.js';
import { jsonClient } from './support/clients.js';
import { startProgramNode } from './support/program-node.js';

afterAll(cleanUp);

const name = 'remind-alice';
const [token, operatorToken] = ['the-token-of-all-clients', 'the-token-of-the-operators'];

async function namesSchedule(url: string, headers: Record<string, string> = {}): Promise<boolean> {
  const response: IncomingMessage = (
    await once(get(`${url}/metrics`, { headers, agent: false }), 'response')
  )[0];
  const metrics = await text(response);
  expect(metrics, 'the alerts need a series').toMatch(/^synod_schedule_failing\b/m);
  return metrics.includes(name);
}

it('in the program', async () => {
  const network = new MemoryNetwork({ cluster: 'test', defer: setImmediate });
  const port = await reservePorts();
  const storage = new MemoryNodeStorage('1'.repeat(32));
  const node = await startProgramNode('n1', 'raft', network, storage, {
    metrics: [{ host: '127.0.0.1', port }],
  });
  const { endpoint } = node;
  const client = connect(endpoint);
  await client.schedule(name, '0 3 1 1 *', () => {});
  await client.close();
  expect(await namesSchedule(endpoint)).toBe(true);
  expect(await namesSchedule(endpoint, { host: 'rebound.example' })).toBe(false);
  expect(await namesSchedule(`http://127.0.0.1:${port}`)).toBe(false);
  // A new member gets the keys before the later entry that enables authentication.
  const caughtUp = vi.spyOn(node.node, 'hasCaughtUp', 'get').mockReturnValue(false);
  expect(await namesSchedule(endpoint)).toBe(false);
  caughtUp.mockRestore();

  const call = jsonClient(node);
  for (const user of ['root', 'user']) await call('auth/user/add', { name: user, password: user });
  await call('auth/user/grant', { user: 'root', role: 'root' });
  await call('auth/enable');
  const login = async (user: string) => ({
    authorization: String((await call('auth/authenticate', { name: user, password: user })).token),
  });
  expect(await namesSchedule(endpoint)).toBe(false);
  expect(await namesSchedule(endpoint, await login('user'))).toBe(false);
  expect(await namesSchedule(endpoint, await login('root'))).toBe(true);
});

it('in an application', async () => {
  const directory = await temporaryDirectory('names');
  const store = await embed({ id: 'n1', directory, serve: { port: 0, token, operatorToken } });
  onTestFinished(() => store.close());
  await store.client.schedule(name, '0 3 1 1 *', () => {});
  const server = createServer(await store.requestHandler({ token: operatorToken })).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const accepted = async (url = '') => [
    await namesSchedule(url),
    await namesSchedule(url, { authorization: `Bearer ${token}` }),
    await namesSchedule(url, { authorization: `Bearer ${operatorToken}` }),
  ];
  expect(await accepted(store.endpoint)).toEqual([false, true, true]);
  expect(await accepted(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)).toEqual([
    false,
    false,
    true,
  ]);
  expect(await store.metrics()).toContain(name);
});
