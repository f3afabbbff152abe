/** What a client can use before it has logged in, and what its messages are charged afterwards. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import * as net from 'node:net';
import { status } from '@synod/etcd-client/internal/wire';
import { anonymousScheduler, systemScheduler } from '@synod/node/internal';
import { cleanUp, eventually, temporaryDirectory } from '@synod/testing/internal/processes';
import { expect, it, onTestFinished, vi } from 'vitest';
import { AccessControl, anyUser } from '../src/auth/access-control.js';
import { Passwords } from '../src/auth/passwords.js';
import { embed, type StartEtcdOptions } from '../src/index.js';
import { RootLogin } from '../src/rest/root-login.js';
import { jsonClient, started } from './support/clients.js';
import { codecOf, framed, rawClient, serve, statusOf } from './wire/stub-server.js';

const root = { name: 'root', user: 'root', role: 'root', password: 'right' };
const put = { key: btoa('k'), value: btoa('v'.repeat(100_000)) };

async function protectedEtcd(options: StartEtcdOptions = {}) {
  const etcd = await started({ bcryptCost: 4, ...options });
  // Connections from before authentication was enabled are known, so these are not kept.
  const call = jsonClient(etcd, { connection: 'close' });
  for (const path of ['user/add', 'role/add', 'user/grant', 'enable']) await call(`auth/${path}`, root);
  const token = String((await call('auth/authenticate', root)).token);
  return { etcd, call, token, asRoot: jsonClient(etcd, { authorization: token, connection: 'close' }) };
}

it('a large message is refused before it has arrived, unless its headers have a valid token', async () => {
  const { etcd, call, token, asRoot } = await protectedEtcd();
  const message = framed(codecOf('KV/Put')[1]({ key: Buffer.from('k'), value: Buffer.alloc(100_000) }));
  const client = rawClient(etcd.endpoint);
  const start = (headers: Record<string, string>) => {
    const stream = client.open('KV/Put', headers);
    stream.write(message.subarray(0, 100));
    return statusOf(stream);
  };
  expect([await start({}), await start({ token: 'wrong' })]).toEqual([
    status.invalidArgument,
    status.unauthenticated,
  ]);
  expect(await client.call('KV/Put', message, { token })).toBe(status.ok);
  expect(await call('auth/authenticate', { ...root, ignored: put.value })).toHaveProperty('error');
  expect(await asRoot('kv/put', put)).toHaveProperty('header');
});

it('anonymous streams take neither the connections nor the streams of logged-in clients', async () => {
  const { etcd, asRoot } = await protectedEtcd({ connectionsMax: 4, streamsMax: 2 });
  for (let count = 0; count < 8; count++) {
    const socket = net.connect(Number(new URL(etcd.endpoint).port), '127.0.0.1').on('error', () => {});
    onTestFinished(() => void socket.destroy());
    socket.write('POST /v3/watch HTTP/1.1\r\nhost: a\r\ncontent-length: 999\r\n\r\n{"create_request":{}}');
    await once(socket, 'data');
  }
  expect(await asRoot('kv/put', put)).toHaveProperty('header');
});

it('an anonymous stream ends after 30 seconds, and that of a logged-in client does not', async () => {
  const { etcd, token } = await protectedEtcd();
  const timers = vi.spyOn(globalThis, 'setTimeout');
  const create = framed(codecOf('Watch/Watch')[1]({ createRequest: { key: Buffer.from('k') } }));
  const [anonymous, known] = [{}, { token }].map((headers) =>
    rawClient(etcd.endpoint).open('Watch/Watch', headers),
  );
  if (!anonymous || !known) throw new Error('no streams');
  const ended = statusOf(anonymous);
  for (const stream of [anonymous, known]) stream.write(create);
  await Promise.all([once(anonymous, 'data'), once(known, 'data')]);
  const deadlines = timers.mock.calls.filter(([, ms]) => ms === 30_000);
  timers.mockRestore();
  expect(deadlines).toHaveLength(1);
  deadlines[0]?.[0]();
  expect(await ended).toBe(status.invalidArgument);
});

it('a node that has not caught up since its start gives anonymous callers their small limits', async () => {
  const { etcd } = await protectedEtcd();
  vi.spyOn(RootLogin.prototype, 'isStarting', 'get').mockReturnValue(true);
  onTestFinished(() => void vi.restoreAllMocks());
  const stream = rawClient(etcd.endpoint).open('Watch/Watch');
  stream.write(framed(Buffer.alloc(100_000)).subarray(0, 100));
  expect(await statusOf(stream)).toBe(status.invalidArgument);
});

it('a caller without a valid token does not wait in the queue of users', async () => {
  const { etcd, token } = await protectedEtcd();
  const authorize = vi.spyOn(AccessControl.prototype, 'authorize');
  onTestFinished(() => void vi.restoreAllMocks());
  await jsonClient(etcd, { authorization: token })('kv/put', put);
  const access = authorize.mock.contexts[0] as AccessControl;
  vi.spyOn(systemScheduler, 'hasTime').mockReturnValue(false);
  const wait = vi.spyOn(systemScheduler, 'wait');
  const waitsOf = (given: string | undefined) => {
    wait.mockClear();
    const caller = { metadata: () => given, commonName: undefined, timeoutMs: undefined };
    access.authorizeLocally(caller, anyUser).catch(() => {});
    return wait.mock.calls.length;
  };
  const waits = [undefined, `${token.slice(0, -8)}AAAAAAAA`, token].map(waitsOf);
  vi.restoreAllMocks();
  expect(waits).toEqual([0, 0, 1]);
});

it('the metrics of a request handler wait for the time of anonymous clients', async () => {
  onTestFinished(cleanUp);
  await using store = await embed({ id: 'n1', directory: await temporaryDirectory('anonymous') });
  await using server = createServer(await store.requestHandler());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  vi.spyOn(anonymousScheduler, 'hasTime').mockReturnValue(false);
  const later = vi.spyOn(anonymousScheduler, 'later').mockReturnValue();
  onTestFinished(() => void vi.restoreAllMocks());
  const response = fetch(`http://127.0.0.1:${(server.address() as net.AddressInfo).port}/metrics`);
  await eventually(() => expect(later).toHaveBeenCalledOnce());
  later.mock.calls[0]?.[0]();
  expect(await (await response).text()).toContain('synod_');
});

it('logins wait for their turn, addresses alternate, and a canceled login leaves at once', async () => {
  const passwords = new Passwords(4);
  const { signal } = new AbortController();
  const user = { password: await passwords.hash('right', signal), roles: [] };
  const order: string[] = [];
  const logIn = (address: string) =>
    passwords.check(user, 'right', { address, signal }).then(() => order.push(address));
  // One host can use all addresses of its IPv6 network.
  const flood = Array.from({ length: 300 }, (_, at) => `2001:db8::${at}`);
  const logins = [...flood, 'other'].map(logIn);
  const canceled = new AbortController();
  const leaving = passwords.check(user, 'right', { address: flood[0], signal: canceled.signal });
  canceled.abort(new Error('canceled'));
  await expect(leaving).rejects.toThrow('canceled');
  expect(order).toEqual([]);
  await Promise.all(logins);
  expect(order.indexOf('other')).toBe(2);
});

it.each(['gRPC', 'JSON'])('a short %s message of many parts is charged by its memory', async (protocol) => {
  const Txn = vi.fn(() => new Promise<object>(() => {}));
  const { url } = await serve({ KV: { Txn } }, { requestsBytesMax: 100_000 });
  vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  onTestFinished(() => void vi.restoreAllMocks());
  const send = async () =>
    protocol === 'gRPC'
      ? await rawClient(url).call('KV/Txn', framed(Buffer.alloc(2000, '1200', 'hex')))
      : (await jsonClient({ endpoint: url })('kv/txn', { success: Array(500).fill({}) })).code;
  for (let count = 0; count < 2; count++) send().catch(() => {});
  await eventually(() => expect(Txn).toHaveBeenCalledTimes(2));
  expect(await send()).toBe(status.resourceExhausted);
});
