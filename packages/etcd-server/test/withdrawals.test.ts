/** A withdrawal of rights takes effect in open streams, and on nodes that were cut off or have restarted. */
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { MemoryNetwork, MemoryNodeStorage } from '@synod/core/memory';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { authMark } from '../src/auth/account-freshness.js';
import { type Json, jsonClient } from './support/clients.js';
import { type Engine, type ProgramNode, startProgramNode } from './support/program-node.js';

type Login = Record<string, string>;
type Call = (path: string, body?: object) => Promise<Json>;

const founders = ['n1', 'n2', 'n3'];
const key = btoa('key');
const allKeys = { key: btoa('\0'), range_end: btoa('\0') };
const secret = 'hunter2';
const staleRead = '/v1/kv/key?consistency=stale';

/** Starts three nodes. The users `user` and `kept` have the role of their name, or else the given one. */
async function cluster(engine: Engine = 'raft', role?: string) {
  const network = new MemoryNetwork({ cluster: 'test', defer: setImmediate });
  const start = (id: string, storage: MemoryNodeStorage) =>
    startProgramNode(id, engine, network, storage, { founders });
  const nodes = await Promise.all(
    founders.map((id) => start(id, new MemoryNodeStorage(id.slice(1).repeat(32)))),
  );
  await Promise.all(nodes.map(({ server }) => server.ready()));
  nodes.sort((left, right) => Number(right.node.isLeader) - Number(left.node.isLeader));
  const [leader = expect.fail(), follower = expect.fail(), last = expect.fail()] = nodes;
  const call = checked(leader);
  for (const name of ['root', 'user', 'kept']) {
    await call('auth/user/add', { name, password: name });
    await call('auth/role/add', { name });
    await call('auth/role/grant', { name, perm: { permType: 'READWRITE', ...allKeys } });
    await call('auth/user/grant', { user: name, role: name === 'root' ? name : (role ?? name) });
  }
  await call('kv/put', { key });
  const logIn = async (name: string): Promise<Login> => ({
    authorization: String((await call('auth/authenticate', { name, password: name })).token),
  });
  const cutOff = () => network.partition([leader.id, follower.id], [last.id]);
  return { network, nodes, leader, follower, last, call, logIn, cutOff, start };
}

/** Returns a client whose calls must succeed. */
function checked(node: ProgramNode, login?: Login): Call {
  return async (path, body) => {
    const answer = await jsonClient(node, login)(path, body);
    expect(answer, path).toHaveProperty('header');
    return answer;
  };
}

/** Starts a request, and collects its response. With a body, the request stays open if `isDuplex` is set. */
function open({ endpoint }: ProgramNode, login: Login, path: string, body?: object, isDuplex = false) {
  const sent = request(endpoint + path, { method: body ? 'POST' : 'GET', headers: login, agent: false });
  const stream = { text: '', isClosed: false, send: () => void sent.write(JSON.stringify(body)) };
  sent.on('error', () => {}).on('close', () => Object.assign(stream, { isClosed: true }));
  sent.on('response', (response) =>
    response
      .on('error', () => {})
      .on('data', (chunk) => Object.assign(stream, { text: stream.text + chunk }))
      .on('end', () => sent.destroy()),
  );
  if (isDuplex) stream.send();
  else sent.end(JSON.stringify(body));
  onTestFinished(() => void sent.destroy());
  return stream;
}

/** Each kind of withdrawal from `user`, and the role that the user has before it. */
const withdrawals: readonly (readonly [string, string | undefined, string, object])[] = [
  ['auth enable', 'root', 'enable', {}],
  ['a deleted user', 'root', 'user/delete', { name: 'user' }],
  ['a changed password', 'root', 'user/changepw', { name: 'user', password: 'new' }],
  ['the revoked role root', 'root', 'user/revoke', { name: 'user', role: 'root' }],
  ['a revoked role', undefined, 'user/revoke', { name: 'user', role: 'user' }],
  ['a deleted role', undefined, 'role/delete', { role: 'user' }],
  ['a revoked permission', undefined, 'role/revoke', { role: 'user', ...allKeys }],
];

/** Opens each kind of stream, and a call that waits for a lock. */
async function openStreams(node: ProgramNode, login: Login, name: string, admin: Call, isRoot: boolean) {
  const [lock, lease] = [btoa(`lock of ${name}`), (await admin('lease/grant', { TTL: 600 })).ID];
  const held = await admin('lock/lock', { name: lock, lease });
  await node.node.barrier();
  const waiters = async () =>
    (await admin('kv/range', { key: btoa(`lock of ${name}/`), range_end: btoa(`lock of ${name}0`) })).count;
  const streams = {
    watch: open(node, login, '/v3/watch', { create_request: { key } }),
    'idle watch': open(node, login, '/v3/watch', { create_request: { key: btoa('idle') } }),
    observe: open(node, login, '/v3/election/observe', { name: btoa('election') }),
    renewals: open(node, login, '/v3/lease/keepalive', { ID: lease }, true),
    ...(isRoot && { events: open(node, login, '/v1/events') }),
  };
  for (const stream of Object.values(streams)) await expect.poll(() => stream.text).not.toBe('');
  const waiter = open(node, login, '/v3/lock/lock', { name: lock });
  await expect.poll(waiters).toBe('2');
  return { streams: { ...streams, waiter }, held: held.key };
}

