/** Who may call what: every call of etcd's API and every route of the client port, against every kind of caller. */

import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { openChannels } from '@synod/etcd-client/internal';
import { encodeFrame, methods } from '@synod/etcd-client/internal/wire';
import { memoryPlatform } from '@synod/node';
import { parseSettings } from '@synod/node/internal';
import { cleanUp, temporaryDirectory } from '@synod/testing/internal/processes';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { AccessControl, anyUser } from '../src/auth/access-control.js';
import { ClientPort } from '../src/host/client-port.js';
import { StoreHost } from '../src/host/store-host.js';
import { StoreObserver } from '../src/observing/store-observer.js';
import { probeRoutes } from '../src/services/probes.js';
import { joined, restoreFrom } from './kv/support/machine.js';
import { acceptedCallers, callTable } from './support/call-table.js';
import { jsonClient, started } from './support/clients.js';

afterAll(cleanUp);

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
  'POST /v1/kv?prefix=a': ['root', ''],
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
async function open(program: 'node' | 'library', record?: { readonly directory: string }) {
  const observer = new StoreObserver({ id: 'n1', cluster: 'test', program, record });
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
  const { node, server } = await host.open({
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
  return { endpoint, callers, node, observer, backend: server.backend };
}

const bodyOf = (path: string) => (path.startsWith('/v1/kv?') ? { afterBase64: '' } : { key: btoa('a') });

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
      const body = method === 'POST' ? JSON.stringify(bodyOf(path)) : null;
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

it("a gRPC call needs the port's token, even with the login of root", async () => {
  const { endpoint, callers } = await open('node');
  const [channel] = openChannels(endpoint);
  onTestFinished(() => channel?.close());
  const method = methods.find((each) => each.method === 'Status') ?? expect.unreachable();
  const metadata = { token: callers.root['grpc-metadata-token'] };
  const request = { method, frame: encodeFrame(method.request, {}), metadata };
  const error = await new Promise((onEnd) => channel?.start(request, { onFrame: () => true, onEnd }));
  expect(String(error)).toContain('has no token');
});

it('the name in a certificate counts only with commonNameAuth, and only if that user exists', async () => {
  const { backend } = await open('node');
  const check = (commonName: string, commonNameAuth: boolean) => {
    const access = new AccessControl(backend.kv, { ...backend.settings, commonNameAuth });
    return access.check({ commonName, metadata: () => undefined, timeoutMs: undefined }, anyUser);
  };
  expect(check('root', true)).toEqual({ user: 'root' });
  expect(() => check('root', false)).toThrow('user name is empty');
  expect(() => check('deleted', true)).toThrow('permission denied');
});

it('a permission ends before its range end, and at once when it is revoked', async () => {
  const { endpoint, callers } = await open('node');
  const root = jsonClient({ endpoint }, callers.root);
  const user = jsonClient({ endpoint }, callers.user);
  const denied = { message: 'etcdserver: permission denied' };
  const range = { key: btoa('k'), range_end: btoa('m') };
  await root('auth/role/grant', { name: 'user', perm: range });
  expect(await user('kv/range', range)).toHaveProperty('header');
  expect(await user('kv/range', { key: range.range_end })).toMatchObject(denied);
  await root('auth/role/revoke', { role: 'user', ...range });
  expect(await user('kv/range', range)).toMatchObject(denied);
});

it('a user who is unknown or was created without a password cannot log in', async () => {
  const { endpoint, callers } = await open('node');
  const root = jsonClient({ endpoint }, callers.root);
  await root('auth/user/add', { name: 'service', options: { no_password: true } });
  await root('auth/user/changepw', { name: 'service', password: 'secret' });
  for (const name of ['unknown', 'service']) {
    const { message } = await root('auth/authenticate', { name, password: 'secret' });
    expect(String(message)).toContain('authentication failed');
  }
});

it('an empty password never logs in, not even for a diagnosis', async () => {
  const { endpoint, callers } = await open('node');
  const root = jsonClient({ endpoint }, callers.root);
  await root('auth/user/add', { name: 'script', password: '' });
  await root('auth/user/grant', { user: 'script', role: 'root' });
  for (const password of ['', '\0', `${'\0'.repeat(72)}x`]) {
    const { message } = await root('auth/authenticate', { name: 'script', password });
    expect(String(message)).toContain('authentication failed');
    const headers = { ...callers.token, 'grpc-metadata-token': `Basic ${btoa(`script:${password}`)}` };
    expect(await (await fetch(`${endpoint}/v1/explain`, { headers })).text()).toContain('UNAUTHORIZED');
  }
});

it('a transaction needs the rights to each of its leases, and a lock those to all keys of its name', async () => {
  const { endpoint, callers } = await open('node');
  const root = jsonClient({ endpoint }, callers.root);
  const user = jsonClient({ endpoint }, callers.user);
  const denied = { message: 'etcdserver: permission denied' };
  for (const ID of [1, 2]) {
    await root('lease/grant', { ID, TTL: 600 });
    await root('auth/role/grant', { name: 'user', perm: { permType: 'READWRITE', key: btoa(`k/${ID}`) } });
  }
  await root('kv/put', { key: btoa('foreign'), lease: 2 });
  const success = [1, 2].map((lease) => ({ request_put: { key: btoa(`k/${lease}`), lease } }));
  expect(await user('kv/txn', { success })).toMatchObject(denied);
  expect(await user('lock/lock', { name: btoa('k'), lease: 1 })).toMatchObject(denied);
});

it('a diagnosis needs the role root on a node without a leader too', async () => {
  const { endpoint, callers, node } = await open('node');
  using leader = vi.spyOn(node, 'leader', 'get');
  leader.mockReturnValue(undefined);
  const response = await fetch(`${endpoint}/v1/explain`, { headers: callers.user });
  expect(await response.text()).toContain('UNAUTHORIZED');
});

it('the log omits entries that are not applied, because one of them may enable authentication', async () => {
  const { node, observer } = await open('node');
  using applied = vi.spyOn(node, 'appliedIndex', 'get');
  applied.mockReturnValue(3);
  expect(observer.log(50).entries.at(-1)?.index).toBe(3);
});

describe('when the users change during a request', () => {
  const key = btoa('a');
  // A request without a login gets this error too, because the port's token is then taken for a login.
  const invalidToken = { message: 'etcdserver: invalid auth token' };
  const newPassword = { name: 'root', password: 'new' };

  /** Holds the next call of a method back until `change` has completed. */
  function before<Name extends string>(
    owner: Record<NoInfer<Name>, (...given: never[]) => unknown>,
    name: Name,
    change: () => Promise<unknown>,
  ): void {
    const method = owner[name];
    owner[name] = async (...given) => {
      owner[name] = method;
      await change();
      return await method.apply(owner, given);
    };
  }

  /** Opens a node whose authentication is disabled until `enable` is called. */
  async function unsecured(record?: { readonly directory: string }) {
    const opened = await open('node', record);
    const headers = opened.callers.token;
    await jsonClient(opened, opened.callers.root)('auth/disable');
    const call = jsonClient(opened, headers);
    const statusOf = async (method: string, path: string) => {
      const body = method === 'PUT' ? '{}' : null;
      const response = await fetch(`${opened.endpoint}/v1/${path}`, { method, headers, body });
      await response.body?.cancel();
      return response.status;
    };
    return { ...opened, call, statusOf, enable: () => call('auth/enable') };
  }

  it.each([
    ['kv/range', { key }],
    ['kv/txn', { success: [{ request_range: { key } }] }],
    ['kv/txn', { compare: [{ key }] }],
    ['kv/txn', { success: [{ request_range: { key, serializable: true } }, { request_range: { key } }] }],
    ['lease/timetolive', {}],
    ['lease/leases', {}],
    ['election/leader', { name: key }],
    ['auth/user/list', {}],
    ['maintenance/alarm', {}],
    ['maintenance/snapshot', {}],
    ['election/observe', { name: key }],
    ['maintenance/downgrade', {}],
    ['cluster/member/list', { linearizable: true }],
    ['cluster/member/add', {}],
    ['cluster/member/remove', {}],
  ])('%s is checked after a read barrier', async (path, body) => {
    const { backend, call, enable } = await unsecured();
    before(backend.kv, 'barrier', enable);
    expect(await call(path, body)).toMatchObject(invalidToken);
  });

  it.each([
    ['PUT', 'members/n2', 'members'],
    ['DELETE', 'members/n2', 'members'],
    ['POST', 'transfer-leadership', 'members'],
    ['DELETE', 'alarms', 'alarms'],
    ['POST', 'compact', 'compact'],
    ['PUT', 'frozen', 'setFrozen'],
    ['DELETE', 'frozen', 'setFrozen'],
    ['GET', 'backup', 'backup'],
  ] as const)('%s /v1/%s is checked after a read barrier', async (method, path, action) => {
    const { node, observer, statusOf, enable } = await unsecured();
    const execute = vi.spyOn(observer, action);
    before(node, 'read', enable);
    expect(await statusOf(method, path)).toBe(401);
    expect(execute).not.toHaveBeenCalled();
  });

  it('lease/keepalive waits until a starting node has caught up', async () => {
    const { node, backend, call, enable } = await unsecured();
    vi.spyOn(node, 'hasCaughtUp', 'get').mockReturnValue(false);
    before(backend.kv, 'readable', enable);
    expect(await call('lease/keepalive')).toMatchObject(invalidToken);
  });

  it.each([
    ['kv/range', { key, range_end: btoa('b') }],
    ['election/leader', { name: key }],
    ['auth/user/list', {}],
  ])('%s is checked again when it reads', async (path, body) => {
    const { backend, call, enable } = await unsecured();
    before(backend.pacer, 'run', enable);
    expect(await call(path, body)).toMatchObject(invalidToken);
  });

  it('a read of one key is checked again when it reads', async () => {
    const { endpoint, callers, backend } = await open('node');
    const root = jsonClient({ endpoint }, callers.root);
    vi.spyOn(backend.access, 'authorize').mockImplementationOnce(async (...given) => {
      await backend.access.authorize(...given);
      await root('auth/user/changepw', newPassword);
    });
    expect(await root('kv/range', { key })).toMatchObject(invalidToken);
  });

  it.each([
    ['maintenance/alarm', { action: 'ACTIVATE', alarm: 'NOSPACE' }],
    ['maintenance/downgrade', { action: 'CANCEL' }],
  ])('%s is checked again when it writes', async (path, body) => {
    const { endpoint, callers, backend } = await open('node');
    const root = jsonClient({ endpoint }, callers.root);
    await root('auth/user/grant', { user: 'user', role: 'root' });
    before(backend, 'write', () => root('auth/user/revoke', { name: 'user', role: 'root' }));
    const { message } = await jsonClient({ endpoint }, callers.user)(path, body);
    expect(message).toBe('etcdserver: permission denied');
  });

  it('a deleted role stops the writes of each holder, and does not return with its name', async () => {
    const { endpoint, callers, node } = await open('node');
    const root = jsonClient({ endpoint }, callers.root);
    const grant = () => root('auth/role/grant', { name: 'user', perm: { permType: 'WRITE', key } });
    await grant();
    await root('auth/user/grant', { user: 'root', role: 'user' });
    before(node, 'submit', () => root('auth/role/delete', { role: 'user' }));
    const put = () => jsonClient({ endpoint }, callers.user)('kv/put', { key });
    expect(await put()).toMatchObject({ message: 'etcdserver: permission denied' });
    await root('auth/role/add', { name: 'user' });
    await grant();
    expect(await put()).toMatchObject({ message: 'etcdserver: permission denied' });
  });

  it.each(['command', 'snapshot'])(
    'a stream of events ends when a %s enables authentication',
    async (cause) => {
      const { endpoint, callers, backend, observer } = await open('node');
      const secured = joined(backend.machine.snapshot());
      await jsonClient({ endpoint }, callers.root)('auth/disable');
      const { body } = await fetch(`${endpoint}/v1/events`, { headers: callers.token });
      // The check waits for a barrier before it refuses. The events of that time must not be sent.
      const publishLate = () =>
        before(backend.kv, 'barrier', async () => {
          const event = { type: 'stateRepaired' } as const;
          observer.events.publish({ node: 'too late', timeMs: 0, event });
          await jsonClient({ endpoint }, callers.token)('kv/range', { key });
        });
      backend.machine.subscribe({ onMetadata: publishLate, onRestore: publishLate });
      if (cause === 'snapshot') {
        // After a restore, a leader sets a fence, which would cause a check too.
        vi.spyOn(backend.kv.node, 'submit').mockReturnValue(new Promise(() => {}));
        restoreFrom(backend.machine, secured);
      }
      let received = '';
      const receive = async () => {
        for await (const chunk of body ?? []) received += Buffer.from(chunk);
      };
      const ended = expect(receive()).rejects.toThrow('terminated');
      if (cause === 'command') await jsonClient({ endpoint }, callers.token)('auth/enable');
      await ended;
      expect(received).not.toContain('too late');
    },
  );

  it('a slow login stores no key after `auth disable`', async () => {
    const { endpoint, callers, backend } = await open('node');
    const root = jsonClient({ endpoint }, callers.root);
    before(backend.access.passwords, 'check', () => root('auth/disable'));
    await root('auth/authenticate', { name: 'root', password: 'root' });
    expect(backend.access.accounts.tokenKeys).toEqual([]);
  });

  it('the hash is checked again before it is sent', async () => {
    const { observer, statusOf, enable } = await unsecured();
    before(observer, 'statusWithHash', enable);
    expect(await statusOf('GET', 'status?hash')).toBe(401);
  });

  it('a recording is checked again before it is sent', async () => {
    const { observer, statusOf, enable } = await unsecured({ directory: await temporaryDirectory('access') });
    before(observer.recorder ?? expect.unreachable(), 'newest', enable);
    expect(await statusOf('GET', 'recording')).toBe(401);
  });

  it('an anonymous write in flight is refused after `auth enable`', async () => {
    const { node, call, enable } = await unsecured();
    before(node, 'submit', enable);
    expect(await call('kv/put', { key })).toMatchObject(invalidToken);
  });

  it('a write in flight with an earlier login is refused after `auth enable`', async () => {
    const { endpoint, callers, node } = await open('node');
    const root = jsonClient({ endpoint }, callers.root);
    before(node, 'submit', async () => {
      await root('auth/disable');
      await root('auth/enable');
    });
    expect(await root('kv/put', { key })).toMatchObject(invalidToken);
  });

  it('a user who loses the role root cannot regain it by a change in flight', async () => {
    const { endpoint, callers, backend } = await open('node');
    const root = jsonClient({ endpoint }, callers.root);
    const grant = { user: 'user', role: 'root' };
    await root('auth/user/grant', grant);
    // Changes run one at a time, so the grant passes its first check and then waits for the revocation.
    let regained: Promise<unknown> | undefined;
    before(backend, 'write', async () => {
      const check = vi.spyOn(backend, 'beforeRead');
      regained = jsonClient({ endpoint }, callers.user)('auth/user/grant', grant);
      await expect.poll(() => check.mock.settledResults[0]?.type).toBe('fulfilled');
    });
    await root('auth/user/revoke', { name: 'user', role: 'root' });
    expect(await regained).toMatchObject({ message: 'etcdserver: permission denied' });
  });

  it('each attempt of a write is checked and submitted without yielding', async () => {
    const { endpoint, callers, node, backend } = await open('node');
    const root = jsonClient({ endpoint }, callers.root);
    const check = backend.access.check.bind(backend.access);
    let isJustChecked = false;
    vi.spyOn(backend.access, 'check').mockImplementation((...given) => {
      isJustChecked = true;
      queueMicrotask(() => {
        isJustChecked = false;
      });
      return check(...given);
    });
    const submit = node.submit.bind(node);
    const attempts: boolean[] = [];
    vi.spyOn(node, 'submit').mockImplementation(async (command, options) => {
      if (!Buffer.from(command).includes('the key')) return await submit(command, options);
      attempts.push(isJustChecked);
      // This sets a fence, so the first attempt is refused.
      if (attempts.length === 1) await root('auth/enable');
      return await submit(command, options);
    });
    await root('kv/put', { key: btoa('the key') });
    expect(attempts).toEqual([true, true]);
  });

  it('a login with the old password fails if the node learns of the new one at its barrier', async () => {
    const { endpoint, callers, backend } = await open('node');
    const root = jsonClient({ endpoint }, callers.root);
    before(backend.kv, 'barrier', () => root('auth/user/changepw', newPassword));
    const { message } = await root('auth/authenticate', { name: 'root', password: 'root' });
    expect(String(message)).toContain('authentication failed');
  });

  it('a login with the old password gets an invalid token if its check was slow', async () => {
    const { endpoint, callers, backend } = await open('node');
    const root = jsonClient({ endpoint }, callers.root);
    before(backend.access.passwords, 'check', () => root('auth/user/changepw', newPassword));
    const login = await root('auth/authenticate', { name: 'root', password: 'root' });
    const late = jsonClient({ endpoint }, { ...callers.token, 'grpc-metadata-token': String(login.token) });
    expect(await late('auth/user/list')).toMatchObject(invalidToken);
  });
});
