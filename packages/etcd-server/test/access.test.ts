/** Who may call what: every call of etcd's API and every route of the client port, against every kind of caller. */
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { methods } from '@synod/etcd-client/internal/wire';
import { memoryPlatform } from '@synod/node';
import { parseSettings } from '@synod/node/internal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ClientPort } from '../src/host/client-port.js';
import { StoreHost } from '../src/host/store-host.js';
import { StoreObserver } from '../src/host/store-observer.js';
import { probeRoutes } from '../src/services/probes.js';
import { acceptedCallers, callTable } from './support/call-table.js';
import { jsonClient, started } from './support/clients.js';

const token = 'the-token-of-all-clients';
const operatorToken = 'the-token-of-the-operators';

/** The port's token alone, with the login of a user, and with that of root; and the operators' token. */
const anyone = 'nobody token user root operator';
const withToken = 'token user root';

/** The accepted callers on the port of the program, and on that of an application. etcd's authentication is enabled. */
const table: Readonly<Record<string, readonly [program: string, application: string]>> = {
  'GET /health': [anyone, anyone],
  'GET /livez': [anyone, anyone],
  'GET /readyz': [anyone, anyone],
  'GET /livez/serializable_read': [withToken, anyone],
  'GET /readyz/linearizable_read': [withToken, anyone],
  'GET /v1/health': [anyone, anyone],
  'GET /version': [withToken, anyone],
  'GET /metrics': [withToken, anyone],
  'POST /v3/maintenance/hash': ['root', 'root'],
  'POST /v3/kv/range': ['user root', 'user root'],
  'GET /v3/watch': [withToken, withToken],
  'GET /v1/status': [withToken, 'operator'],
  'GET /v1/status?hash': ['root', 'operator'],
  'GET /v1/explain': ['root', 'operator'],
  'GET /v1/may-stop': ['root', 'operator'],
  'GET /v1/log': ['root', 'operator'],
  'GET /v1/events': ['root', 'operator'],
  'GET /v1/backup': ['root', 'operator'],
  'GET /v1/recording': ['root', 'operator'],
  'GET /v1/members': ['root', 'operator'],
  'PUT /v1/members/': ['root', 'operator'],
  'DELETE /v1/members/': ['root', 'operator'],
  'POST /v1/transfer-leadership': ['root', 'operator'],
  'POST /v1/resync': ['root', 'operator'],
  'GET /v1/jobs': ['root', 'operator'],
  // These also need the permission for the keys, which the operators' token does not give.
  'GET /v1/kv?prefix=a': ['root', ''],
  'DELETE /v1/kv?prefix=a': ['root', ''],
  'GET /v1/kv/b': ['root', ''],
  'PUT /v1/kv/b': ['root', ''],
  'DELETE /v1/kv/b': ['root', ''],
  'GET /v1/alarms': ['root', 'operator'],
  'DELETE /v1/alarms': ['root', 'operator'],
  'POST /v1/compact': ['root', 'operator'],
  'PUT /v1/frozen': ['root', 'operator'],
  'DELETE /v1/frozen': ['root', 'operator'],
};

/** Opens a node with two users, and returns the headers of each caller. */
async function open(program: 'node' | 'library') {
  const observer = new StoreObserver({ id: 'n1', cluster: 'test', program });
  const security = { tokens: [token], ...(program === 'library' && { operatorTokens: [operatorToken] }) };
  const port = { addresses: [{ host: '127.0.0.1', port: 0 }], security } as const;
  const settings = parseSettings({ bcryptCost: 4 }, 'store');
  const host = new StoreHost({
    id: 'n1',
    settings,
    observer,
    port: new ClientPort('n1', settings, port, observer),
  });
  onTestFinished(() => host.close());
  await host.port?.listen();
  const network = new MemoryNetwork({ cluster: 'test', defer: setImmediate });
  const { node } = await host.open({
    platform: memoryPlatform('n1', network, new MemoryNodeStorage('0'.repeat(32))),
  });
  await host.publish('n1', []);
  const [endpoint = ''] = host.port?.urls ?? [];
  const authorization = `Bearer ${token}`;
  const call = jsonClient({ endpoint }, { authorization });
  for (const name of ['root', 'user']) {
    await call('auth/user/add', { name, password: name });
    await call('auth/role/add', { name });
    await call('auth/user/grant', { user: name, role: name });
  }
  await call('auth/role/grant', { name: 'user', perm: { key: btoa('a') } });
  await call('auth/enable');
  const login = async (name: string) => ({
    authorization,
    'grpc-metadata-token': String((await call('auth/authenticate', { name, password: name })).token),
  });
  const callers = {
    nobody: {},
    token: { authorization },
    user: await login('user'),
    root: await login('root'),
    operator: { authorization: `Bearer ${operatorToken}` },
  };
  return { endpoint, callers, node };
}

it('lists every route', () => {
  const routes = [
    ...new StoreObserver({ id: 'n1', cluster: 'test' }).routes(),
    ...probeRoutes(expect.unreachable),
  ];
  expect(Object.keys(table).map((request) => request.replace(/\w+_read$|\?.*/, ''))).toEqual(
    expect.arrayContaining(routes.map(({ method, path }) => `${method} ${path.replace('*', '')}`)),
  );
});

it.each([
  ['node', 0],
  ['library', 1],
] as const)('the port of %s accepts only the listed callers', async (program, column) => {
  const { endpoint, callers } = await open(program);
  for (const [target, expected] of Object.entries(table)) {
    const [method = '', path = ''] = target.split(' ');
    const accepted: string[] = [];
    for (const [name, headers] of Object.entries(callers)) {
      const body = method === 'POST' ? JSON.stringify({ key: btoa('a') }) : null;
      const response = await fetch(endpoint + path, { method, headers, body });
      await response.body?.cancel();
      if (response.status !== 401 && response.status !== 403) accepted.push(name);
    }
    expect.soft(accepted.join(' '), target).toBe(expected[column]);
  }
});

it.each(['backup', 'alarms'])('a node catches up before it checks each request for /v1/%s', async (path) => {
  const { endpoint, callers, node } = await open('node');
  const statusOf = async () => {
    const response = await fetch(`${endpoint}/v1/${path}`, { headers: callers.token });
    await response.arrayBuffer();
    return response.status;
  };
  await jsonClient({ endpoint }, callers.root)('auth/disable');
  expect(await statusOf()).toBe(200);
  // Like a follower that lags, the node learns only during its next read that authentication is enabled.
  vi.spyOn(node, 'read').mockImplementationOnce(async (...given) => {
    await jsonClient({ endpoint }, callers.token)('auth/enable');
    return await node.read(...given);
  });
  expect(await statusOf()).toBe(401);
});

it("lists every call of etcd's API", () => {
  const names = methods.filter(({ service }) => !service.startsWith('grpc.')).map(({ method }) => method);
  expect(new Set(callTable.map(([method]) => method))).toEqual(new Set(names));
});

it.each(['gRPC', 'JSON'] as const)('each call accepts only the listed callers over %s', async (protocol) => {
  const { endpoint } = await started({ bcryptCost: 4 });
  const accepted = await acceptedCallers(endpoint, protocol);
  for (const [row, [method, , callers]] of callTable.entries())
    expect.soft(accepted[row], `${method} in row ${row}`).toBe(callers);
});