const engines = ['raft', 'paxos'] as const;
const crossed = engines.flatMap((engine) => withdrawals.map((row) => [engine, ...row] as const));

it.each(crossed)('%s: %s ends each kind of stream on each node', async (engine, _, role, change, body) => {
  const { network, nodes, leader, call, logIn, cutOff } = await cluster(engine, role);
  const isEnabling = change === 'enable';
  const lease = (await call('lease/grant', { TTL: 600 })).ID;
  const elected = (await call('election/campaign', { name: btoa('election'), lease })).leader;
  if (!isEnabling) await call('auth/enable');
  let admin = isEnabling ? call : checked(leader, await logIn('root'));
  const openOnAll = async (name: string) => {
    const login = isEnabling ? {} : await logIn(name);
    return await Promise.all(
      nodes.map((node) => openStreams(node, login, name + node.id, admin, role === 'root')),
    );
  };
  const withdrawn = await openOnAll('user');
  const kept = isEnabling ? [] : await openOnAll('kept');

  // The last node gets the withdrawal and the later writes together. It cannot miss `auth enable`.
  if (!isEnabling) cutOff();
  await admin(`auth/${change}`, body);
  admin = checked(leader, await logIn('root'));
  await admin('kv/put', { key, value: btoa(secret) });
  await admin('election/proclaim', { leader: elected, value: btoa(secret) });
  for (const { held } of kept) await admin('lock/unlock', { key: held });
  network.heal();
  for (const { node, observer } of nodes) {
    await node.barrier();
    observer.publish({ type: 'late', message: btoa(secret) });
  }

  for (const [at, { streams }] of withdrawn.entries()) {
    streams.renewals.send();
    for (const [kind, stream] of Object.entries(streams)) {
      const message = `${kind} on ${['the leader', 'a follower', 'a node that returns'][at]}`;
      await expect.poll(() => stream.isClosed, { message }).toBe(true);
      expect(stream.text, message).not.toContain(btoa(secret));
    }
    expect(streams.waiter.text).toContain('withdrawn');
    expect(streams.renewals.text.match(/"TTL"/g)).toHaveLength(1);
  }
  for (const { streams } of kept) {
    const { waiter, renewals, 'idle watch': idle, ...others } = streams;
    for (const stream of Object.values(others)) await expect.poll(() => stream.text).toContain(btoa(secret));
    await expect.poll(() => waiter.text).toContain('"key"');
    expect([renewals.isClosed, idle.isClosed]).toEqual([false, false]);
  }
});

it.each([
  ['/v3/maintenance/snapshot', 'POST'],
  ['/v1/backup', 'GET'],
])('a withdrawal cuts the download %s short', async (path, method) => {
  const { leader, call, logIn } = await cluster('raft', 'root');
  // More than the buffers of the connection hold.
  const value = btoa('x'.repeat(2 ** 20));
  for (let count = 0; count < 16; count++) await call('kv/put', { key: btoa(`large ${count}`), value });
  await call('auth/enable');
  const sent = request(leader.endpoint + path, { method, headers: await logIn('user'), agent: false });
  const response: IncomingMessage = (await once(sent.end(method === 'POST' ? '{}' : ''), 'response'))[0];
  await checked(leader, await logIn('root'))('auth/user/delete', { name: 'user' });
  let bytes = 0;
  response.on('error', () => {}).on('data', ({ length }) => (bytes += length));
  await new Promise((resolve) => response.on('close', resolve));
  expect(response.statusCode).toBe(200);
  expect(bytes).toBeLessThan(16 * 2 ** 20);
});

it('a stream outlasts the expiry of its token, but not a later withdrawal', async () => {
  const { leader, call, logIn } = await cluster();
  await call('auth/enable');
  const watch = open(leader, await logIn('user'), '/v3/watch', { create_request: { key } });
  await expect.poll(() => watch.text).toContain('created');
  const { tokens } = leader.server.backend.access;
  const find = tokens.find.bind(tokens);
  vi.spyOn(tokens, 'find').mockImplementation((...given) =>
    find(...given)?.user === 'user' ? undefined : find(...given),
  );
  const admin = checked(leader, await logIn('root'));
  await admin('auth/user/delete', { name: 'kept' });
  await admin('kv/put', { key, value: btoa(secret) });
  await expect.poll(() => watch.text).toContain(btoa(secret));
  await admin('auth/user/changepw', { name: 'user', password: 'new' });
  await expect.poll(() => watch.isClosed).toBe(true);
});

