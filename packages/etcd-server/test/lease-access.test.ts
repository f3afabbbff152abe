/** Each call that names a lease, when another user attaches a key after the call was checked and before it is applied. */
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { type Etcd, startEtcd } from '../src/index.js';
import { storeOf } from '../src/start-etcd.js';
import { type Json, jsonClient } from './support/clients.js';

/** A lease, its only key, and the create revision of that key. Alice may write the key. */
interface Leased {
  readonly lease: unknown;
  readonly key: string;
  readonly rev: unknown;
}

type Row = readonly [title: string, path: string, bodyOf: (leased: Leased) => object];

const puts = ({ key, lease }: Leased) => [{ request_put: { key, lease } }];
const inFailureBranch = (leased: Leased) => ({
  compare: [{ key: leased.key, target: 'VERSION', version: 0 }],
  failure: puts(leased),
});

const callsWithLease: readonly Row[] = [
  ['LeaseRevoke', 'lease/revoke', ({ lease }) => ({ ID: lease })],
  ['Put', 'kv/put', ({ key, lease }) => ({ key, lease })],
  ['Txn', 'kv/txn', (leased) => ({ success: puts(leased) })],
  ['the failure branch of a Txn', 'kv/txn', inFailureBranch],
  ['a nested Txn', 'kv/txn', (leased) => ({ success: [{ request_txn: inFailureBranch(leased) }] })],
  ['Lock', 'lock/lock', ({ key, lease }) => ({ name: key, lease })],
  ['Campaign', 'election/campaign', ({ key, lease }) => ({ name: key, lease })],
  ['Proclaim', 'election/proclaim', (leader) => ({ leader })],
];

/** These attach no key, so they need only the permission for their own key. */
const callsThatKeepLease: readonly Row[] = [
  ['Put with ignore_lease', 'kv/put', ({ key }) => ({ key, ignore_lease: true })],
  ['Proclaim without a lease', 'election/proclaim', ({ key, rev }) => ({ leader: { key, rev } })],
];

let etcd: Etcd;
let root: ReturnType<typeof jsonClient>;
let alice: ReturnType<typeof jsonClient>;

beforeAll(async () => {
  etcd = await startEtcd({ bcryptCost: 4 });
  const anonymous = jsonClient(etcd);
  for (const name of ['root', 'alice']) {
    await anonymous('auth/user/add', { name, password: name });
    await anonymous('auth/role/add', { name });
    await anonymous('auth/user/grant', { user: name, role: name });
  }
  const perm = { permType: 'READWRITE', key: btoa('alice/'), range_end: btoa('alice0') };
  await anonymous('auth/role/grant', { name: 'alice', perm });
  await anonymous('auth/enable');
  const logIn = async (name: string) => {
    const { token } = await anonymous('auth/authenticate', { name, password: name });
    return jsonClient(etcd, { authorization: String(token) });
  };
  root = await logIn('root');
  alice = await logIn('alice');
});
afterAll(() => etcd.close());

describe.each(callsWithLease)('%s', (_, path, bodyOf) => {
  it('is refused if its lease gets a forbidden key after the check', async () => {
    const { response, writes } = await callWhileAttaching('root/late', path, bodyOf);
    expect(response).toMatchObject({ message: 'etcdserver: permission denied' });
    expect(writes).toBe(0);
  });

  it('succeeds if its lease gets a permitted key after the check', async () => {
    const { response, writes } = await callWhileAttaching('alice/late', path, bodyOf);
    expect(response).toHaveProperty('header');
    expect(writes).toBe(1);
  });
});

it.each(callsThatKeepLease)('%s keeps the lease of its key', async (_, path, bodyOf) => {
  const { leased, writes } = await callWhileAttaching('root/late', path, bodyOf);
  expect(writes).toBe(1);
  expect(await alice('kv/range', { key: leased.key })).toMatchObject({ kvs: [{ lease: leased.lease }] });
});

/**
 * Makes a call as Alice with a new lease, and holds its command back until root has attached `lateKey` to that lease.
 * `writes` is the number of revisions that the call has created.
 */
async function callWhileAttaching(lateKey: string, path: string, bodyOf: Row[2]) {
  const { node, machine } = storeOf(await etcd.leader()) ?? expect.unreachable();
  const { ID: lease } = await alice('lease/grant', { TTL: 600 });
  const key = btoa(`alice/${lease}`);
  await alice('kv/put', { key, lease });
  const leased = { lease, key, rev: machine.revision };
  using submit = vi.spyOn(node, 'submit');
  let attached: Json | undefined;
  submit.mockImplementationOnce(async (...given) => {
    attached = await root('kv/put', { key: btoa(lateKey), lease });
    return await node.submit(...given);
  });
  const response = await alice(path, bodyOf(leased));
  const attachedAt = leased.rev + 1;
  expect(attached).toHaveProperty('header.revision', String(attachedAt));
  return { leased, response, writes: machine.revision - attachedAt };
}