describe.each(engines)('%s', (engine) => {
  it('`auth enable` needs every member, except one that has never started', async () => {
    const { network, nodes, leader, last, call, cutOff } = await cluster(engine);
    await leader.node.members.add('n4', 'ws://n4:1');
    cutOff();
    const { message } = await jsonClient(leader)('auth/enable');
    expect(message).toContain(`authentication was not enabled, because ${last.id} did not answer`);
    // A member of an earlier release does not answer either, and one that is removed while away never learns of it.
    expect(message).toContain('start or upgrade such members, or stop them for good and remove them');
    expect(leader.server.backend.access.accounts.isEnabled).toBe(false);
    network.heal();
    await last.node.barrier();
    await call('auth/enable');
    for (const { storage } of nodes) expect(storage.incarnations.marks.has(authMark)).toBe(true);
  });

  it('a restarted node fails closed until it knows the accounts', async () => {
    const { last, call, cutOff, start } = await cluster(engine);
    await last.node.barrier();
    const before = last.storage.recover();
    await call('auth/enable');
    cutOff();
    await last.host.close();
    // The node had applied the entry, but had not synced it.
    const storage = last.storage.reopen();
    vi.spyOn(storage, 'recover').mockReturnValue(before);
    const restarted = await start(last.id, storage);
    for (const path of [staleRead, '/v1/log', '/v1/events', '/v1/members', '/v1/explain', '/v1/may-stop'])
      expect(await restarted.statusOf(path), path).toBeOneOf([503, 504]);
    for (const path of [
      'maintenance/status',
      'maintenance/hash',
      'maintenance/defragment',
      'cluster/member/list',
    ])
      expect(await jsonClient(restarted, { 'grpc-timeout': '20m' })(path), path).not.toHaveProperty('header');
    for (const path of ['/livez', '/health?serializable=true', '/v1/status'])
      expect(await restarted.statusOf(path), path).toBe(200);
  });
});

it('`auth enable` says that authentication is on if a member fails to confirm it', async () => {
  const { leader, last, logIn } = await cluster();
  const record = vi.spyOn(last.server.backend.access.freshness, 'record');
  record.mockResolvedValueOnce().mockRejectedValue(new Error('the disk is full'));
  const { message } = await jsonClient(leader)('auth/enable');
  expect(message).toContain(`authentication is enabled, but ${last.id} did not confirm`);
  record.mockRestore();
  const admin = checked(leader, await logIn('root'));
  await admin('auth/enable');
  await admin('auth/disable');
  await expect.poll(() => last.storage.incarnations.marks.has(authMark)).toBe(false);
});

it.each([true, false])(
  'a minute without a leader ends local reads (authentication: %s)',
  async (isEnabled) => {
    const { network, last, call, logIn, cutOff } = await cluster();
    if (isEnabled) await call('auth/enable');
    const login = isEnabled ? await logIn('root') : {};
    await last.node.barrier();
    cutOff();
    await expect.poll(() => last.node.leader).toBeUndefined();
    const ask = jsonClient(last, login);
    const served = async () => [
      'kvs' in (await ask('kv/range', { key, serializable: true })),
      ...(await Promise.all(
        [staleRead, '/v1/log', '/v1/jobs'].map(async (path) => (await last.statusOf(path, login)) === 200),
      )),
    ];
    expect(await served()).toEqual([true, true, true, true]);
    const age = vi.spyOn(last.node, 'freshMs', 'get').mockReturnValue(last.node.freshMs - 60_000);
    expect(await served()).toEqual(Array(4).fill(!isEnabled));
    for (const path of ['/livez', '/health?serializable=true', '/v1/status'])
      expect(await last.statusOf(path, login), path).toBe(200);
    if (!isEnabled) return;
    expect(await ask('watch', { create_request: { key } })).toMatchObject({
      message: 'etcdserver: no leader',
    });
    expect(await ask('lease/keepalive', { ID: 1 })).toMatchObject({ message: 'etcdserver: no leader' });
    age.mockRestore();
    network.heal();
    await expect.poll(served).toEqual([true, true, true, true]);
  },
);

it('a removed node serves no keys, because it would miss `auth enable`', async () => {
  const { leader, last } = await cluster();
  await leader.node.members.remove(last.id);
  await expect.poll(() => last.statusOf(staleRead)).not.toBe(200);
  expect(await last.statusOf('/livez')).toBe(200);
});
